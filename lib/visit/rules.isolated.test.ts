/** States each row of the table through the class, with a door, a source and clusters that are plain objects. */
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { hash32 } from "../../hub-core/base/random.ts";
import { clusterRecord } from "../../hub-core/catalog/registry/records/records.test-helper.ts";
import { areasOf, EVERY_ENDPOINT } from "../../hub-core/services/traffic/failure-domains.ts";
import type { Caution } from "../../hub-core/services/traffic/findings.ts";
import { HeaderCopy } from "../http/request-head.ts";
import type { Target } from "../proxy/candidates.ts";
import { keyOf, Outliers } from "../proxy/outliers.ts";
import { Trail } from "../proxy/trail.ts";
import { type Answer, Unsent } from "../proxy/transport.ts";
import { Affinity } from "./affinity.ts";
import { Endpoints } from "./endpoints.ts";
import { Page } from "./pages.ts";
import type { ProblemAnswer } from "./problems.ts";
import { type Door, ProxiedVisit } from "./proxied-visit.ts";
import { FETCH_RULES, PROXY_RULES, SITE_RULES, type VisitRules } from "./rules.ts";
import { Sampler } from "./sampler.ts";
import type { HealthSource, VisitSource } from "./source.ts";
import { defaultService, type Visit, type VisitedService } from "./visit.ts";

type Rules = VisitRules<Page | ProblemAnswer>;
type Reply = Answer & { readonly headers: Headers };

const targetOf = (id: string): Target => ({ cluster_id: id, hub_id: "hub", url: `https://${id}.example/base` });
const A = targetOf("a");
const B = targetOf("b");
const LIMITS = { timeoutMs: 60_000, maxRequestBytes: 1_000, maxAttempts: 3, hedgeAfter: 5_000, retryPart: 1 };
const reply = (status = 200, headers: Record<string, string> = {}): Reply => ({
  status,
  headers: new Headers(headers),
});
const after = (ms: number): Promise<Reply> => new Promise((resolve) => setTimeout(() => resolve(reply()), ms));

interface Scene {
  readonly headers?: Record<string, string>;
  readonly visit?: Partial<Visit>;
  readonly service?: Partial<VisitedService>;
  readonly body?: string;
  /** The router's ranking. It is `a` and `b` by default, and `later` after an update of the catalog. */
  readonly ranked?: Target[];
  readonly later?: Target[];
  readonly lastResorts?: Target[];
  readonly cautions?: Caution[];
  readonly outliers?: Outliers;
  /** The cluster `a` answers with this. `b` always answers 200. */
  readonly atA?: () => Reply | Promise<Reply>;
  readonly isBodyCut?: boolean;
}

interface Seen {
  /** The headers that the clusters got. */
  readonly sent: Headers;
  /** The clusters in the order of their attempts. */
  tried: string;
  payload: string;
  /** The names of the source's reports. */
  readonly reports: string[];
  answer?: Reply;
  error?: Page | ProblemAnswer;
}

function sourceOf(scene: Scene, visit: Visit, reports: string[]): VisitSource {
  let { ranked = [A, B] } = scene;
  const outside = (targets: Target[], than: readonly string[]): Target[] =>
    targets.filter(({ cluster_id }) => !than.includes(cluster_id));
  const clusters = [A, B].map(({ cluster_id: clusterId, url }) => ({
    owner: "hub",
    vouched: true,
    record: clusterRecord({ clusterId, endpoints: [{ url, weight: 1 }] }),
  }));
  const health: HealthSource = {
    isCutOff: false,
    endpoints: new Endpoints(
      { namespace: "default", service: "web" },
      clusters,
      { usual_times: [], ...scene },
      {
        mayBePrivate: true,
        mayBeBare: true,
      },
    ),
    sampler: new Sampler(),
    rankAtOnce: (than) => outside(ranked, than),
    lastResorts: (than) => outside(scene.lastResorts ?? [], than),
    standing: () => "usable",
    withheldBy: () => null,
    hasCanary: () => false,
    pinned: async () => undefined,
    async awaitRecent() {
      ranked = scene.later ?? ranked;
    },
    keepFresh: () => undefined,
    reportUnreachable: () => undefined,
    reportTrouble: () => undefined,
    countBroken: () => void reports.push("broken"),
    isJudged: true,
    hasRoomForSample: () => true,
    sample: () => void reports.push("sample"),
    keep: () => undefined,
  };
  return {
    health,
    trail: new Trail(visit, "default", "web"),
    stats: { outliers: scene.outliers ?? new Outliers() },
    spillable: undefined,
    decision: { service: "web", decision_id: "d1", chosen: A },
    rank: async () => ranked,
    rankOthers: health.rankAtOnce,
    judged: () => undefined,
  };
}

