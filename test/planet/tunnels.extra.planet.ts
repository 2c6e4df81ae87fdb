/** Tunnels on a local planet. The last test kills every hub. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { type IncomingMessage, type RequestOptions, request } from "node:http";
import { join } from "node:path";
import { buffer, json, text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { gunzipSync } from "node:zlib";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import WebSocket from "ws";
import { Tunnel } from "../../addons/tunnels/agent/tunnel.ts";
import { CALL_HEADER, callText, objectName } from "../../addons/tunnels/gateway/calls.ts";
import {
  CONNECTIONS_PER_OBJECT,
  MAX_MESSAGE_BYTES,
  MAX_PLATFORM_MESSAGE_BYTES,
  MAX_STREAMS,
  OBJECTS,
} from "../../addons/tunnels/protocol/limits.ts";
import { accessPath, DIAL_PATH, GRANT_HEADER, type TunnelAccess } from "../../addons/tunnels/protocol/protocol.ts";
import { tunnelUrl } from "../../hub-core/base/network/endpoint-address.ts";
import { LocalPlanet, type RunningCommand, until } from "./local-planet.ts";
import { PATIENCE_MS } from "./questions.ts";
import { Application, ask, CHUNK, FaultyNetwork } from "./tunnel-lab.ts";
import type { Echo } from "./visitors.ts";

/** Each has a site at `NAME.localhost`. The last three have a backup without a tunnel. */
const SERVICES = ["web", "idle", "narrow", "stolen", "renewed", "cut", "silent", "stopped"];
const ALL_CONNECTIONS = OBJECTS * CONNECTIONS_PER_OBJECT;
const LIVE = { "content-type": "application/x-ndjson" };
const PATIENTLY = { timeout: PATIENCE_MS };

let planet: LocalPlanet;
let agent: RunningCommand;
let idle: Tunnel;
const web = new Application("web");
const backup = new Application("backup");

const visit = (service: string, path = "/", options: RequestOptions = {}, body?: Buffer | string) =>
  ask(planet.state.url, { ...options, path, headers: { ...options.headers, host: `${service}.localhost` } }, body);
const echoOf = async (answer: Promise<IncomingMessage>): Promise<Echo> => (await json(await answer)) as Echo;
const gatewayLog = (): Promise<string> => readFile(join(planet.stateDir, "logs/gateway.log"), "utf8");
const tokenWith = async (...flags: string[]): Promise<string> => (await planet.mpreg("token", ...flags)).stdout.trim();

/** The name of the application that has answered, or else the status. */
async function answerer(service: string, options?: RequestOptions, body?: Buffer | string): Promise<string | number> {
  const answer = await visit(service, "/", options, body);
  return answer.statusCode === 200 ? ((await json(answer)) as Echo).copy : (answer.resume().statusCode ?? 0);
}

interface Opening {
  readonly edge?: string;
  readonly token?: () => string;
  readonly url?: string;
}

/** A tunnel without an agent's heartbeats, so that the catalog never says that it is down. */
async function openTunnel(service: string, { edge, token, url = web.url }: Opening = {}): Promise<Tunnel> {
  const context = {
    edges: [edge ?? planet.state.url],
    token: async () => token?.() ?? planet.state.tokens.operator,
    coordinates: null,
    namespace: null,
    log: () => undefined,
    stop: new AbortController().signal,
  };
  const tunnel = new Tunnel(context, { clusterId: service, namespace: null, endpoints: [url] });
  tunnel.open();
  await tunnel.opened(AbortSignal.timeout(PATIENCE_MS));
  const body = { cluster_id: service, endpoints: [{ url: tunnelUrl(0) }], services: [{ name: service }] };
  expect(await planet.call(null, "/api/clusters", { method: "POST", role: "operator", body })).toMatchObject({
    status: 201,
  });
  await until(`${service} answers`, PATIENCE_MS, async () =>
    ["web", service].includes(String(await answerer(service))),
  );
  return tunnel;
}

async function throughFaultyNetwork(service: string): Promise<FaultyNetwork> {
  const network = await new FaultyNetwork().start(planet.state.url);
  const tunnel = await openTunnel(service, { edge: network.edge });
  onTestFinished(() => tunnel.close(0).then(() => network.stop()));
  await expect.poll(() => network.connections.size, PATIENTLY).toBe(ALL_CONNECTIONS);
  return network;
}

