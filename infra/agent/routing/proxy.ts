/** The agent's part in each phase of a proxied request, which goes directly to the best cluster. */

import type { IncomingMessage, ServerResponse } from "node:http";
import { unescape as decode } from "node:querystring";
import type { LocalRouter } from "../../../client/local/router.ts";
import type { RouteQuery } from "../../../client/local-routing.ts";
import { steadyNow } from "../../../client/steady-clock.ts";
import type { Decision } from "../../../client/typed.ts";
import { isHttp } from "../../../hub-core/base/network/endpoint-address.ts";
import { DEFAULT_NAMESPACE } from "../../../hub-core/base/types.ts";
import { REQUEST_ID_HEADER, requestIdOf } from "../../../lib/http/request-id.ts";
import type { Target } from "../../../lib/proxy/candidates.ts";
import { CONSTRAINT_HEADERS, readCall } from "../../../lib/proxy/constraints.ts";
import { endpointOf } from "../../../lib/proxy/endpoint.ts";
import { forward, type Leases } from "../../../lib/proxy/pipeline.ts";
import { problemOf } from "../../../lib/proxy/problems.ts";
import { statsOf } from "../../../lib/proxy/service-stats.ts";
import { provenanceOf, rewriteAnswer } from "../../../lib/proxy/upstream-answer.ts";
import { upstreamHeaders, upstreamUrl } from "../../../lib/proxy/upstream-request.ts";
import { LeaseKeeper, type LeaseSource } from "../../../lib/single-active/lease-keeper.ts";
import { errorOf, noCatalog } from "./answers.ts";
import { deliver, headersOf, transportOf, uploadOf } from "./exchange.ts";

/** Adds the agent's position and namespace to a query that has none. */
type WithDefaults = (query: RouteQuery) => RouteQuery;
type Settings = NonNullable<LocalRouter["proxy"]>;

/** Clusters per decision. If all of them fail, a further decision excludes them. */
const CANDIDATES = "8";

export class LocalProxy {
  readonly #router: LocalRouter;
  readonly #withDefaults: WithDefaults;
  /** One for each `single_active` service, because a route contains the lease of only one. */
  readonly #keepers = new Map<string, LeaseKeeper>();

  constructor(router: LocalRouter, withDefaults: WithDefaults) {
    this.#router = router;
    this.#withDefaults = withDefaults;
  }

  /** `segment` is the service's name as it appears in the path. Throws `ProblemError` if no cluster answers. */
  async forward(segment: string, url: URL, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const gone = new AbortController();
    response.once("close", () => {
      if (!response.headersSent) gone.abort();
      // Discard the rest of an upload, or the connection would stall.
      request.removeAllListeners("readable").resume();
    });
    const service = decode(segment);
    const given = headersOf(request);
    const call = readCall(url, service, given);
    if ("code" in call) throw errorOf(call);
    const { path } = call;
    const query = this.#withDefaults(queryOf(service, given));
    const { namespace = DEFAULT_NAMESPACE } = query;
    const settings = await this.#router.proxyFor(namespace, service);
    if (!settings) throw noCatalog(this.#router.failure);
    const { method = "GET" } = request;
    const requestId = requestIdOf(given);
    // Pass the peer as workerd does. The brackets keep the end of an IPv6 address from being read as a port.
    const cf = { clientIp: `[${request.socket.remoteAddress ?? "unknown"}]` };
    const headers = upstreamHeaders({ headers: given, cf }, url, { requestId, tokens: settings.tokens });
    let decision: Decision;
    const others = async (tried: readonly string[]): Promise<Target[]> => {
      const further = this.#router.routeFromCopy({ ...query, exclude: [query.exclude ?? "", ...tried].join() });
      decision = further ?? decision;
      return further ? targetsOf(further, settings) : [];
    };
    await forward({
      request: uploadOf(request, method, given),
      method,
      isSite: false,
      isUpgrade: headers.has("upgrade"),
      gone: gone.signal,
      now: steadyNow,
      limits: {
        timeoutMs: settings.timeout_ms,
        maxRequestBytes: settings.max_request_bytes,
        hedgeAfter: settings.hedge_after_p95 ? "p95" : settings.hedge_after_ms,
        maxAttempts: settings.max_attempts,
        retryPart: settings.retry_budget,
      },
      transport: transportOf(path, headers, response),
      choose: async (active) => {
        if (!active || decision.chosen.cluster_id !== active) decision = await this.#router.route(query);
        if (!active && decision.active) return this.#leasesOf(namespace, service, query);
        return { named: targetsOf(decision, settings), stats: statsOf(namespace, service), others };
      },
      answer(exchange, outcome) {
        rewriteAnswer(exchange.headers, provenanceOf(outcome, decision.decision_id), {
          endpoint: outcome.target.url,
          under: path.prefix,
          publicHost: headers.get("x-forwarded-host"),
          isBelow: url.pathname.length > path.prefix.length,
          location: absolute(exchange.headers.get("location"), upstreamUrl(outcome.target.url, path)),
          isSandboxed: settings.sandbox_pages,
        });
        exchange.headers.set(REQUEST_ID_HEADER, requestId);
        deliver(exchange, response);
      },
      refuse(failure, outcome) {
        if (failure === "gone") return;
        if (outcome) response.setHeaders(new Map(Object.entries(provenanceOf(outcome, decision.decision_id))));
        throw errorOf(problemOf(failure, outcome, { method, decision, maxRequestBytes: settings.max_request_bytes }));
      },
    });
  }

  #leasesOf(namespace: string, service: string, query: RouteQuery): Leases {
    const source: LeaseSource = {
      namespace,
      service,
      ask: async () => {
        const { chosen, active } = await this.#router.route(query);
        if (!active) throw new Error(`${service} is no longer single_active`);
        const { renew_ms, ...lease } = active;
        return { leases: [{ namespace, service, cluster_id: chosen.cluster_id, ...lease }], renew_ms };
      },
      keep: () => undefined,
    };
    const key = `${namespace}/${service}`;
    const keeper = this.#keepers.get(key) ?? new LeaseKeeper(steadyNow);
    this.#keepers.set(key, keeper);
    return { keeper, source };
  }
}

function queryOf(service: string, headers: Headers): RouteQuery {
  const given = Object.entries(CONSTRAINT_HEADERS).filter(([, header]) => headers.has(header));
  return {
    service,
    limit: CANDIDATES,
    ...Object.fromEntries(given.map(([name, header]) => [name, headers.get(header)])),
  };
}

/** An agent runs inside the private network, so it uses private addresses unless the federation forbids them. */
function targetsOf({ chosen, alternatives }: Decision, { private_endpoints }: Settings): Target[] {
  return [chosen, ...alternatives].filter(
    ({ url }) => isHttp(url) && (private_endpoints !== false || endpointOf(url).isPublic),
  );
}

/** Node reads header bytes as Latin-1, and `URL` would encode them again as UTF-8. */
function absolute(location: string | null, base: string): string | null {
  const escaped = location?.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`);
  return escaped !== undefined && URL.canParse(escaped, base) ? new URL(escaped, base).href : null;
}
