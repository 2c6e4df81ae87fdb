/** The package `mpreg-client`. */
import { Resolver } from "node:dns/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, inject, onTestFinished, test } from "vitest";
import { startFederation } from "../../infra/local/testing/index.ts";
import { root } from "../conventions/source-files.ts";
import { freePort } from "../ports.ts";
import { Project } from "./project.ts";
import { background, CLUSTER_FILE } from "./services.ts";

const OLD_NODE = `'${join(inject("oldNode"), "node")}'`;

let project: Project;

beforeAll(async () => {
  project = await Project.empty();
  await project.run(`npm install '${inject("sources").client}'`);
});

afterAll(() => project.remove());

test("it installs no runtime", async () => {
  expect(await project.run("ls node_modules")).toBe("hono\nmpreg-client\n");
});

test("on an older Node, the agent names the version that it needs", async () => {
  await expect(project.run(`${OLD_NODE} node_modules/.bin/mpreg-agent --help`)).rejects.toThrow("needs Node 26");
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
  await expect.poll(() => project.run("node program.js")).toContain("orders-paris tcp://127.0.0.1:3000");
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${dnsPort}`]);
  await expect.poll(() => resolver.resolveSrv("orders.service.mpreg")).toMatchObject([{ port: 3000 }]);
});

test("the client and the agent keep routing after their edge is killed", async () => {
  const { regions, tokens, killRegion, stop } = await startFederation({
    topology: join(root, "examples/testing/shop.yaml"),
  });
  onTestFinished(stop);
  const edge = regions["us-east"];
  const port = await freePort();
  background(project, `npx mpreg-agent --routing ${port} --place Boston --url ${edge} --token ${tokens.viewer}`);
  const program = `import { connect } from "mpreg-client";
    const mpreg = connect({ edges: ["${edge}"], token: "${tokens.viewer}", localRouting: true });
    setInterval(async () => {
      const { chosen, decision_id, data_age_ms } = await mpreg.route({ service: "checkout", from: "Cork" }).catch(() => ({}));
      console.log(chosen?.cluster_id, data_age_ms > 6000 ? "old" : "fresh", decision_id);
    }, 200);`;
  await project.write("local.js", program);
  const client = background(project, "node local.js");
  const proxied = async (init: RequestInit): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${port}/proxy/checkout/basket`, init);
    await response.arrayBuffer();
    return `${response.status} ${response.headers.get("x-mpreg-cluster")}`;
  };
  await expect.poll(() => client.output()).toContain("dublin fresh local-");
  await expect.poll(() => proxied({})).toBe("200 ashburn");
  await expect
    .poll(async () => (await fetch(`http://127.0.0.1:${port}/api/route?service=checkout`)).text())
    .toMatch(/local-.*dublin/);
  await killRegion("us-east");
  const before = client.output().length;
  await expect.poll(() => client.output().slice(before)).toContain("dublin old local-");
  expect(await proxied({})).toBe("200 dublin");
  expect(await proxied({ method: "POST", body: "x".repeat(100_000) })).toBe("200 dublin");
});

test("installed under the name mpreg, it provides mpreg/client", async () => {
  await project.run(`npm install 'mpreg@file:${inject("sources").client}'`);
  await project.write("alias.js", 'import { connect } from "mpreg/client"; console.log(typeof connect);');
  expect(await project.run("node alias.js")).toBe("function\n");
});
