/** Three nodes on disks of their own, which are replaced. */
import { execFile } from "node:child_process";
import { readFile, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { GroupLog } from "../../hub-core/admin/group-logs/log-repair.ts";
import { check, findingOf } from "../linearizability/check.ts";
import { Recorder } from "../linearizability/recorder.ts";
import { describeVerdict } from "../linearizability/report.ts";
import { freePort } from "../ports.ts";
import { until } from "./local-planet.ts";
import { COMMAND, type Node, NodeProcesses } from "./node-process.ts";
import { PATIENCE_MS } from "./questions.ts";
import { ledgerOf, StrongClient } from "./strong-client.ts";
import { overHttp } from "./strong-transports.ts";

const PORTS = { a: await freePort(), b: await freePort(), c: await freePort() };
const HUBS = ["a", "b", "c"] as const;
type Hub = (typeof HUBS)[number];

const urlOf = (hub: Hub): string => `http://127.0.0.1:${PORTS[hub]}`;
const nodes = new Map<Hub, Node>();
let processes: NodeProcesses;
let token: string;

function start(hub: Hub, seeds: readonly Hub[] = HUBS): void {
  // A seed need not be the address that its hub advertises. This is the gossip port.
  const flags = seeds.flatMap((seed) => ["--seed", `127.0.0.1:${PORTS[seed] + 1}`]);
  nodes.set(hub, processes.start(hub, ["--config", join(processes.directory, `${hub}.yaml`), ...flags]));
}

async function stop(hub: Hub, signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
  nodes.get(hub)?.process.kill(signal);
  await nodes.get(hub)?.ended;
  await until(`${hub} is down`, PATIENCE_MS, async () => (await call(hub, "/health").catch(() => null)) === null);
}

async function replaceDisk(hub: Hub, seeds: readonly Hub[], signal?: NodeJS.Signals): Promise<void> {
  await stop(hub, signal);
  await rm(join(processes.directory, hub), { recursive: true, maxRetries: 5 });
  start(hub, seeds);
}

function call(hub: Hub, path: string, init: RequestInit = {}): Promise<Response> {
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  return fetch(`${urlOf(hub)}${path}`, { ...init, headers });
}

async function allVote(): Promise<void> {
  await until("the present disks are the voters of one log", PATIENCE_MS, async () => {
    const logs = await Promise.all(
      HUBS.map(async (hub) => (await (await call(hub, "/admin/groups/global/log")).json()) as GroupLog),
    );
    const replicas = logs.map(({ replica }) => replica).join();
    return logs.every(({ voting_replicas, is_current }) => is_current && voting_replicas.join() === replicas);
  });
}

async function allReport(status: string): Promise<void> {
  for (const hub of HUBS)
    await until(`${hub} is ${status}`, PATIENCE_MS, async () =>
      (await (await call(hub, "/health")).text()).startsWith(`{"status":"${status}"`),
    );
}

beforeAll(async () => {
  processes = await NodeProcesses.open();
  for (const hub of HUBS) {
    const tier = hub === "a" ? "global" : "regional, parent_hub: a";
    const node = `{ id: ${hub}, region: region-${hub}, hub_tier: ${tier}, coordinates: { latitude: 1, longitude: 2 } }`;
    await processes.file(hub, node, PORTS[hub], "profile: responsive\n");
    start(hub);
  }
  token = await processes.token("admin", join(processes.directory, "a.yaml"));
  await allVote();
});

afterAll(() => processes.close());

test("RAFT-36, RAFT-37: the history stays linearizable while each disk is replaced in turn", async () => {
  const recorder = new Recorder(() => performance.now());
  const clients = HUBS.map((name, seed) => {
    return new StrongClient({ recorder, name, seed, keys: ["x", "y"], transport: overHttp([urlOf(name)], token) });
  });
  const written = (): string[] => ledgerOf(recorder.history()).acknowledged;
  const allWrite = async (): Promise<void> => {
    const before = new Set(written());
    for (const hub of HUBS)
      await until(`${hub} writes`, PATIENCE_MS, async () =>
        written().some((key) => !before.has(key) && key.includes(`/${hub}/`)),
      );
  };
  let isOver = false;
  const runs = Promise.all(clients.map((client) => client.runUntil(() => isOver)));
  try {
    await allWrite();
    for (const hub of HUBS) {
      await replaceDisk(hub, HUBS);
      await allVote();
      await allWrite();
    }
  } finally {
    isOver = true;
    await runs;
  }
  for (const key of written()) expect((await call("a", `/api/state/${key}`)).status, key).toBe(200);
  const verdict = check(recorder.history(), { versions: { rewrite: "higher", recreate: "higher" } });
  expect(findingOf(verdict), describeVerdict(verdict)).toBe("linearizable");
});

test("RAFT-78: a global node without seeds that was stopped in order is found again with its new disk", async () => {
  await until(
    "b writes",
    PATIENCE_MS,
    async () => (await call("b", "/api/state/old", { method: "PUT", body: "1" })).ok,
  );
  await replaceDisk("a", [], "SIGTERM");
  await allVote();
  expect((await call("a", "/api/state/old")).status).toBe(200);
});

test("RAFT-79, RAFT-80: keep-log saves the keys of a second log, and makes the hubs healthy", async () => {
  await Promise.all([stop("b"), stop("c")]);
  await replaceDisk("a", []);
  const put = { method: "PUT", body: "12345678901234567890" };
  await until("a writes alone", PATIENCE_MS, async () => (await call("a", "/api/state/new", put)).ok);
  start("b");
  start("c");
  await allReport("unhealthy");
  const keepLog = (...args: string[]) =>
    promisify(execFile)(process.execPath, [COMMAND, "keep-log", ...args, "--url", urlOf("a"), "--token", token]);
  expect((await keepLog()).stdout).toMatch(/^a +\w+ +\d+ +1 +stopped/m);
  const file = join(processes.directory, "discarded.json");
  await keepLog("b", "--save", file, "--yes");
  expect(await readFile(file, "utf8")).toContain(`"value": ${put.body}`);
  expect((await stat(file)).mode & 0o777).toBe(0o600);
  await allReport("healthy");
  expect([(await call("a", "/api/state/old")).status, (await call("a", "/api/state/new")).status]).toEqual([200, 404]);
});