async function openSocket(service: string, path = "/", perMessageDeflate = false): Promise<WebSocket> {
  const socket = new WebSocket(planet.state.url + path, ["v1", "v2"], {
    headers: { host: `${service}.localhost` },
    perMessageDeflate,
  });
  const [host] = await once(socket, "message");
  expect(String(host)).toBe(`${service}.localhost`);
  return socket;
}

async function echoed(socket: WebSocket, message: Buffer | string): Promise<Buffer | string> {
  socket.send(message);
  const [data, isBinary] = (await once(socket, "message")) as [Buffer, boolean];
  return isBinary ? data : data.toString();
}

beforeAll(async () => {
  await Promise.all([web.start(), backup.start()]);
  planet = await LocalPlanet.at(join(import.meta.dirname, "one-region.yaml"));
  await planet.start("--site-processes", "1");
  const services = SERVICES.map((name, i) => ({
    name,
    public: name === "web",
    clusters: i < 5 ? [] : [{ id: `${name}-backup`, place: "Ashburn", endpoints: [backup.url], priority: 1 }],
  }));
  const sites = SERVICES.map((service) => ({ hosts: [`${service}.localhost`], service }));
  const cluster = { id: "web-1", place: "Ashburn", tunnel: true, endpoints: [web.url], check: "/small" };
  const sitesFile = join(planet.stateDir, "sites.yaml");
  const clusterFile = join(planet.stateDir, "cluster.yaml");
  await writeFile(sitesFile, JSON.stringify({ sites, services }));
  await writeFile(clusterFile, JSON.stringify({ cluster, services: [{ name: "web" }] }));
  agent = planet.background("agent", "--config", clusterFile);
  await planet.mpregJson("apply", sitesFile);
  await until("the agent's site answers", PATIENCE_MS, async () => (await answerer("web")) === "web");
  idle = await openTunnel("idle");
});

afterAll(async () => {
  agent?.child.kill("SIGKILL");
  await idle?.close(0);
  await planet.remove();
  for (const application of [web, backup]) application.stop();
});

test("the application gets the site's Host and none of the tunnel's headers, and its own pass unchanged", async () => {
  const name = Buffer.from("Zoë 東京").toString("latin1");
  const answer = await visit("web", "//a%2Fb?c=d%20e", {
    headers: { "x-name": name, [CALL_HEADER]: "a-key default/idle/0 0" },
  });
  const { path, headers } = (await json(answer)) as Echo;
  expect([path, headers.host, headers["x-forwarded-for"]]).toEqual(["//a%2Fb?c=d%20e", "web.localhost", "127.0.0.1"]);
  expect(Object.keys(headers).filter((header) => header.includes("tunnel"))).toEqual([]);
  expect(answer.headers).toMatchObject({ "set-cookie": ["a=1", "b=2"], "x-name": name });
  const zipped = await visit("web", "/gzip", { headers: { "accept-encoding": "gzip" } });
  expect(gunzipSync(await buffer(zipped)).equals(CHUNK)).toBe(true);
  for (const status of [204, 304, 502])
    expect((await visit("web", `/empty/${status}`)).resume().statusCode).toBe(status);
});

test("a download that nobody reads stops the application, and delays no other request", async () => {
  const before = web.sent;
  const stalled = await Promise.all(Array.from({ length: 8 }, () => visit("web", "/bytes/16384")));
  for (let sent = -1; sent !== web.sent; await sleep(300)) sent = web.sent;
  // Each is 1 GiB. The sockets on its way hold a few megabytes each.
  expect((web.sent - before) / stalled.length).toBeLessThan(40e6);
  for (let i = 0; i < 10; i++) expect(await answerer("web")).toBe("web");
  for (const answer of stalled) answer.destroy();
  await expect.poll(() => web.open.has("GET /bytes/16384"), PATIENTLY).toBe(false);
});

test("a visitor who leaves ends the application's request, before the response and during a quiet stream", async () => {
  const events = await visit("web", "/events");
  expect(String(await once(events, "data"))).toBe("data: 1\n\n");
  events.socket.resetAndDestroy();
  await expect.poll(() => [...web.open], PATIENTLY).toEqual([]);
  const waiting = request(planet.state.url, { path: "/hang", headers: { host: "web.localhost" } }).end();
  await expect.poll(() => [...web.open], PATIENTLY).toEqual(["GET /hang"]);
  waiting.on("error", () => undefined).socket?.resetAndDestroy();
  await expect.poll(() => [...web.open], PATIENTLY).toEqual([]);
});

