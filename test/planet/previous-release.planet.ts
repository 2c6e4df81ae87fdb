/** A node of the previous release runs beside one of this build. */
import { spawnSync } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { RELEASED_VERSION } from "../../hub-core/base/wire/versions.ts";
import { freePort } from "../ports.ts";
import { PREVIOUS_RELEASE } from "../released/previous-release.ts";
import { checkOut } from "./check-out.ts";
import { until } from "./local-planet.ts";
import { COMMAND, type Node, NodeProcesses } from "./node-process.ts";
import { PATIENCE_MS } from "./questions.ts";

const HUBS = ["old", "new"] as const;
type Hub = (typeof HUBS)[number];
const HOUR_MS = 3_600_000;
/** Packages of the previous release that its nodes do not load. */
const NOT_LOADED = ["node", "undici-7"];

function listPackages(root: string): string[] {
  const { dependencies, devDependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  return Object.keys({ ...dependencies, ...devDependencies });
}

test("decisions and keys pass between the previous release and this build, and outlast an update and a rollback", async (context) => {
  const isMissing = spawnSync("git", ["cat-file", "-e", PREVIOUS_RELEASE], { cwd: import.meta.dirname }).status !== 0;
  context.skip(isMissing, "the clone lacks this commit");
  const released = checkOut(PREVIOUS_RELEASE);
  const processes = await NodeProcesses.open();
  context.onTestFinished(async () => {
    await processes.close();
    rmSync(released, { recursive: true, maxRetries: 5 });
  });
  // A package that is merely left over in node_modules would be missing on a new machine.
  const needed = listPackages(released).filter((name) => !NOT_LOADED.includes(name));
  expect(listPackages(join(import.meta.dirname, "../.."))).toEqual(expect.arrayContaining(needed));

  const ports = { old: await freePort(), new: await freePort() };
  const fileOf = (hub: Hub): string => join(processes.directory, `${hub}.yaml`);
  for (const hub of HUBS) {
    const tier = hub === "old" ? "global" : "regional, parent_hub: old";
    const node = `{ id: ${hub}, region: ${hub}, hub_tier: ${tier}, coordinates: { latitude: 1, longitude: 2 } }`;
    await processes.file(hub, node, ports[hub], "profile: responsive\n");
  }
  const seeds = HUBS.flatMap((hub) => ["--seed", `127.0.0.1:${ports[hub]}`]);
  const start = (onRelease: Hub): Node[] =>
    HUBS.map((hub) => {
      const command = hub === onRelease ? join(released, "infra/bin/mpreg.js") : COMMAND;
      return processes.start(hub, ["--config", fileOf(hub), ...seeds], {}, undefined, command);
    });
  const nodes = start("old");
  const token = await processes.token("admin", fileOf("new"));
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  const call = (hub: Hub, path: string, init: RequestInit = {}): Promise<Response> =>
    fetch(`http://127.0.0.1:${ports[hub]}${path}`, { headers, ...init });
  const read = (hub: Hub, path: string) =>
    expect.poll(async () => (await call(hub, path)).json(), {
      timeout: 2 * PATIENCE_MS,
      interval: 250,
      message: `${path} at ${hub}`,
    });
  let writes = 0;
  const write = async (hub: Hub, method: string, path: string, body?: object): Promise<void> => {
    const init = {
      method,
      body: body ? JSON.stringify(body) : null,
      headers: { ...headers, "idempotency-key": `write-${++writes}` },
    };
    await until(`${method} ${path} at ${hub}`, PATIENCE_MS, async () => {
      const response = await call(hub, path, init);
      expect(response.ok, await response.text()).toBe(true);
      return true;
    });
  };
  const expectLinked = async (): Promise<void> => {
    for (const hub of HUBS)
      await read(hub, "/api/status").toMatchObject({ links: [{ protocol_version: RELEASED_VERSION }] });
  };
  const expectEverything = async (): Promise<void> => {
    for (const hub of HUBS) {
      for (const owner of HUBS) {
        await read(hub, `/api/clusters/${owner}-drained`).toMatchObject({ state: "draining" });
        await read(hub, `/api/clusters/${owner}-in-window`).toMatchObject({ state: "maintenance" });
        await read(hub, `/api/clusters/${owner}-removed`).toMatchObject({ status: 404 });
        await read(hub, `/api/route?service=${owner}`).toMatchObject({
          chosen: { cluster_id: `${owner}-serving` },
          alternatives: [],
        });
        await read(hub, `/api/state/${owner}`).toMatchObject({ value: { by: owner } });
      }
      await read(hub, "/api/state/hits?consistency=eventual").toMatchObject({ value: 2 });
      const metrics = await (await call(hub, "/metrics")).text();
      expect(metrics).toContain("federation_frames_received_total");
      expect(metrics).not.toMatch(/(undecodable|records_unreadable_total).*\} [1-9]/);
    }
  };

  await expectLinked();
  for (const [owner, other] of [HUBS, ["new", "old"]] as const) {
    // A hub probes a cluster that it adopts, so the address must answer.
    const offer = {
      region: owner,
      endpoints: [{ url: `http://127.0.0.1:${ports[owner]}` }],
      services: [{ name: owner }],
    };
    for (const fate of ["serving", "drained", "in-window", "removed"])
      await write(owner, "POST", "/api/clusters", {
        cluster_id: `${owner}-${fate}`,
        coordinates: { latitude: 1, longitude: 2 },
        ...offer,
      });
    const [starts_at, ends_at] = [0, HOUR_MS].map((ms) => new Date(Date.now() + ms).toISOString());
    await write(other, "POST", `/api/clusters/${owner}-drained/drain`);
    await write(other, "POST", `/api/clusters/${owner}-in-window/maintenance`, { starts_at, ends_at });
    await write(other, "DELETE", `/api/clusters/${owner}-removed`);
    await write(owner, "PUT", `/api/state/${owner}`, { by: owner });
    await write(owner, "PUT", "/api/state/hits?consistency=eventual", { type: "counter", op: "increment" });
  }
  await expectEverything();

  // Each build now opens the other's disk.
  for (const node of nodes) node.process.kill("SIGTERM");
  await Promise.all(nodes.map(({ ended }) => ended));
  start("new");
  await expectLinked();
  await expectEverything();
});
