/** The package `mpreg-client` on the oldest supported Node. */
import { Resolver } from "node:dns/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, inject, onTestFinished, test } from "vitest";
import { startFederation } from "../../infra/testing/index.ts";
import { root } from "../house/source-files.ts";
import { Project } from "./project.ts";
import { background, CLUSTER_FILE, freePort } from "./services.ts";

let project: Project;

beforeAll(async () => {
  project = await Project.empty(inject("nodes")[20]);
  await project.run(`npm install '${inject("sources").client}'`);
});

afterAll(() => project.remove());

test("it installs no runtime", async () => {
  expect(await project.run("ls node_modules")).toBe("hono\nmpreg-client\n");
});

test("a program in TypeScript and a DNS client find the cluster that the agent has registered", async () => {
  const { url, tokens, stop } = await startFederation();
  onTestFinished(stop);
  await project.write("cluster.yaml", CLUSTER_FILE);
  const dnsPort = await freePort();
  background(project, `npx mpreg-agent --config cluster.yaml --url ${url} --token ${tokens.operator} --dns ${dnsPort}`);
  const program = `import { connect } from "mpreg-client";
    const mpreg = connect({ edges: ["${url}"], token: "${tokens.viewer}" });
    // @ts-expect-error there is no such parameter
    const wrong = () => mpreg.route({ servce: "orders" });
    const { clusters } = await mpreg.call((edge) => edge.api.clusters.$get({ query: {} }));
    const { chosen } = await mpreg.route({ service: "orders", from: "Paris" });
    console.log(clusters.map((cluster) => cluster.cluster_id).join(), chosen.url);`;
  await project.write("program.ts", program);
  await project.run(`'${join(root, "node_modules/.bin/tsc")}' --strict --module nodenext program.ts`);
  await expect.poll(() => project.run("node program.js")).toContain("orders-paris http://127.0.0.1:3000");
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${dnsPort}`]);
  await expect.poll(() => resolver.resolveSrv("orders.service.mpreg")).toMatchObject([{ port: 3000 }]);
});

test("installed under the name mpreg, it provides mpreg/client", async () => {
  await project.run(`npm install 'mpreg@file:${inject("sources").client}'`);
  await project.write("alias.js", 'import { connect } from "mpreg/client"; console.log(typeof connect);');
  expect(await project.run("node alias.js")).toBe("function\n");
});