test("a body that breaks off never looks complete, in either direction", async () => {
  for (const framing of ["counted", "chunked"])
    await expect(buffer(await visit("web", `/half/${framing}`))).rejects.toThrow("aborted");
  const upload = request(planet.state.url, {
    method: "PUT",
    path: "/part",
    headers: { ...LIVE, host: "web.localhost" },
  });
  upload.on("error", () => undefined).write("{}\n");
  await expect.poll(() => [...web.open], PATIENTLY).toEqual(["PUT /part"]);
  upload.destroy();
  await expect.poll(() => [...web.open], PATIENTLY).toEqual([]);
  expect(web.uploaded).not.toContain("PUT /part");
});

test("a response that comes before the end of the upload reaches the visitor, and frees the stream", async () => {
  const upload = request(planet.state.url, {
    method: "PUT",
    path: "/early",
    headers: { ...LIVE, host: "idle.localhost" },
  });
  upload.on("error", () => undefined).write("{}\n");
  const [answer] = (await once(upload, "response")) as [IncomingMessage];
  expect([answer.statusCode, await text(answer), idle.inFlight]).toEqual([413, "too large", 0]);
  upload.destroy();
});

test.each([5, 100_000])("a chunked upload of %i bytes arrives with its length", async (length) => {
  const options = { method: "PUT", headers: { "transfer-encoding": "chunked" } };
  const { headers } = await echoOf(visit("web", "/", options, "x".repeat(length)));
  expect(headers["content-length"]).toBe(String(length));
});

test("the refusal of a large upload always reaches the visitor", async () => {
  const statuses = [];
  for (let i = 0; i < 15; i++)
    statuses.push((await visit("web", "/early", { method: "PUT" }, Buffer.alloc(3_000_000))).resume().statusCode);
  expect(new Set(statuses)).toEqual(new Set([413]));
});

test("a write that the application may have processed is not repeated", async () => {
  expect((await visit("web", "/crash", { method: "POST" }, "an order")).resume().statusCode).toBe(502);
  expect(web.asked.filter((line) => line === "POST /crash")).toHaveLength(1);
});

test("a WebSocket keeps its subprotocol, its kinds of messages, its close codes and its refusal", async () => {
  const socket = await openSocket("web");
  const large = randomBytes(MAX_PLATFORM_MESSAGE_BYTES);
  expect([socket.protocol, await echoed(socket, "grüß"), await echoed(socket, "")]).toEqual(["v2", "grüß", ""]);
  expect(large.equals((await echoed(socket, large)) as Buffer)).toBe(true);
  socket.send("close");
  expect((await once(socket, "close")).map(String)).toEqual(["4001", "as asked"]);
  await expect.poll(() => web.sockets.clients.size, PATIENTLY).toBe(0);

  const leaving = await openSocket("web", "/", true);
  const closed = Promise.all([...web.sockets.clients, leaving].map((end) => once(end, "close")));
  leaving.close(4002, "bye");
  expect((await closed).map(String)).toEqual(["4002,bye", "4002,bye"]);

  await expect(openSocket("web", "/forbidden")).rejects.toThrow("403");
});

async function bothEnds(service: string): Promise<[visitor: WebSocket, application: WebSocket]> {
  const visitor = await openSocket(service);
  const application = [...web.sockets.clients].at(-1) as WebSocket;
  onTestFinished(() => visitor.terminate());
  return [visitor, application.removeAllListeners("message")];
}

async function expectBackPressure(sender: WebSocket, reader: WebSocket): Promise<void> {
  // 256 MiB. A message crosses six connections, and Linux may buffer 36 MiB for each.
  let count = 4_096;
  let sent = 0;
  let read = 0;
  const send = (): void => sender.send(CHUNK, () => ++sent < count && send());
  reader.on("message", () => read++).pause();
  send();
  for (let before = -1; before !== sent; await sleep(500)) before = sent;
  expect(sent).toBeLessThan(count);
  count = sent + 600;
  reader.resume();
  await expect.poll(() => read, PATIENTLY).toBe(count);
}

test("the sender of a WebSocket waits for a reader who pauses, in both directions, and nothing is lost", async () => {
  const [visitor, application] = await bothEnds("idle");
  await expectBackPressure(visitor, application);
  await expectBackPressure(application, visitor);
  visitor.terminate();
  await expect.poll(() => idle.inFlight + web.sockets.clients.size, PATIENTLY).toBe(0);
});

