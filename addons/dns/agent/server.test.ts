import { randomInt } from "node:crypto";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { connect } from "node:net";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { encode, streamDecode } from "@dnsquery/dns-packet";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import type { AgentContext } from "../../../infra/agent/part.ts";
import { listenAt } from "../../../infra/cli/listen-address.ts";
import { startEdge } from "../../../test/api/edge-in-process.ts";
import { MAX_CONNECTIONS, serveDns } from "./server.ts";

const stop = new AbortController();
const context: AgentContext = {
  edges: ["http://127.0.0.1:8080"],
  token: async () => null,
  coordinates: null,
  namespace: "team",
  log: () => undefined,
  stop: stop.signal,
};
const client = new Resolver();
let port: number;

beforeAll(async () => {
  const edge = await startEdge();
  vi.stubGlobal("fetch", (url: string) => edge.send(url));
  const cluster = {
    cluster_id: "a",
    namespace: "team",
    endpoints: [{ url: "tcp://127.0.0.5:5432" }],
    services: [{ name: "db" }],
  };
  await edge.send("/api/clusters", { method: "POST", role: "operator", body: JSON.stringify(cluster) });
  // Repeated until a port is free for both UDP and TCP.
  const server = await vi.waitFor(() => {
    port = randomInt(25_000, 26_000);
    return serveDns({ host: "127.0.0.1", port }, context);
  }, 30_000);
  void server.run();
  client.setServers([`127.0.0.1:${port}`]);
});
afterAll(() => stop.abort());

test("Node's resolver finds a service in the agent's namespace, and other domains are refused", async () => {
  expect(await client.resolve4("db.service.consul")).toEqual(["127.0.0.5"]);
  await expect(client.resolve4("db.service.default.ns.mpreg")).rejects.toMatchObject({ code: "ENOTFOUND" });
  await expect(client.resolve4("example.test")).rejects.toMatchObject({ code: "EREFUSED" });
});

test("silent connections make room for a query over TCP", async () => {
  for (let n = 0; n < MAX_CONNECTIONS; n++) {
    const silent = connect(port, "127.0.0.1").on("error", () => undefined);
    onTestFinished(() => void silent.destroy());
    await once(silent, "connect");
  }
  const query = encode({ id: 1, questions: [{ name: "db.nearest.mpreg", type: "A" }] });
  const response = await buffer(connect(port, "127.0.0.1").end(Buffer.from([0, query.length, ...query])));
  expect(streamDecode(response)).toMatchObject({ answers: [{ data: "127.0.0.5" }] });
});

test("TCP answers queries that arrive in pieces or together, also after the client has stopped sending", async () => {
  const messages = [1, 2].map((id) => encode({ id, questions: [{ name: "db.nearest.mpreg", type: "A" }] }));
  const queries = Buffer.from(messages.flatMap((message) => [0, message.length, ...message]));
  const socket = connect({ host: "127.0.0.1", port, noDelay: true });
  for (const piece of [queries.subarray(0, 1), queries.subarray(1, 9)]) {
    socket.write(piece);
    await sleep(20);
  }
  const responses = await buffer(socket.end(queries.subarray(9)));
  const answers = [{ data: "127.0.0.5" }];
  expect(streamDecode(responses)).toMatchObject({ id: 1, answers });
  expect(streamDecode(responses.subarray(responses.length / 2))).toMatchObject({ id: 2, answers });
});

test("a port in use and a wrong address are reported with the flag", async () => {
  const open = (typed: string) => listenAt(typed, "--dns", (at) => serveDns(at, context));
  await expect(open(`${port}`)).rejects.toThrow("is in use by another program: choose another with --dns");
  await expect(open("eth0:53")).rejects.toThrow("--dns eth0:53 is neither a port nor an IP address");
});
