/** The Dockerfile's images and the systemd units. */
import { spawnSync } from "node:child_process";
import { readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, inject, test } from "vitest";
import { root } from "../conventions/source-files.ts";
import { freePort } from "../ports.ts";
import { buildImage, type Image, runBuildStage } from "./image.ts";
import { Project } from "./project.ts";
import { background, CLUSTER_FILE, expectSite, nodeFile, statusOf } from "./services.ts";

const UNITS = join(root, "infra/systemd");

describe.runIf(process.platform === "linux" && process.getuid?.() === 0)("in clean root directories", () => {
  let project: Project;
  let node: Image;
  let agent: Image;
  let url: string;
  const health = (image: Image): Promise<number | null> => project.start(image.healthCheck).ended;

  beforeAll(async () => {
    project = await Project.empty();
    await runBuildStage(project, inject("checkout"));
    node = await buildImage(project, inject("checkout"), "node");
    agent = await buildImage(project, inject("checkout"), "agent");
    const port = await freePort();
    url = `http://127.0.0.1:${port}`;
    await project.write("node/etc/mpreg/node.yaml", nodeFile(port));
  });

  afterAll(() => project.remove());

  test("a node and an agent run without root, and their health checks follow the node's start and end", async () => {
    const hub = background(project, node.run());
    await expect.poll(hub.output).toContain(url);
    await expect.poll(() => health(node)).toBe(0);
    expect((await stat(join(node.root, "var/lib/mpreg/.mpreg"))).uid).toBe(1000);
    expect(await statusOf(`${url}/console/`)).toBe(200);
    await expectSite(project, "node/etc/mpreg/sites.yaml", node.exec(["mpreg", "apply", "/etc/mpreg/sites.yaml"]), url);

    const token = await project.run(`${node.exec(["mpreg", "token", "--role", "operator"])} 2>/dev/null`);
    await project.write("agent/etc/mpreg/cluster.yaml", `${CLUSTER_FILE}edges: ["${url}"]\ntoken: ${token}`);
    background(project, agent.run());
    await expect.poll(() => health(agent)).toBe(0);
    const route = `${url}/api/route?service=orders&from=Paris`;
    await expect.poll(() => statusOf(route, { headers: { authorization: `Bearer ${token.trim()}` } })).toBe(200);
    expect(await statusOf(route)).toBe(401);

    expect(await hub.stop()).toBe(0);
    expect(await health(node)).toBe(1);
    await expect.poll(() => health(agent)).toBe(1);
  });

  test("the command of the node's unit starts a hub", async () => {
    const unit = await readFile(join(UNITS, "mpreg-node@.service"), "utf8");
    const command = /^ExecStart=(.*)$/m.exec(unit)?.[1] ?? "";
    const hub = background(project, node.exec(command.replaceAll("%i", "node").split(" ")));
    await expect.poll(hub.output).toContain(url);
    await expect.poll(() => health(node)).toBe(0);
  });
});

test.runIf(spawnSync("systemd-analyze", ["--version"]).status === 0)("systemd accepts the units", async () => {
  const output = await new Project(UNITS).run("systemd-analyze verify ./*.service");
  expect(output).not.toContain("mpreg");
});
