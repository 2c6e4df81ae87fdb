/** Sends each parameter of a route along every path, and checks the question that arrives at the router. */
import { once } from "node:events";
import { createServer, get, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { Command } from "commander";
import { beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { type RouteQuestion as ClientQuestion, connect } from "../../client/index.ts";
import { TestEdge } from "../../client/local/edge.test-helper.ts";
import { toQuery } from "../../client/route.ts";
import type { SessionHost } from "../../durable-objects/sessions/index.ts";
import { byLabel, CLUSTER_LABELS, withLabels } from "../../hub-core/base/cluster-labels.ts";
import { refused } from "../../hub-core/base/problem.ts";
import { Metrics } from "../../hub-core/base/telemetry/metrics.ts";
import { type RouteQuestion, Router } from "../../hub-core/catalog/routing/index.ts";
import { clusterView } from "../../hub-core/catalog/routing/testing/memory-catalog.ts";
import { runParts } from "../../infra/agent/part.ts";
import { serveRouting } from "../../infra/agent/routing/server.ts";
import { query as queryOfFlags, routeCommand } from "../../infra/cli/commands/catalog/route.ts";
import type { ParameterName } from "../../lib/http/route-query.ts";
import { apps } from "../../workers/edge/app.test-helper.ts";
import { edgeWorld } from "../../workers/edge/dispatch/edge-world.test-helper.ts";
import { sessionApi } from "../../workers/edge/handlers/sessions/api.ts";
import { signed } from "../api/edge-in-process.ts";

type Given = { readonly [Name in ParameterName]?: string | number | boolean | readonly string[] };

interface Sample {
  /** The parameters, as a program gives them to the client. */
  readonly given: Given;
  /** The part of the router's question that follows from them. */
  readonly asks: { readonly [Field in keyof RouteQuestion]?: unknown };
}

const LABELS = byLabel((name) => CLUSTER_LABELS[name].example);
const POSITION = { given: { lat: 1.5, lon: -2.5 }, asks: { position: { latitude: 1.5, longitude: -2.5 } } };

/** A new parameter does not compile until it has a sample. */
const SAMPLES: Record<ParameterName, Sample> = {
  service: { given: { service: "shop" }, asks: { service: "shop" } },
  lat: POSITION,
  lon: POSITION,
  from: {
    given: { from: "Nairobi" },
    asks: { position: { source: "place", place: expect.stringMatching(/Nairobi/i) } },
  },
  tags: { given: { tags: ["gpu", "a,b"] }, asks: { tags: ["gpu", "a,b"] } },
  tag: { given: { tag: "a,b" }, asks: { tags: ["a,b"] } },
  version: { given: { version: "^1.2" }, asks: { version: "^1.2" } },
  namespace: { given: { namespace: "team" }, asks: { namespace: "team" } },
  ...byLabel((name) => ({ given: { [name]: LABELS[name] }, asks: { [name]: LABELS[name] } })),
  exclude: { given: { exclude: ["c-1", "c-2"] }, asks: { exclude: ["c-1", "c-2"] } },
  measured: {
    given: { measured: "c-1=20@5" },
    asks: { own: { paths: [{ to: "c-1", rttMs: 20, observedAt: 5_000 }] } },
  },
  sticky: { given: { sticky: "ada & bob" }, asks: { sticky: "ada & bob" } },
  limit: { given: { limit: 7 }, asks: { limit: 7 } },
  max_age_ms: { given: { max_age_ms: 60_000 }, asks: { maxAgeMs: 60_000 } },
  explain: { given: { explain: true }, asks: { explain: true } },
  strategy: { given: { strategy: "nearest" }, asks: { strategy: "nearest" } },
};

const HOST = "127.0.0.1";
const TOKEN = await signed({ roles: ["operator"] });
const NONE_ELIGIBLE = refused(503, "no_eligible_cluster", "no cluster is eligible");
const world = edgeWorld();
let edge: TestEdge;

/** Starts an edge whose clusters meet every sample. */
async function startEdge(): Promise<void> {
  edge = new TestEdge();
  const server = createServer((_, response) => response.end());
  await once(server.listen(0, HOST), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const endpoints = [{ url: `http://${HOST}:${(server.address() as AddressInfo).port}`, weight: 1 }];
  for (const [namespace, name] of [
    ["default", "api"],
    ["default", "shop"],
    ["team", "api"],
  ] as const) {
    const view = clusterView(`${namespace}-${name}`, {
      service: { name, tags: ["gpu", "a,b"] },
      record: { namespace, endpoints },
    });
    edge.catalog.putCluster({ ...view, record: withLabels(view.record, LABELS) });
  }
}

/** Returns the questions that the routers of edges, hubs and clients get meanwhile. */
async function routedDuring(send: () => Promise<unknown>): Promise<RouteQuestion[]> {
  const route = vi.spyOn(Router.prototype, "route");
  await send();
  return route.mock.calls.map(([question]) => question);
}

async function atEdge(path: string, headers: Record<string, string> = {}): Promise<RouteQuestion[]> {
  return routedDuring(() => fetch(edge.edges[0] + path, { headers: { authorization: `Bearer ${TOKEN}`, ...headers } }));
}

async function atAgent(path: string, headers: Record<string, string> = {}): Promise<RouteQuestion[]> {
  const stop = new AbortController();
  let port = 0;
  const log = (event: string, _line: string, fields?: object): void => {
    if (event === "routing_listening") ({ port } = fields as AddressInfo);
  };
  const context = { edges: edge.edges, token: async () => TOKEN, coordinates: null, namespace: null };
  const ended = runParts([await serveRouting({ host: HOST, port }, { ...context, log, stop: stop.signal })], stop);
  const questions = await routedDuring(async () => {
    const [response] = await once(get({ host: HOST, port, path, headers, agent: false }), "response");
    await once((response as IncomingMessage).resume(), "end");
  });
  stop.abort();
  await ended;
  return madeLocally(questions);
}

/** Returns what the hubs of eu-west are asked while those of us-east are down. */
async function inOtherRegion(path: string, headers: Record<string, string> = {}): Promise<RouteQuestion[]> {
  world.says = (hub) => (hub.endsWith("-eu") ? NONE_ELIGIBLE : "dead");
  await world.send(path, { headers });
  return world.asked.flatMap(({ hub, question }) =>
    hub.endsWith("-eu") && question.kind === "route" ? question.question : [],
  );
}

async function inSession(path: string): Promise<RouteQuestion[]> {
  const ask: SessionHost["ask"] = async () => NONE_ELIGIBLE;
  const host = { env: edge.env, hubId: "regional", metrics: new Metrics(), ask: vi.fn(ask), answerBytes: () => 0 };
  const { serve } = sessionApi(host)({
    origin: "https://edge.example",
    headers: { authorization: `Bearer ${TOKEN}` },
    network: { latitude: 39, longitude: -77, source: "region" },
    addressed: null,
    address: null,
    openedAt: 0,
  });
  const routed = await routedDuring(() =>
    serve({ method: "GET", path }, null, () => null, { since: 0, deadline: Infinity }),
  );
  return [...routed, ...host.ask.mock.calls.flatMap(([, asked]) => (asked.kind === "route" ? asked.question : []))];
}

// The client's published types cannot import the parameters. It needs no `tag` beside `tags`, and sets `measured` itself.
type Untyped = Exclude<ParameterName, keyof ClientQuestion | "tag" | "measured">;
({}) satisfies Record<Untyped, "a field of RouteQuestion in client/route.ts">;

function byClient(given: Given, isLocal: boolean): Promise<RouteQuestion[]> {
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const localRouting = isLocal && { signal: stop.signal };
  const client = connect({ edges: edge.edges, token: TOKEN, probes: false, localRouting });
  return routedDuring(() => client.route(given as ClientQuestion));
}

function madeLocally(questions: readonly RouteQuestion[]): RouteQuestion[] {
  return questions.filter(({ decisionId }) => decisionId?.startsWith("local-"));
}

const routePath = (given: Given): string => `/api/route?${new URLSearchParams(toQuery(given as ClientQuestion))}`;
const proxyPath = ({ service }: Given): string => `/proxy/${service}/`;

function proxyHeaders(given: Given): Record<string, string> {
  const { service: _, lat, lon, ...others } = toQuery(given as ClientQuestion);
  const texts = Object.entries({ ...others, ...(lat && { position: `${lat},${lon}` }) });
  return Object.fromEntries(texts.map(([name, text]) => [`x-mpreg-${name.replaceAll("_", "-")}`, text]));
}

const RENAMED_FLAGS: Readonly<Record<string, string>> = { version: "service-version", max_age_ms: "max-age" };

/** Returns the parameters that `mpreg route` sends for these flags. */
function byCommand(given: Given): Given {
  const flags = Object.entries(toQuery(given as ClientQuestion)).map(([name, text]) => {
    const flag = `--${RENAMED_FLAGS[name] ?? name.replaceAll("_", "-")}`;
    const unit = name.endsWith("_ms") ? "ms" : "";
    return given[name as ParameterName] === true ? flag : `${flag}=${text}${unit}`;
  });
  const command = routeCommand(new Command()).exitOverride();
  expect(command.parseOptions(flags).unknown).toEqual([]);
  return queryOfFlags(command.opts()) as Given;
}

interface Path {
  readonly name: string;
  /** The parameters that this path does not offer. */
  readonly lacks?: readonly ParameterName[];
  send(given: Given): Promise<RouteQuestion[]>;
}

const NOT_IN_PROXY = ["from", "measured", "limit", "explain"] as const;

const PATHS: readonly Path[] = [
  {
    name: "the direct path",
    async send(given) {
      const fullPath = vi.spyOn(apps, "fetch");
      const questions = await atEdge(routePath(given));
      expect(fullPath).not.toHaveBeenCalled();
      return questions;
    },
  },
  {
    name: "the full path",
    async send(given) {
      const fullPath = vi.spyOn(apps, "fetch");
      const questions = await atEdge(`${routePath(given)}&unknown=1`);
      expect(fullPath).toHaveBeenCalled();
      return questions;
    },
  },
  { name: "a route that names its hub", send: (given) => atEdge(`/hubs/hub${routePath(given)}`) },
  { name: "a session", send: (given) => inSession(routePath(given)) },
  { name: "the edge's proxy", lacks: NOT_IN_PROXY, send: (given) => atEdge(proxyPath(given), proxyHeaders(given)) },
  { name: "the client", send: (given) => byClient(given, false) },
  { name: "the client's local routing", send: async (given) => madeLocally(await byClient(given, true)) },
  { name: "the agent", send: (given) => atAgent(routePath(given)) },
  { name: "the agent's proxy", lacks: NOT_IN_PROXY, send: (given) => atAgent(proxyPath(given), proxyHeaders(given)) },
  { name: "mpreg route", lacks: ["measured"], send: (given) => atEdge(routePath(byCommand(given))) },
];

const FORWARDED: readonly Path[] = [
  { name: "a route that another region answers", send: (given) => inOtherRegion(routePath(given)) },
  {
    name: "a proxy that asks another region",
    lacks: NOT_IN_PROXY,
    send: (given) => inOtherRegion(proxyPath(given), proxyHeaders(given)),
  },
];

const NAMES = Object.keys(SAMPLES) as ParameterName[];

function testPath({ name: path, lacks = [], send }: Path): void {
  test.each(NAMES.filter((name) => !lacks.includes(name)))(`${path} carries %s`, async (name) => {
    const { given, asks } = SAMPLES[name];
    const questions = await send({ service: "api", ...given });
    expect(questions).not.toEqual([]);
    for (const question of questions) expect(question).toMatchObject(asks);
  });
}

describe("in one region", () => {
  beforeEach(startEdge);
  PATHS.forEach(testPath);

  test("no sample has a default value, which would hide the loss of its parameter", async () => {
    const [plain] = await atEdge(routePath({ service: "api" }));
    expect(plain).toBeDefined();
    for (const name of NAMES) expect(plain, name).not.toMatchObject(SAMPLES[name].asks);
  });

  test("the query of a proxied request belongs to the cluster, so it sets no parameter", async () => {
    const all = Object.assign({}, ...NAMES.map((name) => SAMPLES[name].given));
    const [question] = await atEdge(`/proxy/api/?${new URLSearchParams(toQuery(all))}`);
    expect(question).toBeDefined();
    for (const name of NAMES) expect(question, name).not.toMatchObject(SAMPLES[name].asks);
  });
});

describe("across regions", () => FORWARDED.forEach(testPath));
