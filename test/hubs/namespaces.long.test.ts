/** Two namespaces have the same service names. Everything that `shop` receives is searched for the names of `payroll`. */
import { on, once } from "node:events";
import { createServer } from "node:http";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { WebSocket } from "ws";
import { OPEN_PATHS } from "../../hub-core/base/config/settings.ts";
import { listen } from "../../infra/base/runtime/listen.ts";
import { SESSION_ROUTES } from "../../lib/session-protocol.ts";
import { signed } from "../api/edge-in-process.ts";
import { type BoundRegions, startBoundRegions } from "./bound-regions.ts";
import {
  type Call,
  call,
  consulCall,
  declaration,
  examples,
  listings,
  reads,
  registration,
  type Team,
  visits,
  writes,
} from "./namespace-calls.ts";

const KEY = "the key that signs the tokens of both teams";
const NAMES = /payroll[\w-]*/gi;
const SHOP = { namespaces: ["shop"] };

let planet: BoundRegions;
let shop: Team;
let payroll: Team;
const server = createServer(({ url, socket }, response) =>
  url?.startsWith("/refusing") ? socket.destroy() : response.end("ok"),
);

/** Returns the headers and the body of the answer as one text. */
type Send = (call: Call) => Promise<string>;

const token = async (role: string, claims = {}) => ({
  authorization: `Bearer ${await signed({ sub: role, roles: [role], ...claims }, undefined, KEY)}`,
});

const request = (base: string, credentials: object, { method, path, headers, body }: Call) =>
  fetch(base + path, { method, headers: { ...headers, ...credentials }, body: body ?? null });

/** A stream is read until it matches `end`. */
async function textOf(response: Response, end = /^event: (complete|state)[\s\S]*\n\n$/m): Promise<string> {
  let text = `${response.status} ${[...response.headers].join("\n")}\n`;
  for await (const bytes of response.body ?? []) {
    text += Buffer.from(bytes).toString();
    if (end.test(text)) break;
  }
  return text;
}

const overHttp =
  (base: string, credentials = {}): Send =>
  async (call) =>
    textOf(await request(base, credentials, call));

const withTicket =
  (base: string, credentials: object): Send =>
  async (asked) => {
    const ticket = await request(base, credentials, call("createTicket", {}, { path: asked.path }));
    return ticket.ok ? overHttp(base)({ ...asked, ...((await ticket.json()) as object) }) : textOf(ticket);
  };

const inSession =
  (base: string, credentials = {}): Send =>
  async ({ operation: _, ...asked }) => {
    const socket = new WebSocket(`${base.replace("http", "ws")}/api/session`, { headers: credentials });
    await once(socket, "open");
    socket.send(JSON.stringify([{ id: 1, ...asked }]));
    let text = "";
    for await (const [frame] of on(socket, "message")) {
      text += frame;
      if (/"body"|event: (complete|state)/.test(text)) break;
    }
    socket.terminate();
    return text;
  };

/** Slices of the catalog and Consul's values are in base64. */
function namesIn(text: string): string[] {
  const decoded = text.match(/[\w+/]{12,}/g)?.map((each) => Buffer.from(each, "base64").toString("latin1"));
  return [...new Set(`${text} ${decoded}`.match(NAMES))];
}

/** Lists the names of `payroll` in the answers. An answer may repeat the names in its own request. */
async function search(send: Send, calls: readonly Call[]) {
  const found = [];
  let showsShop = false;
  for (const asked of calls) {
    const text = await send(asked);
    const known = namesIn(JSON.stringify(asked));
    const names = namesIn(text).filter((name) => !known.includes(name));
    if (names.length > 0) found.push(`${asked.method} ${asked.path}: ${names.join(" ")}`);
    showsShop ||= text.includes("shop-checkout") && !JSON.stringify(asked).includes("shop-checkout");
  }
  expect(showsShop, "the caller is served").toBe(true);
  return found;
}

async function actFor(name: string, asked: Call, status?: number) {
  const credentials = await token("admin", { sub: `${name}-person` });
  return vi.waitFor(async () => {
    const response = await request(planet.regions.eu as string, credentials, asked);
    const text = await response.text();
    expect(status ? response.status === status : response.ok, `${asked.path} ${text}`).toBe(true);
    return text.startsWith("{") ? JSON.parse(text) : text;
  }, 30_000);
}