/** Carries a request for `https://shop.example/app/page`, where the service has the prefix `/app`. */
async function carry(rules: Rules, scene: Scene = {}): Promise<Seen> {
  const headers = new Headers(scene.headers);
  const method = scene.body === undefined ? "GET" : "POST";
  const visit: Visit = {
    id: "r1",
    arrivedAt: Date.now(),
    method,
    headers: new HeaderCopy(headers),
    scheme: "https",
    authority: "shop.example",
    host: "shop.example",
    path: "/app/page",
    search: "",
    address: "203.0.113.9",
    ...scene.visit,
  };
  const seen: Seen = { sent: new Headers(headers), tried: "", payload: "", reports: [] };
  const door: Door<Reply, Page | ProblemAnswer, void> = {
    request: new Request("https://shop.example", { method, body: scene.body ?? null }),
    isUpgrade: false,
    gone: null,
    transport(rewrite) {
      rewrite(seen.sent);
      return {
        async send({ cluster_id }, _, { payload }) {
          seen.tried += cluster_id;
          seen.payload = payload.kind;
          return (cluster_id === "a" && (await scene.atA?.())) || reply();
        },
        probe: async () => false,
        followsAll: true,
        follow(answer, ended) {
          ended(scene.isBodyCut ? "cut" : "complete");
          return answer;
        },
        discard: () => undefined,
        tie: (answer) => answer,
      };
    },
    respond(answer, edit) {
      edit?.(answer.headers);
      seen.answer = answer;
    },
    respondWithError(error) {
      seen.error = error;
    },
  };
  const service = { ...defaultService("default", "web", LIMITS), prefix: "/app", ...scene.service };
  await new ProxiedVisit({ visit, service, rules, source: sourceOf(scene, visit, seen.reports) }, door).carry();
  return seen;
}

/** Lets the time pass that `pending` needs. */
async function waited(pending: Promise<Seen>): Promise<Seen> {
  await vi.advanceTimersByTimeAsync(LIMITS.timeoutMs);
  return pending;
}

/** No probe is answered, and no `hedge_after` is set. */
const SILENT: Scene = { service: { limits: { ...LIMITS, hedgeAfter: null } } };
const refuses = (): Promise<Reply> => Promise.reject(new Unsent());
const sentWith = async (rules: Rules, headers: Record<string, string>, visit: Partial<Visit> = {}): Promise<Headers> =>
  (await carry(rules, { headers, visit })).sent;
const answerTo = async (rules: Rules, answer: Reply, scene: Scene = {}): Promise<Headers | undefined> =>
  (await carry(rules, { atA: () => answer, ...scene })).answer?.headers;

test.each(["suspect", "ejected"] as const)(
  "PASSIVE-15: the reads of one visitor reach every member of a %s domain that has no peer",
  async (state) => {
    const cluster = areasOf(clusterRecord({}).coordinates).city;
    const domain = { namespace: "default", service: "web", cluster, endpoint: EVERY_ENDPOINT };
    const cautions = [{ ...domain, state, changedAt: Date.now(), kinds: [], share: 0, trials: 0 }];
    const tried = new Set<string>();
    for (let read = 0; read < 40; read++) tried.add((await carry(FETCH_RULES, { cautions })).tried);
    expect(tried).toEqual(new Set(["a", "b"]));
  },
);

/** The observable effect of one rule, and its value for a site, for `mpreg.fetch` and for plain `/proxy`. */
type Row = readonly [observe: (rules: Rules) => Promise<unknown>, site: unknown, fetch: unknown, proxy: unknown];