test("a message beyond the platform's limit ends only its WebSocket, and the agent logs the cause", async () => {
  let printed = "";
  for (const output of [agent.child.stdout, agent.child.stderr]) output?.on("data", (text) => (printed += text));
  const bystander = await openSocket("web");
  for (const sender of [0, 1] as const) {
    const ends = await bothEnds("web");
    ends[sender].send(Buffer.alloc(MAX_PLATFORM_MESSAGE_BYTES + 1));
    await Promise.all(ends.map((end) => once(end, "close")));
  }
  await expect.poll(() => printed, PATIENTLY).toContain("the limit is 32 MiB");
  expect(await echoed(bystander, "still here")).toBe("still here");
  bystander.close();
});

test("if the agent can open no further connection, a stream carries the WebSocket within its limits", async () => {
  const network = await throughFaultyNetwork("narrow");
  network.state = "refusing";
  const [visitor, application] = await bothEnds("narrow");
  await expectBackPressure(application, visitor);
  visitor.send(Buffer.alloc(MAX_MESSAGE_BYTES + 1));
  expect((await once(visitor, "close"))[0]).toBe(1009);
  await expect.poll(gatewayLog, PATIENTLY).toMatch(/"websocket_cut".*at most 4194304 bytes/);
});

test("no response contains the private address, and no client is sent directly to the tunnelled cluster", async () => {
  const { port } = new URL(web.url);
  expect((await visit("web", "/redirect")).resume().headers.location).toBe("http://web.localhost/there?a=1");
  const cluster = await planet.call(null, "/api/clusters/web-1");
  expect(cluster.body).toMatchObject({ state: "passing", endpoints: [{ url: "tunnel://endpoint-1" }] });
  expect(JSON.stringify(cluster.body)).not.toContain(`:${port}`);
  expect(await planet.call(null, "/api/route?service=web")).toMatchObject({
    status: 503,
    body: { code: "no_eligible_cluster", explain: { candidates: [{ filtered_by: "tunnel" }] } },
  });
  expect(await planet.call(null, "/v1/health/service/web")).toEqual({ status: 200, body: [] });
  expect((await planet.call(null, "/api/dns?name=web.service.mpreg")).body).toMatchObject({ endpoints: [] });
});

test("/proxy uses a tunnel only for a public service", async () => {
  const proxied = (path: string) => ask(planet.state.url, { path: `/proxy/${path}` });
  expect(await echoOf(proxied("web/a?b"))).toMatchObject({ path: "/a?b", headers: { host: new URL(web.url).host } });
  expect((await proxied("web/redirect")).resume().headers.location).toBe("/proxy/web/there?a=1");
  expect(await json(await proxied("idle/"))).toMatchObject({ code: "no_eligible_cluster" });
});

test("a token opens tunnels only in its namespaces, and the gateway serves nobody without a grant or the key", async () => {
  const headers = { authorization: `Bearer ${await tokenWith("--namespace", "other")}` };
  expect(await planet.call(null, accessPath("default", "web-1"), { headers })).toMatchObject({ status: 403 });
  expect(await planet.call(null, accessPath("default", "web-1"))).toMatchObject({ status: 403 });
  const { gateway, grant } = (await planet.call(null, accessPath("other", "web-1"), { headers })).body as TunnelAccess;
  const dial = (given: string) =>
    new WebSocket(`${gateway}${DIAL_PATH}?object=0&verbatim`, { headers: { ...headers, [GRANT_HEADER]: given } });
  await expect(once(dial(grant.slice(0, -3)), "open")).rejects.toThrow("401");
  const namesake = dial(grant);
  await once(namesake, "open");
  let received = 0;
  namesake.on("message", () => received++);
  for (let i = 0; i < 20; i++) expect(await answerer("web")).toBe("web");
  expect(received).toBe(0);
  namesake.send(Buffer.from("not a frame"));
  expect((await once(namesake, "close"))[0]).toBe(1002);
  const call = { key: "a-guess", object: objectName("default", "web-1", 0), endpoint: 0, isProbe: false };
  const keyless = { [CALL_HEADER]: callText(call) };
  expect((await ask(gateway, { path: "/keyless", headers: keyless })).resume().statusCode).toBe(502);
  expect(web.asked).not.toContain("GET /keyless");
});

test("losing a connection fails no new request, and losing all sends even an upload to the backup", async () => {
  const network = await throughFaultyNetwork("cut");
  network.state = "refusing";
  const post = () => answerer("cut", { method: "POST" }, "an order");
  for (const connection of [...network.connections]) {
    for (let i = 0; i < 6; i++) expect(await post()).toBe("web");
    connection.destroy();
    await sleep(200);
  }
  expect([await answerer("cut", { method: "PUT" }, randomBytes(1e6)), await post()]).toEqual(["backup", "backup"]);
  network.state = "working";
  await expect.poll(() => answerer("cut"), PATIENTLY).toBe("web");
});

