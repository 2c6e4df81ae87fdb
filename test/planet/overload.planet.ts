/** A node with few file descriptors, under silent connections and under more requests than it serves. Needs Linux. */

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import type { HubStatus } from "../../client/answers.ts";
import { processUse } from "../bench/process-use.ts";
import { freePort } from "../ports.ts";
import { until } from "./local-planet.ts";
import { type Node, NodeProcesses } from "./node-process.ts";
import { PATIENCE_MS } from "./questions.ts";

const PORT = await freePort();
const OPEN_FILES = 640;
const TTL_MS = 6_000;
/** More than twice the connections that one caller may hold, so most are refused however the machine delays them. */
const WRITES = 300;

let processes: NodeProcesses;
let node: Node;
const tokens = { operator: "", admin: "" };

function send(method: string, path: string, body?: unknown, token = tokens.admin): Promise<Response> {
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  return fetch(`http://127.0.0.1:${PORT}${path}`, {
    method,
    headers,
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });
}

const json = async <T>(...call: Parameters<typeof send>): Promise<T> => (await (await send(...call)).json()) as T;
const pids = (): readonly number[] => processUse([node.process.pid ?? 0]).pids;

beforeAll(async () => {
  processes = await NodeProcesses.open();
  const hub = "{ id: global-hub, region: us-east, hub_tier: global, coordinates: { latitude: 40.7, longitude: -74 } }";
  const file = await processes.file("node", hub, PORT);
  node = processes.start("one", ["--config", file], {}, OPEN_FILES);
  for (const role of ["operator", "admin"] as const) tokens[role] = await processes.token(role, file);
  await until("it is ready", PATIENCE_MS, async () => node.events.some(({ event }) => event === "ready"));
  await until("it takes writes", PATIENCE_MS, async () => (await send("PUT", "/api/state/first", 1)).ok);
});

afterAll(() => processes.close());

test("the gate leads its own session, so it shares neither signals nor CPU time with the supervisor", () => {
  const gate = pids().find((pid) => readFileSync(`/proc/${pid}/cmdline`, "utf8").includes("gate/main"));
  const [, , , session] = readFileSync(`/proc/${gate}/stat`, "utf8")
    .replace(/^.*\) /s, "")
    .split(" ");
  expect(Number(session)).toBe(gate);
});

test("more silent connections than the node may open files lock nobody out, and end no process", async () => {
  const before = pids();
  const silent: Socket[] = [];
  onTestFinished(() => {
    for (const socket of silent) socket.destroy();
  });
  for (let n = 0; n < OPEN_FILES + 100; n++) {
    const socket = connect(PORT, "127.0.0.1").on("error", () => undefined);
    silent.push(socket.resume());
    await once(socket, "connect");
  }
  await until(
    "the oldest are closed",
    PATIENCE_MS,
    async () => silent.filter(({ closed }) => !closed).length < OPEN_FILES / 2,
  );
  // Sent earlier, it could use this test's own idle connection just when the gate closes that one.
  expect((await send("PUT", "/api/state/second", 1)).status).toBe(201);
  expect(pids()).toEqual(before);
});

test("a hub that stands still under a flood refuses it truthfully, and keeps its clusters and leases", async () => {
  const offers = { endpoints: [{ url: "tcp://127.0.0.1:9" }], services: [{ name: "web" }] };
  for (const id of ["healthy", "dead"])
    await send("POST", "/api/clusters", { cluster_id: id, ttl_ms: TTL_MS, ...offers });
  const { lease_id } = await json<{ lease_id: string }>("POST", "/api/leases", { ttl_ms: TTL_MS });
  const keepAlive = () =>
    Promise.all([send("PUT", "/api/clusters/healthy/heartbeat", {}), send("PUT", `/api/leases/${lease_id}`)]);
  const beating = setInterval(() => void keepAlive().catch(() => undefined), TTL_MS / 6);
  onTestFinished(() => clearInterval(beating));

  const runtime = pids().find((pid) => readFileSync(`/proc/${pid}/comm`, "utf8") === "workerd\n") as number;
  process.kill(runtime, "SIGSTOP");
  const writes: Promise<Response>[] = [];
  const problems: { code: string }[] = [];
  const write = async (n: number): Promise<Response> => {
    const answer = await send("PUT", `/api/state/flood/${n}`, n, tokens.operator);
    if (answer.status === 503) problems.push((await answer.json()) as { code: string });
    return answer;
  };
  // Late timers must not add up, because the supervisor kills a runtime that stands still for 15 s.
  const stoppedAt = performance.now();
  for (let n = 1; n <= WRITES; n++) {
    writes.push(write(writes.length));
    await sleep(Math.max(0, stoppedAt + (n / WRITES) * (TTL_MS + 1_000) - performance.now()));
  }
  // A gate that stood still has not read all writes yet, and its 5 s for a waiting request have begun late.
  await until("the gate refuses the flood", TTL_MS, async () => {
    return problems.length > WRITES / 2 && problems.some(({ code }) => code === "overloaded");
  }).finally(() => process.kill(runtime, "SIGCONT"));

  const answers = await Promise.all(writes);
  expect(answers.find(({ status }) => status === 503)?.headers.get("retry-after")).toBe("1");
  expect(problems).toContainEqual(expect.objectContaining({ code: "overloaded", priority: "write" }));
  const { keys } = await json<{ keys: { key: string }[] }>("GET", `/api/state?prefix=flood/&limit=${WRITES}`);
  const written = answers.flatMap(({ ok }, n) => (ok ? [`flood/${n}`] : []));
  expect(keys.map(({ key }) => key).sort()).toEqual(written.sort());

  const stateOf = async (id: string) => (await json<{ state: string }>("GET", `/api/clusters/${id}`)).state;
  await until("the dead cluster is found", PATIENCE_MS, async () => (await stateOf("dead")) === "critical");
  expect((await keepAlive()).map(({ status }) => status)).toEqual([200, 200]);
  await until("the status counts the refusals", PATIENCE_MS, async () => {
    const { shedding } = await json<HubStatus>("GET", "/api/status");
    return shedding.some(({ refused_by, priority }) => refused_by === "gate" && priority === "write");
  });
  const metrics = async (): Promise<string> => (await send("GET", "/metrics")).text();
  const counted = async (): Promise<number> => {
    const lines = (await metrics()).matchAll(/^federation_requests_shed_total\{.*priority="write".*\} (\d+)$/gm);
    return [...lines].reduce((sum, [, count]) => sum + Number(count), 0);
  };
  const shed = problems.filter(({ code }) => code === "overloaded" || code === "too_many_connections");
  // The gate reports its refusals in several parts.
  await expect.poll(counted, { timeout: PATIENCE_MS }).toBeGreaterThanOrEqual(shed.length);
  await expect.poll(() => node.events.filter(({ event }) => event === "shedding_load").length).toBe(1);
  expect(await metrics()).toMatch(/^registry_cluster_transitions_total\{.*to="critical".*\} 1$/m);
});