/** Only the edge reads the three rules that are left out, and `test/api/visit-rules.isolated.test.ts` states them. */
const TABLE: Record<Exclude<keyof Rules, "provesEveryWrite" | "positionSteers" | "spreadsByAddress">, Row> = {
  forgedHeaders: [
    async (rules) => {
      const forged = { forwarded: "host=evil.example", "x-client-ip": "10.0.0.1" };
      const sent = await sentWith(rules, forged, { mayFollowProxy: true });
      return Object.keys(forged).filter((name) => sent.has(name));
    },
    [],
    [],
    ["forwarded", "x-client-ip"],
  ],
  keepsCfHeaders: [
    async (rules) => {
      const given = { "cf-ray": "1", "cf-connecting-ip": "10.0.0.1" };
      const toPublic = await sentWith(rules, given);
      const toPrivate = (await carry(rules, { headers: given, service: { isPrivate: true } })).sent;
      return [toPublic.get("cf-ray"), toPublic.get("cf-connecting-ip"), toPrivate.get("cf-connecting-ip")];
    },
    ["1", null, "203.0.113.9"],
    ["1", null, "203.0.113.9"],
    [null, null, null],
  ],
  keepsHost: [async (rules) => (await sentWith(rules, { host: "shop.example" })).has("host"), true, false, false],
  forwardedFor: [
    async (rules) => (await sentWith(rules, { "x-forwarded-for": "10.0.0.1" })).get("x-forwarded-for"),
    "203.0.113.9",
    "203.0.113.9",
    "10.0.0.1, 203.0.113.9",
  ],
  addressHeaders: [
    async (rules) => {
      const sent = await sentWith(rules, {});
      return ["x-real-ip", "x-mpreg-client-address"].filter((name) => sent.get(name) === "203.0.113.9").join();
    },
    "x-real-ip",
    "x-real-ip,x-mpreg-client-address",
    "x-mpreg-client-address",
  ],
  sendsPrefix: [async (rules) => (await sentWith(rules, {})).get("x-forwarded-prefix"), "/app", null, null],
  loopMark: [
    async (rules) => {
      const sent = await sentWith(rules, { "x-mpreg-hops": "1", "mpreg-hops": "1" });
      const { error } = await carry(rules, { headers: { "x-mpreg-hops": "3", "mpreg-hops": "3" } });
      return [sent.get("x-mpreg-hops"), sent.get("mpreg-hops"), sent.get("via"), error?.status];
    },
    ["2", "1", null, 508],
    [null, "2", null, 508],
    [null, "1", "1.1 mpreg", undefined],
  ],
  chunkedUploads: [async (rules) => (await carry(rules, { body: "order" })).payload, "kept", "kept", "stream"],

  affinity: [
    async (rules) => {
      const scene = { service: { affinity: new Affinity("web", "key") }, headers: { cookie: "mpreg-pass=1; a=2" } };
      const { sent, answer } = await carry(rules, scene);
      return [sent.get("cookie"), answer?.headers.has("set-cookie")];
    },
    ["a=2", true],
    ["a=2", true],
    ["mpreg-pass=1; a=2", false],
  ],
  triesLastResorts: [async (rules) => (await carry(rules, { ranked: [], lastResorts: [B] })).tried, "b", "b", ""],
  awaitsCatalog: [
    async (rules) => (await carry(rules, { ranked: [A], later: [A, B], body: "", atA: refuses })).tried,
    "ab",
    "a",
    "a",
  ],
  takesCautions: [
    async (rules) => {
      const endpoint = { namespace: "default", service: "web", cluster: "a", endpoint: hash32(A.url) };
      const cautions = [
        { ...endpoint, state: "ejected" as const, changedAt: Date.now(), kinds: [], share: 0, trials: 0 },
      ];
      return (await carry(rules, { cautions })).tried;
    },
    "b",
    "b",
    "a",
  ],
  sampling: [
    async (rules) => (await carry(rules, { atA: () => reply(500) })).reports.includes("sample"),
    true,
    true,
    false,
  ],
  slowRead: [
    async (rules) => {
      const link = { ...SILENT, visit: { search: "?token=1" }, atA: () => after(10_000) };
      const startedAt = Date.now();
      const answeredAt = carry(rules, link).then(() => Date.now());
      await vi.advanceTimersByTimeAsync(LIMITS.timeoutMs);
      return (await answeredAt) - startedAt >= 10_000 ? "first" : "hedge";
    },
    "first",
    "first",
    "hedge",
  ],
  tellsPagesApart: [
    async (rules) => {
      const outliers = new Outliers();
      await carry(rules, { outliers, visit: { path: "/app/works" } });
      for (let n = 0; n < 20; n++) await carry(rules, { outliers, atA: () => reply(500) });
      return outliers.isOut(keyOf(A), false, Date.now()) ? "ejected" : "kept";
    },
    "kept",
    "kept",
    "ejected",
  ],
  resendsReads: [async (rules) => (await carry(rules, { ranked: [A], atA: refuses })).tried, "aa", "aa", "a"],

  redirects: [
    async (rules) => (await answerTo(rules, reply(302, { location: `${A.url}/login` })))?.get("location"),
    "https://shop.example/app/login",
    "https://shop.example/login",
    "/app/login",
  ],
  scope: [
    async (rules) => {
      const answer = reply(200, { "set-cookie": "a=1; Path=/base/cart" });
      const headers = await answerTo(rules, answer, { service: { isSandboxed: true }, visit: { mayPassCache: true } });
      return [headers?.get("set-cookie"), headers?.has("content-security-policy"), headers?.get("vary")];
    },
    ["a=1; Path=/base/cart", false, null],
    ["a=1; Path=/cart", false, "x-mpreg-origin"],
    ["a=1; Path=/app/cart", true, null],
  ],
  provenance: [async (rules) => (await answerTo(rules, reply()))?.get("x-mpreg-cluster"), null, "a", "a"],
  errors: [
    async (rules) => {
      const { error } = await carry(rules, { headers: { accept: "text/html" }, ranked: [A], atA: refuses });
      return [error?.status, error instanceof Page ? error.headers["content-type"] : error?.problem?.code];
    },
    [503, "text/html; charset=utf-8"],
    [503, "text/html; charset=utf-8"],
    [502, "cluster_unreachable"],
  ],
  hidesCloudflareErrors: [
    async (rules) => (await carry(rules, { ranked: [A], atA: () => reply(521) })).answer?.status,
    undefined,
    undefined,
    521,
  ],
  passesAnyStatus: [
    async (rules) => (await carry(rules, { atA: () => ({ ...reply(799), isOwn: true }) })).answer?.status,
    799,
    undefined,
    undefined,
  ],

  countsBrokenBodies: [
    async (rules) => (await carry(rules, { isBodyCut: true })).reports.includes("broken"),
    true,
    true,
    false,
  ],
};

