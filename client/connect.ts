/** The client API: route to a service, call it through the proxy, and watch for changes. */

import type { ClientResponse } from "hono/client";
import { randomUuid } from "../lib/http/random-ids.ts";
import { joinTags } from "../lib/http/tag-list.ts";
import { Edges, type EdgesOptions, type SendOptions } from "./edges.ts";
import { ProblemError, problemOf } from "./errors.ts";
import { type IncidentMethods, incidentMethods } from "./incidents.ts";
import { type FollowOptions, follow, type LiveView } from "./live-view.ts";
import { type RouteQuery, routeLocally, withLearning, withMeasured } from "./local-routing.ts";
import type { LocalRoutingOptions } from "./local-routing-options.ts";
import { type LockMethods, lockMethods } from "./locks.ts";
import { type ExactNumber, readJson } from "./numbers.ts";
import { type RegisteredCluster, type RegisterOptions, type Registration, register } from "./registration.ts";
import { type SiteMethods, siteMethods } from "./sites.ts";
import { type KeyMethods, keyMethods } from "./state.ts";
import { APPLY_WITHIN_MS, SERVICE_WITHIN_MS } from "./timeouts.ts";
import type { Transport } from "./transport.ts";
import { type BodyOf, type Decision, type EdgeApi, PATHS_ONLY, typed } from "./typed.ts";
import { type WatchOptions, watch } from "./watch.ts";
import type { Change } from "./watch-cursor.ts";
import { type WhatIfMethods, whatIfMethods } from "./what-if.ts";

/** Query parameters of `GET /api/route`. */
export interface RouteQuestion {
  readonly service: string;
  /** A city, IATA code, cloud region or hub id. Without `from` or `lat` and `lon`, the edge geolocates the client. */
  readonly from?: string;
  readonly lat?: number;
  readonly lon?: number;
  readonly version?: string;
  readonly tags?: readonly string[];
  readonly namespace?: string;
  readonly jurisdiction?: string;
  readonly exclude?: readonly string[];
  /** Requests with the same key go to the same cluster for as long as it is eligible. */
  readonly sticky?: string;
  readonly strategy?: "best" | "nearest" | "least_loaded" | "weighted";
  readonly limit?: number;
  readonly max_age_ms?: number;
  readonly explain?: boolean;
}

export interface ConnectOptions extends EdgesOptions {
  /**
   * Converts JSON numbers that a JavaScript number cannot represent exactly, such as 1234567890123456789. By default
   * they are rounded, as in `JSON.parse`.
   * @example (digits) => (/^-?\d+$/.test(digits) ? BigInt(digits) : digits)
   */
  readonly exactNumber?: ExactNumber;
  /**
   * With `auto`, the default, keys, leases, proposals and watches share one WebSocket where that is possible. `session`
   * adds routes. `http` never opens a WebSocket.
   */
  readonly transport?: Transport;
  /** Makes `route` decide in this process, from a copy of the catalog. It needs a token with the role `viewer`. */
  readonly localRouting?: boolean | LocalRoutingOptions;
  /** In Node, the client times TCP handshakes with the clusters that the program calls after `route`. False stops that. */
  readonly probes?: boolean;
}

export interface Client extends SiteMethods, IncidentMethods, WhatIfMethods, LockMethods {
  readonly state: KeyMethods & {
    /** Returns a copy of the strong keys under `prefix`, which stays up to date until it is closed. */
    follow<T = unknown>(prefix: string, options?: FollowOptions): Promise<LiveView<T>>;
  };
  /** Registers a cluster, and sends its heartbeats until `close()` removes it. `ttl_ms` is 15 s by default. */
  register(registration: Registration, options?: RegisterOptions): Promise<RegisteredCluster>;
  /** Returns the best cluster for a service. Throws `ProblemError` with `no_eligible_cluster` if there is none. */
  route(question: RouteQuestion): Promise<Decision>;
  /** Calls the service through the edge's proxy, which picks the best cluster and fails over. */
  fetch(service: string, path: string, init?: RequestInit): Promise<Response>;
  /** Yields each change once, in order. An interrupted stream resumes where it stopped. */
  watch(options: WatchOptions): AsyncGenerator<Change, void>;
  /**
   * Makes any API call with types: `call((edge) => edge.api.clusters.$get({ query: {} }))`. Throws `ProblemError` for
   * an error response.
   */
  call<R extends ClientResponse<unknown, number, string>>(made: (edge: EdgeApi) => Promise<R>): Promise<BodyOf<R>>;
}

/** @example const mpreg = connect({ edges: ["https://us-east.example.com", "https://eu-west.example.com"] }); */
export function connect(options: ConnectOptions): Client {
  const { exactNumber } = options;
  const edges = new Edges(options, options.transport ?? "auto");
  const caller = (sending: SendOptions, through = edges): Client["call"] => {
    const api = typed((input, init) => through.send(String(input).slice(PATHS_ONLY.length), withKey(init), sending));
    return async (made) => {
      const response = await made(api);
      if (!response.ok) throw new ProblemError(await problemOf(response as unknown as Response));
      return (response.status === 204 ? null : readJson(await response.text(), exactNumber)) as never;
    };
  };
  const call = caller({});
  const local = options.localRouting ? routeLocally(options, options.localRouting) : null;
  const route = withLearning(options, local ?? ((query, own) => askRoute(call, withMeasured(query, own))));
  const within = (ttlMs: number): Client["call"] => caller({ ttlMs });
  const client: Client = {
    call,
    state: { ...keyMethods(call), follow: (prefix, more) => follow(client.watch, prefix, more) },
    // Heartbeats choose their edge themselves, because one without a quorum still needs them.
    register: (registration, more) => {
      const own = new Edges(options);
      return register(call, (sending) => caller(sending, own), registration, more);
    },
    ...lockMethods({ within, watch: (watched) => client.watch(watched) }),
    ...incidentMethods(call),
    ...siteMethods(call, caller({ withinMs: APPLY_WITHIN_MS })),
    ...whatIfMethods(caller({ withinMs: APPLY_WITHIN_MS })),
    route: (question) => route(toQuery(question)),
    fetch: (service, path, init) => {
      const to = `/proxy/${encodeURIComponent(service)}${path.startsWith("/") ? path : `/${path}`}`;
      return edges.send(to, init, { isStream: true, anyAnswer: true, withinMs: SERVICE_WITHIN_MS });
    },
    watch: (watched) => watch(edges, watched, exactNumber),
  };
  return client;
}

function askRoute(call: Client["call"], query: RouteQuery): Promise<Decision> {
  return call((edge) => edge.api.route.$get({ query: query as RouteQuery & { service: string } })) as Promise<Decision>;
}

/** Adds an Idempotency-Key to a POST, so that it can be retried safely. */
function withKey(init: RequestInit = {}): RequestInit {
  if (init.method?.toUpperCase() !== "POST") return init;
  const headers = new Headers(init.headers);
  if (!headers.has("idempotency-key")) headers.set("idempotency-key", randomUuid());
  return { ...init, headers };
}

function toQuery<T extends object>(given: T): Record<string, string> & { service: string } {
  const said = Object.entries(given).flatMap(([name, value]) => {
    if (value === undefined || value === null) return [];
    if (name === "tags" && Array.isArray(value)) return [[name, joinTags(value.map(String))]];
    return [[name, typeof value === "boolean" ? String(Number(value)) : String(value)]];
  });
  return Object.fromEntries(said);
}
