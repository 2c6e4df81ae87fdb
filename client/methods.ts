/** The methods that every client has. Each of them can do its work within one request of a Worker. */

import { randomUuid } from "../lib/http/random-ids.ts";
import { inTime } from "../lib/waits.ts";
import { ProblemError, problemIn } from "./errors.ts";
import type { Failover, SendOptions } from "./failover.ts";
import { type FlagMethods, flagReader } from "./flags.ts";
import { type IncidentMethods, incidentMethods } from "./incidents.ts";
import { type LockMethods, lockMethods } from "./locks.ts";
import { type ExactNumber, readJson, writeJson } from "./numbers.ts";
import { type Answer, answerOf, cachedRead, trackWrite } from "./read-cache.ts";
import { askRoute, dataCentreHint, type RouteQuestion, toQuery } from "./route.ts";
import { type ServiceMethods, serviceFetch } from "./service-call.ts";
import { type SiteMethods, siteMethods } from "./sites.ts";
import { type CachedGet, type KeyMethods, keyMethods } from "./state.ts";
import { APPLY_WITHIN_MS } from "./timeouts.ts";
import { type Call, type Decision, PATHS_ONLY, typed } from "./typed.ts";
import { type WatchOptions, watch } from "./watch.ts";
import type { Change } from "./watch-cursor.ts";
import { type WhatIfMethods, whatIfMethods } from "./what-if.ts";

export interface ValueOptions {
  /**
   * Converts JSON numbers that a JavaScript number cannot represent exactly, such as 1234567890123456789. By default
   * an integer beyond 2^53 becomes a `bigint`, and a fraction becomes the nearest number. `Number` rounds both.
   * @example (digits) => (/^-?\d+$/.test(digits) ? BigInt(digits) : digits)
   */
  readonly exactNumber?: ExactNumber;
}

export interface Methods extends ServiceMethods, SiteMethods, IncidentMethods, WhatIfMethods, LockMethods {
  readonly state: KeyMethods & FlagMethods;
  /**
   * Returns the best cluster for a service. Throws `ProblemError` with `no_eligible_cluster` if there is none. In a
   * Worker, pass the visitor's request to route from the visitor's position.
   */
  route(question: RouteQuestion, visitor?: Request): Promise<Decision>;
  /** Yields each change once, in order. An interrupted stream resumes where it stopped. */
  watch(options: WatchOptions): AsyncGenerator<Change, void>;
  /**
   * Makes any API call with types: `call((edge) => edge.api.clusters.$get({ query: {} }))`. Throws `ProblemError` for
   * an error response.
   */
  call: Call;
}

export function methodsOf(edges: Failover, values: ValueOptions): Methods {
  const caller = callerOf(edges, values);
  const call = caller({});
  const watchEdges: Methods["watch"] = (watched) => watch(edges, watched, values.exactNumber);
  const { flag, carry } = flagReader(edges, values.exactNumber);
  return {
    call,
    state: { ...keyMethods(call, cachedGetOf(edges, values)), flag },
    ...lockMethods({ edges, within: (ttlMs) => caller({ ttlMs }), watch: watchEdges }),
    ...incidentMethods(call),
    ...siteMethods(call, caller({ withinMs: APPLY_WITHIN_MS })),
    ...whatIfMethods(caller({ withinMs: APPLY_WITHIN_MS })),
    route: (question, visitor) =>
      askRoute(call, toQuery(question, visitor), edges.isBound ? dataCentreHint(visitor) : {}),
    fetch: serviceFetch(edges, carry),
    watch: watchEdges,
  };
}

export function callerOf(edges: Failover, values: ValueOptions): (sending: SendOptions) => Call {
  return (sending) => {
    const api = typed((input, init: RequestInit = {}) => {
      const path = String(input).slice(PATHS_ONLY.length);
      const sent = edges.send(path, withKey(init), sending);
      return init.method === "GET" ? sent : trackWrite(path, init, sent);
    });
    return async (made) => bodyOf(await answerOf(await made(withExactBodies(api))), values) as never;
  };
}

/** Hono's client prints the option `json` with `JSON.stringify`, which refuses a `bigint` that a read has returned. */
function withExactBodies<T extends object>(route: T): T {
  return new Proxy(route, {
    get(_, name) {
      const inner: unknown = Reflect.get(route, name);
      return typeof inner === "function" ? withExactBodies(inner) : inner;
    },
    apply(_, self, [input, options]: [{ json?: unknown }?, { init?: RequestInit }?]) {
      const send = route as (...given: unknown[]) => unknown;
      if (input?.json === undefined) return Reflect.apply(send, self, [input, options]);
      return send({ ...input, json: null }, { ...options, init: { body: writeJson(input.json), ...options?.init } });
    },
  });
}

function cachedGetOf(edges: Failover, values: ValueOptions): CachedGet {
  return async (path, maxAgeMs, signal) => {
    // The read has no signal, because other callers may wait for it.
    const send = async (): Promise<Answer> => {
      const answer = await answerOf(await edges.send(path));
      if (answer.status === 200 || problemIn(answer).code === "key_unknown") return answer;
      throw new ProblemError(problemIn(answer));
    };
    const read = cachedRead(await edges.caller(signal), path, maxAgeMs, send);
    const answer = await (signal ? inTime(read, signal) : read);
    return answer.status === 200 ? bodyOf(answer, values) : undefined;
  };
}

function bodyOf(answer: Answer, { exactNumber }: ValueOptions): unknown {
  if (answer.status < 200 || answer.status >= 300) throw new ProblemError(problemIn(answer));
  return answer.status === 204 ? null : readJson(answer.text, exactNumber);
}

/** Adds an Idempotency-Key to a POST, so that it can be retried safely. */
function withKey(init: RequestInit): RequestInit {
  if (init.method?.toUpperCase() !== "POST") return init;
  const headers = new Headers(init.headers);
  if (!headers.has("idempotency-key")) headers.set("idempotency-key", randomUuid());
  return { ...init, headers };
}