test("a silent tunnel is noticed: reads go to the backup, a write that was sent is not repeated, and later ones move", async () => {
  const network = await throughFaultyNetwork("silent");
  const closed = once(await openSocket("silent"), "close");
  network.state = "silent";
  const write = visit("silent", "/in-doubt", { method: "POST" }, "an order");
  expect([await answerer("silent"), (await write).resume().statusCode]).toEqual(["backup", 502]);
  expect(await answerer("silent", { method: "POST" }, "an order")).toBe("backup");
  expect([...web.asked, ...backup.asked]).not.toContain("POST /in-doubt");
  await closed;
  network.state = "working";
  for (const connection of network.connections) connection.destroy();
  await expect.poll(() => answerer("silent"), PATIENTLY).toBe("web");
});

test("an upload goes to the backup if the application behind the tunnel has stopped", async () => {
  const stopped = await new Application("stopped").start();
  const tunnel = await openTunnel("stopped", { url: stopped.url });
  stopped.stop();
  expect(await answerer("stopped", { method: "PUT" }, randomBytes(1e6))).toBe("backup");
  await tunnel.close(0);
});

test("a revocation closes a tunnel and its streams, whereas a renewed token keeps them", async () => {
  const [lasting, old, fresh] = await Promise.all([
    tokenWith("--role", "agent", "--cluster", "*", "--subject", "old"),
    tokenWith("--role", "operator", "--subject", "old", "--expires", "20s"),
    tokenWith("--role", "agent", "--cluster", "renewed*", "--subject", "fresh"),
  ]);
  const token = vi.fn(() => old);
  const renewed = await openTunnel("renewed", { token });
  // This agent cannot reach an edge any more, so it cannot close the tunnel itself.
  let isCutOff = false;
  const stolen = await openTunnel("stolen", { token: () => (isCutOff ? expect.unreachable() : lasting) });
  onTestFinished(async () => void (await Promise.all([renewed.close(0), stolen.close(0)])));
  const [kept, lost] = await Promise.all([openSocket("renewed"), openSocket("stolen")]);
  const closed = once(lost, "close");
  isCutOff = true;
  token.mockReturnValue(fresh);
  await expect.poll(() => token, PATIENTLY).toHaveReturnedWith(fresh);
  await planet.mpregJson("token", "revoke", "--subject", "old");
  await closed;
  await expect.poll(() => answerer("stolen"), PATIENTLY).toBe(503);
  await expect.poll(() => stolen.isOpen, PATIENTLY).toBe(false);
  expect([await echoed(kept, "still here"), await answerer("renewed")]).toEqual(["still here", "web"]);
  kept.close();
});

test("an idle object hibernates, and its connections then carry requests again", async () => {
  for (let i = 0; i < 10; i++) expect(await answerer("idle")).toBe("web");
  expect(await gatewayLog()).toMatch(/"tunnel_woken".*"cluster_id":"idle"/);
});

test("requests beyond the limit of streams are refused, and the others continue", async () => {
  const held: IncomingMessage[] = [];
  while (held.length < OBJECTS * MAX_STREAMS)
    held.push(...(await Promise.all(Array.from({ length: 64 }, () => visit("idle", "/events")))));
  expect(held.filter(({ statusCode }) => statusCode !== 200)).toEqual([]);
  expect(await answerer("idle")).toBe(503);
  expect(await text(await ask(planet.state.url, { path: "/small", headers: { host: "web.localhost" } }))).toBe("ok\n");
  await expect.poll(gatewayLog, PATIENTLY).toContain('"tunnel_full"');
  for (const answer of held) answer.socket.resetAndDestroy();
  await expect.poll(() => idle.inFlight, PATIENTLY).toBe(0);
  expect(await answerer("idle")).toBe("web");
});

test("without any hub, tunnels stay open, and an agent reconnects to a restarted gateway", async () => {
  const socket = await openSocket("web");
  await planet.kill("us-east");
  // This is longer than an object trusts a token without a check.
  for (let i = 0; i < 30; i++, await sleep(200))
    expect(await answerer("web", { method: "POST" }, "an order")).toBe("web");
  expect(await echoed(socket, "still here")).toBe("still here");
  process.kill(planet.state.gateway.pid, "SIGKILL");
  await once(socket, "close");
  await expect.poll(() => answerer("web"), PATIENTLY).toBe("web");
});
