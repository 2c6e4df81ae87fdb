/** Learns the round trips from a Node process to the clusters that it uses. The agent and the client share it. */
import { addressOf, isHttp } from "../../hub-core/base/network/endpoint-address.ts";
import { type ClusterId, DEFAULT_NAMESPACE, type DurationMs, type Millis } from "../../hub-core/base/types.ts";
import type { OwnPaths } from "../../hub-core/catalog/routing/evidence.ts";
import { randomUuid } from "../../lib/http/random-ids.ts";
import type { Handshake } from "../../lib/paths/path.ts";
import {
  type Exchange,
  PathMeter,
  PROBE_TIMEOUT_MS,
  type Prober,
  RANKED,
  type Ranked,
} from "../../lib/paths/path-meter.ts";
import { endpointOf } from "../../lib/proxy/endpoint.ts";
import type { ProbeRules } from "../answers.ts";
import type { EdgesOptions } from "../edge-options.ts";
import { Edges } from "../edges.ts";
import { proxyFor } from "../forward-proxy.ts";
import { builtin } from "../node-builtins.ts";
import type { RouteQuery } from "../route.ts";
import { steadyNow } from "../steady-clock.ts";
import type { Decision } from "../typed.ts";

/** The federation's rules for probes are fetched again at this age. */
const RULES_MS: DurationMs = 60_000;
const CALL_TIMEOUT_MS: DurationMs = 3_000;

export interface LearnerOptions extends EdgesOptions {
  /** False switches the probes of this caller off. */
  readonly probes?: boolean | undefined;
}

/** Routes a query without this caller's measurements. */
export type RankByMap = (query: RouteQuery) => Promise<Decision | null> | Decision | null;

export class PathLearner {
  readonly #meter = new PathMeter({ now: steadyNow, sleep, isOnCloudflare: false });
  readonly #edges: Edges;
  readonly #probes: boolean;
  readonly #rankByMap: RankByMap;
  /** The place that the caller's own queries state, which may be none. Null until a query has shown it. */
  #place: string | null;
  readonly #isPlaceKnown: boolean;
  /** Only then may the caller vote. A place in a program's query may be somebody else's, and a region is a guess. */
  #isLocated = false;
  #rules: Promise<ProbeRules | null> = Promise.resolve(null);
  #rulesAt: Millis = -Infinity;

  /** `home` states the caller's place, if it knows it. */
  constructor(options: LearnerOptions, rankByMap: RankByMap, home?: RouteQuery) {
    this.#edges = new Edges({ ...options, timeoutMs: CALL_TIMEOUT_MS, attempts: options.edges.length });
    this.#probes = options.probes ?? true;
    this.#rankByMap = rankByMap;
    this.#place = home ? placeOf(home) : null;
    this.#isPlaceKnown = home !== undefined;
  }

  /**
   * Returns the measurements that apply to this query. A program that asks for several places asks for others, so then
   * only its queries without a place are its own.
   */
  own(query: RouteQuery): OwnPaths | undefined {
    const place = placeOf(query);
    if (!this.#isPlaceKnown) this.#place = this.#place === null || this.#place === place ? place : placeOf({});
    return place === this.#place ? this.#meter.own(serviceOf(query)) : undefined;
  }

  /** Notes the response of a cluster that `decision` has named. */
  answered(query: RouteQuery, decision: Decision, response: Omit<Exchange, "service" | "at">): void {
    // Only one cluster of a `single_active` service may be used, however far it is.
    if (placeOf(query) !== this.#place || decision.active) return;
    const { source } = decision.position;
    this.#isLocated = source === "request" || (this.#isPlaceKnown && source === "query");
    if (!this.#meter.answered({ ...response, service: serviceOf(query), at: decision.position })) return;
    // Learning must never fail a program. Without it, the map decides.
    this.#review(query, decision).catch(() => undefined);
  }

  async #review(query: RouteQuery, decision: Decision): Promise<void> {
    const mayProbe = this.#probes && (decision.alternatives.length > 0 || query.limit === "1");
    if (mayProbe && steadyNow() - this.#rulesAt >= RULES_MS) this.#report([]);
    const rules = mayProbe ? await this.#rules : null;
    const byMap = rules?.probes ? await this.#rankByMap({ ...query, limit: String(RANKED), explain: "0" }) : null;
    await this.#meter.review(serviceOf(query), [rankingOf(decision), rankingOf(byMap)], proberOf(rules));
    const paths = this.#isLocated && this.#meter.takeReport();
    if (paths) this.#report(paths.map(({ to, rttMs, ageMs }) => ({ to, rtt_ms: rttMs, age_ms: ageMs })));
  }

  /** The answer renews the rules. If there is none, the earlier rules stay. */
  #report(paths: readonly { to: ClusterId; rtt_ms: DurationMs; age_ms: DurationMs }[]): void {
    const { latitude = 0, longitude = 0 } = this.#meter.at ?? {};
    // The key lets `Edges` repeat the call at another edge. A repeated vote replaces the first.
    const headers = { "content-type": "application/json", "idempotency-key": randomUuid() };
    const body = JSON.stringify({ coordinates: { latitude, longitude }, paths });
    const before = this.#rules;
    this.#rulesAt = steadyNow();
    this.#rules = this.#edges
      .send("/api/latency/paths", { method: "POST", headers, body })
      .then(async (response) => {
        const text = await response.text();
        return response.ok ? (JSON.parse(text) as ProbeRules) : before;
      })
      .catch(() => before);
  }
}

function placeOf({ from = "", lat = "", lon = "" }: RouteQuery): string {
  return `${from}/${lat}/${lon}`;
}

function serviceOf({ namespace = DEFAULT_NAMESPACE, service }: RouteQuery): string {
  return `${namespace}/${service}`;
}

function rankingOf(decision: Decision | null): Ranked[] {
  return decision ? [decision.chosen, ...decision.alternatives] : [];
}

/** Follows the address rules of the agent's proxy. A handshake with a forward proxy would say nothing about a cluster. */
function proberOf(rules: ProbeRules | null): Prober {
  return {
    mayProbe: (url) =>
      rules?.probes === true &&
      isHttp(url) &&
      (rules.private_endpoints !== false || endpointOf(url).isPublic) &&
      proxyFor(url) === null,
    handshake,
  };
}

async function handshake(url: string): Promise<Handshake | null> {
  const { host, port } = addressOf(url);
  let startedAt = performance.now();
  // Node polls its sockets between two runs of a timer, so the connection did not exist at the run before the last.
  let pendingAt = startedAt;
  let tickedAt = startedAt;
  const ticks = setInterval(() => {
    [pendingAt, tickedAt] = [tickedAt, performance.now()];
  }, 1);
  (ticks as unknown as { unref(): void }).unref();
  const socket = builtin("node:net").connect({ host, port }).unref();
  const connected = new Promise<Handshake | null>((resolve) => {
    // Neither the look-up of the name nor an attempt at another address belongs to the handshake.
    socket.on("connectionAttempt", () => {
      startedAt = performance.now();
    });
    socket.once("error", () => resolve(null));
    socket.once("connect", () => {
      const now = performance.now();
      resolve({ tookMs: now - startedAt, lagMs: now - Math.max(startedAt, pendingAt) });
    });
  });
  try {
    return await Promise.race([connected, sleep(PROBE_TIMEOUT_MS).then(() => null)]);
  } finally {
    clearInterval(ticks);
    socket.destroy();
  }
}

/** Does not keep the process alive. */
function sleep(ms: DurationMs): Promise<void> {
  return new Promise((resolve) => (setTimeout(resolve, ms) as unknown as { unref(): void }).unref());
}