async function createTeam(name: string, url: string): Promise<Team> {
  const act = (...asked: Parameters<typeof call>) => actFor(name, call(...asked));
  const team = { name, url };
  const namespace = name;
  const key = `${name}/${name}-key`;
  const value = `${name}-value`;
  await act("applySites", {}, { declaration: declaration(team) });
  for (const service of ["checkout", "drained", "refusing"])
    await act("registerCluster", {}, registration(team, service));
  await act("registerCluster", {}, { ...registration(team, "failed"), ttl_ms: 1_000 });
  await act("drainCluster", { id: `${name}-drained` });
  await act("startCanary", { service: "web" }, { namespace, version: "2.0.0" });
  const { lease_id: lease } = await act("grantLease", {}, { ttl_ms: 600_000 });
  await act("putKey", { key, lease }, value);
  await act("putKey", { key: `${key}-2`, consistency: "eventual" }, { type: "lww", op: "set", value });
  const ballot = { kind: "ballot", key: `${key}-3`, value, timeout_ms: 600_000, threshold: 1 };
  const { proposal_id: proposal } = await act("createProposal", {}, ballot);
  const { ID: session } = await actFor(name, consulCall("PUT /v1/session/create", name, { Name: value, TTL: "600s" }));
  await actFor(name, consulCall(`PUT /v1/kv/app/colour?acquire=${session}`, name, value));
  const incident = await vi.waitUntil(async () => (await act("listIncidents", { namespace })).incidents[0]?.id, 30_000);
  await Promise.all(visits(name).map(overHttp(`${planet.url}/unlimited`)));
  const route = { namespace, explain: 1, sticky: `${name}-customer` };
  const { decision_id: decision } = await act("getRoute", { ...route, service: "checkout" });
  const { decision_id: refusal } = await actFor(name, call("getRoute", { ...route, service: "drained" }), 503);
  return { ...team, ids: { lease, proposal, session, incident, decision, refusal } };
}

beforeAll(async () => {
  planet = await startBoundRegions(
    { open: { security: { open: OPEN_PATHS, highestBindingRole: "admin" } } },
    {
      viewer: { props: { ...SHOP, role: "viewer" } },
      operator: { props: { ...SHOP, role: "operator" } },
      admin: { worker: "open", props: { ...SHOP, role: "admin" } },
      unlimited: { props: { role: "viewer" } },
    },
    { JWT_SECRET_KEY: KEY },
  );
  const url = `http://127.0.0.1:${await listen(server, 0)}`;
  [shop, payroll] = await Promise.all([createTeam("shop", url), createTeam("payroll", url)]);
  await actFor("payroll", call("registerCluster", {}, registration(payroll, "rare")));
  await actFor("payroll", call("registerCluster", {}, registration(payroll, "payroll-service")));
  const times = ["shop-checkout", "regional-eu"].map((to) => ({ from: "payroll-checkout", to, rtt_ms: 3 }));
  await actFor("payroll", call("reportLatency", {}, times));
}, 120_000);

afterAll(async () => {
  await planet?.stop();
  server.close().closeAllConnections();
});

const allReads = () => [...listings(), ...reads(shop), ...reads(payroll)];
const allCalls = () => [...allReads(), ...examples(shop.url), ...writes(payroll, "shop"), ...writes(shop, "shop")];

test("the search finds every kind of name in the answers to a token for all namespaces", async () => {
  const found = (await search(overHttp(planet.regions.eu as string, await token("viewer")), allReads())).join("\n");
  for (const kind of ["checkout", "path", "version", "tag", "owner", "host", "receiver", "key", "value", "customer"])
    expect(found).toContain(` payroll-${kind}`);
  for (const path of ["catalog/slice", "watch", "incidents", "traffic", "requests", "canaries", "active", "simulate"])
    expect(found).toContain(` /api/${path}`);
});

test("the replay of a refused route repeats the refusal, with the namespace's own clusters", async () => {
  const replay = await request(`${planet.url}/viewer`, {}, call("replayDecision", { id: shop.ids.refusal }));
  const explain = { candidates: [{ cluster_id: "shop-drained", filtered_by: "drain" }] };
  expect(await replay.json()).toMatchObject({ code: "no_eligible_cluster", explain });
});

test.concurrent.each(["viewer", "operator", "admin", "agent"])(
  "a limited token with the role %s gets no name of another namespace",
  async (role) => {
    const credentials = await token(role, { ...SHOP, ...(role === "agent" && { clusters: ["*"] }) });
    expect(await search(overHttp(planet.regions.eu as string, credentials), allCalls())).toEqual([]);
  },
);

test.concurrent.each(["viewer", "operator", "admin", "viewer/hubs/regional-us"])(
  "the limited binding %s gets no name of another namespace",
  async (binding) => {
    expect(await search(overHttp(`${planet.url}/${binding}`), allCalls())).toEqual([]);
  },
);

test.concurrent("sessions and tickets show no name of another namespace", async () => {
  const edge = planet.regions.eu as string;
  const credentials = await token("viewer", SHOP);
  const calls = allReads().filter(({ path }) => SESSION_ROUTES.test(path));
  for (const send of [inSession(edge, credentials), inSession(`${planet.url}/viewer`), withTicket(edge, credentials)])
    expect(await search(send, calls)).toEqual([]);
});

test.concurrent("visitors get no name of another namespace, even through a binding for all namespaces", async () => {
  expect(await search(overHttp(`${planet.url}/unlimited`), [...visits("shop"), ...visits("default")])).toEqual([]);
});

test("an open watch shows no change of another namespace", async () => {
  const watch = await request(`${planet.url}/viewer`, {}, call("watch", { kinds: "hubs,clusters" }));
  for (const team of [payroll, shop]) {
    await actFor(team.name, call("removeCluster", { id: `${team.name}-drained` }));
    await actFor(team.name, call("registerCluster", {}, registration(team, "late")));
  }
  const events = await textOf(watch, /shop-late/);
  expect(events).toContain("shop-late");
  expect(namesIn(events)).toEqual([]);
});