beforeEach(() => void vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"] }));
afterEach(() => void vi.useRealTimers());

const COLUMNS: readonly Rules[] = [SITE_RULES, FETCH_RULES, PROXY_RULES];

describe.each(Object.entries(TABLE))("%s", (name, [observe, ...expected]) => {
  test("each column behaves as the table says", async () => {
    for (const [at, rules] of COLUMNS.entries()) expect(await observe(rules)).toEqual(expected[at]);
  });

  test("this rule alone makes the difference", async () => {
    for (const [at, rules] of COLUMNS.entries())
      expect(await observe({ ...FETCH_RULES, [name]: rules[name as keyof Rules] })).toEqual(expected[at]);
  });
});

test.each([
  ["a site", SITE_RULES],
  ["mpreg.fetch", FETCH_RULES],
  ["plain /proxy", PROXY_RULES],
])("behind %s, a cluster gets the service's secrets, and TRACE cannot show them", async (_, rules: Rules) => {
  const service = { secrets: { "x-origin-secret": "s3cret" } };
  const { sent } = await carry(rules, { service, headers: { "x-origin-secret": "forged" } });
  expect(sent.get("x-origin-secret")).toBe("s3cret");
  const { tried, error } = await carry(rules, { service, visit: { method: "TRACE" } });
  expect([tried, error?.status]).toEqual(["", 405]);
});

test.each([
  ["a site", SITE_RULES],
  ["mpreg.fetch", FETCH_RULES],
])("behind %s, a read with credentials leaves a silent endpoint", async (_, rules: Rules) => {
  const scene = { ...SILENT, headers: { cookie: "session=1" }, atA: () => after(10_000) };
  expect((await waited(carry(rules, scene))).tried).toBe("ab");
});

test("a token of the federation is no credential, so a read that has it is repeated", async () => {
  const scene = { headers: { authorization: "Bearer ours" }, atA: () => reply(503) };
  expect((await carry(FETCH_RULES, { ...scene, visit: { hasOwnToken: true } })).tried).toBe("ab");
  expect((await carry(FETCH_RULES, scene)).tried).toBe("a");
});

test.each([
  ["text/html,application/xhtml+xml,*/*;q=0.8", true],
  ["application/json, TEXT/HTML;q=0.9", true],
  ["text/html;q=0, application/json", false],
  ["text/html-fragment", false],
  ["*/*", false],
])("with Accept: %s, a visit gets a page: %s", async (accept, isPage) => {
  const { error } = await carry(FETCH_RULES, { headers: { accept }, ranked: [] });
  expect(error instanceof Page).toBe(isPage);
});
