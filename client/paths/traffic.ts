/**
 * Notices the requests that a program sends to the clusters which `route` has chosen. Node publishes the requests of
 * `fetch` and of `node:http` on diagnostics channels, so the program needs no change. Only their origin, their time and
 * some response headers are read.
 */
import { BoundedMap } from "../../hub-core/base/bounded-map.ts";
import { isHttp } from "../../hub-core/base/network/endpoint-address.ts";
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import type { ResponseHeaders } from "../../lib/paths/relays.ts";
import { endpointOf } from "../../lib/proxy/endpoint.ts";
import { builtin } from "../node-builtins.ts";
import type { RouteQuery } from "../route.ts";
import type { Decision } from "../typed.ts";
import type { PathLearner } from "./learner.ts";

const MAX_ORIGINS = 1_024;
/** An older decision may name clusters that no longer exist. */
const DECISION_MS: DurationMs = 60_000;

interface Expected {
  readonly learner: PathLearner;
  readonly query: RouteQuery;
  readonly decision: Decision;
  readonly at: Millis;
}

interface OfFetch {
  readonly request: { readonly origin?: string | URL };
  /** Names and values alternate. HTTP/2 gives an object instead. */
  readonly response: { readonly headers: readonly object[] | Readonly<Record<string, unknown>> };
}

interface OfHttp {
  readonly request: { readonly protocol: string; getHeader(name: string): unknown };
  readonly response: { readonly headers: Readonly<Record<string, unknown>> };
}

/** The latest decision for each origin. One subscription serves all clients, so that a discarded one leaves none behind. */
const expected = new BoundedMap<string, Expected>(MAX_ORIGINS);
const sent = new WeakMap<object, Expected & { readonly sentAt: Millis }>();
let isSubscribed = false;

export function expectTraffic(learner: PathLearner, query: RouteQuery, decision: Decision): void {
  const url = decision.chosen?.url;
  if (!isHttp(url)) return;
  if (!isSubscribed) subscribe();
  expected.set(endpointOf(url).origin, { learner, query, decision, at: performance.now() });
}

function subscribe(): void {
  isSubscribed = true;
  const channels = builtin("node:diagnostics_channel");
  channels.subscribe("undici:request:create", ({ request }: OfFetch) => began(request, String(request.origin)));
  channels.subscribe("undici:request:headers", ({ request, response }: OfFetch) => ended(request, response.headers));
  channels.subscribe("http.client.request.start", ({ request }: OfHttp) =>
    began(request, `${request.protocol}//${request.getHeader("host")}`),
  );
  channels.subscribe("http.client.response.finish", ({ request, response }: OfHttp) =>
    ended(request, response.headers),
  );
}

function began(request: object, origin: string): void {
  const known = expected.get(origin);
  const sentAt = performance.now();
  if (known && sentAt - known.at < DECISION_MS) sent.set(request, { ...known, sentAt });
}

function ended(request: object, headers: OfFetch["response"]["headers"]): void {
  const known = sent.get(request);
  if (!known) return;
  const { learner, query, decision, sentAt } = known;
  const tookMs = performance.now() - sentAt;
  try {
    learner.answered(query, decision, { clusterId: decision.chosen.cluster_id, tookMs, headers: readerOf(headers) });
  } catch {
    // Node would end the process for an error in a subscriber, for example if the program has changed the decision.
  }
}

function readerOf(headers: OfFetch["response"]["headers"]): ResponseHeaders {
  if (!Array.isArray(headers)) return { get: (name) => (headers as OfHttp["response"]["headers"])[name]?.toString() };
  return {
    get(name) {
      const at = headers.findIndex((text, i) => i % 2 === 0 && String(text).toLowerCase() === name);
      return at < 0 ? null : String(headers[at + 1]);
    },
  };
}
