/** The agent's part in each phase of a proxied request, which goes directly to the best cluster. */

import { isUtf8 } from "node:buffer";
import type { Socket } from "node:net";
import { unescape as decode } from "node:querystring";
import { needsConnect, proxyFor } from "../../../client/forward-proxy.ts";
import type { LocalRouter } from "../../../client/local/router.ts";
import type { PathLearner } from "../../../client/paths/learner.ts";
import { connectThrough, connectToProxy, proxyHeaders } from "../../../client/proxy-socket.ts";
import type { RouteQuery } from "../../../client/route.ts";
import { steadyNow } from "../../../client/steady-clock.ts";
import type { Decision } from "../../../client/typed.ts";
import { isHttp } from "../../../hub-core/base/network/endpoint-address.ts";
import { DEFAULT_NAMESPACE } from "../../../hub-core/base/types.ts";
import { REQUEST_ID_HEADER, requestIdOf } from "../../../lib/http/request-id.ts";
import { clustersIn, type Target, withSiblings } from "../../../lib/proxy/candidates.ts";
import { CONSTRAINT_HEADERS, readCall, spillableOf } from "../../../lib/proxy/constraints.ts";
import { endpointOf } from "../../../lib/proxy/endpoint.ts";
import { forward, type Leases } from "../../../lib/proxy/pipeline.ts";
import { problemOf } from "../../../lib/proxy/problems.ts";
import type { RequestedPath } from "../../../lib/proxy/requested-path.ts";
import { breadthFor, statsOf } from "../../../lib/proxy/service-stats.ts";
import { ATTEMPTS_HEADER, provenanceOf, rewriteAnswer } from "../../../lib/proxy/upstream-answer.ts";
import { hasCredentials, rewriteRequest, upstreamUrl } from "../../../lib/proxy/upstream-request.ts";
import { LeaseKeeper, type LeaseSource } from "../../../lib/single-active/lease-keeper.ts";
import { escapedBytes, type HeaderList } from "../../base/http/header-list.ts";
import type { Incoming } from "../../base/http/incoming.ts";
import type { Sender } from "../../base/http/messages.ts";
import { cachedOrigin, Origin, originOf } from "../../base/http/origin.ts";
import { NodeTransport, type Route } from "../../base/http/transport.ts";
import { uploadOf } from "../../base/http/upload.ts";
import { errorOf, noCatalog, problemFor, sendJson } from "./answers.ts";

/** Adds the agent's position and namespace to a query that has none. */
type WithDefaults = (query: RouteQuery) => RouteQuery;
type Settings = NonNullable<LocalRouter["proxy"]>;

/** Clusters per decision. If all of them fail, a further decision excludes them. */
const CANDIDATES = 8;

export class LocalProxy {
  readonly #router: LocalRouter;
  readonly #learner: PathLearner;
  readonly #withDefaults: WithDefaults;
  /** One for each `single_active` service, because a route contains the lease of only one. */
  readonly #keepers = new Map<string, LeaseKeeper>();

  constructor(router: LocalRouter, learner: PathLearner, withDefaults: WithDefaults) {
    this.#learner = learner;
    this.#router = router;
    this.#withDefaults = withDefaults;
  }

  /** `segment` is the service's name as it appears in the path. Throws `ProblemError` if there is no route. */
  async forward(segment: string, url: URL, incoming: Incoming): Promise<void> {
    const service = decode(segment);
    const { method, headers: given } = incoming;
    const call = readCall(url, service, { get: (name) => textOf(given, name) });
    if ("code" in call) throw errorOf(call);
    const { path, position } = call;
    const located = position && { lat: String(position.latitude), lon: String(position.longitude) };
    const asked = this.#withDefaults({ ...queryOf(service, given), ...located });
    const { namespace = DEFAULT_NAMESPACE } = asked;
    const query: RouteQuery = { ...asked, limit: String(breadthFor(namespace, service, CANDIDATES, steadyNow())) };
    const settings = await this.#router.proxyFor(namespace, service);
    if (!settings) throw noCatalog(this.#router.failure);
    const requestId = requestIdOf(given);
    const headers = given.clone();
    rewriteRequest(headers, given, incoming.address, url, { requestId, tokens: settings.tokens });
    const own = this.#learner.own(query);
    let decision: Decision;
    /** Decides again until the route has a cluster that this proxy can reach. */
    const findUsable = (route: Decision | null, passed: readonly string[], failed: readonly string[]): Target[] => {
      if (!route) return [];
      decision = route;
      const targets = targetsOf(route, settings, this.#router, query);
      return targets.length > 0 ? targets : findOthers([...passed, ...clustersIn(route)], failed);
    };
    const findOthers = (passed: readonly string[], failed: readonly string[]): Target[] => {
      const exclude = [query.exclude ?? "", ...passed].join();
      return findUsable(this.#router.routeFromCopy({ ...query, exclude }, own, failed), passed, failed);
    };
    // An error can follow an attempt whose outcome it does not know, for example after a lease has ended.
    let ended = 0;
    const attempts = (): Record<string, string> => (ended === 0 ? {} : { [ATTEMPTS_HEADER]: String(ended) });
    await forward({
      request: uploadOf(incoming),
      method,
      isSite: false,
      isUpgrade: incoming.upgrade !== null,
      isAnsweredOnce: !settings.retry_with_credentials && hasCredentials(headers),
      gone: incoming,
      now: steadyNow,
      limits: {
        timeoutMs: settings.timeout_ms,
        maxRequestBytes: settings.max_request_bytes,
        hedgeAfter: settings.hedge_after_p95 ? "p95" : settings.hedge_after_ms,
        maxAttempts: settings.max_attempts,
        retryPart: settings.retry_budget,
      },
      transport: new NodeTransport(incoming, headers, (target) => routeTo(target.url, path)),
      choose: async (active) => {
        if (!active || decision.chosen.cluster_id !== active) decision = await this.#router.route(query, own);
        if (!active && decision.active) return this.#leasesOf(namespace, service, query);
        return {
          named: findUsable(decision, [], []),
          stats: statsOf(namespace, service),
          spillable: spillableOf(call),
          others: async (tried) => findOthers(tried, tried),
          judged: ({ cluster_id: clusterId }, { ending, answer, tookMs }) => {
            ended += 1;
            // The learner would attribute the time to the stated position, and not to this machine.
            if (ending === "answered" && answer && !position)
              this.#learner.answered(query, decision, { clusterId, tookMs, headers: answer.headers });
          },
        };
      },
      answer(exchange, outcome) {
        const mapping = {
          endpoint: outcome.target.url,
          under: path.prefix,
          publicHost: headers.get("x-forwarded-host"),
          isBelow: url.pathname.length > path.prefix.length,
          location: absolute(exchange.headers.get("location"), upstreamUrl(outcome.target.url, path)),
          isSandboxed: settings.sandbox_pages,
        };
        exchange.deliver(incoming, (theirs) => {
          rewriteAnswer(theirs, provenanceOf(outcome, decision.decision_id), mapping);
          theirs.set(REQUEST_ID_HEADER, requestId);
        });
      },
      refuse(failure, outcome) {
        if (failure === "gone") return;
        const { problem } = errorOf(
          problemOf(failure, outcome, { method, decision, maxRequestBytes: settings.max_request_bytes }),
        );
        sendJson(incoming, problem.status, problem, outcome ? provenanceOf(outcome, decision.decision_id) : attempts());
      },
    }).catch((error: unknown) => {
      if (ended === 0 || incoming.isAnswered) throw error;
      const problem = problemFor(error);
      sendJson(incoming, problem.status, problem, attempts());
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

/** Reads a header as UTF-8, as an edge does. Other bytes count as Latin-1, which Node's `fetch` sends. */
function textOf(headers: HeaderList, name: string): string | null {
  const value = headers.get(name);
  if (value === null) return null;
  const bytes = Buffer.from(value, "latin1");
  return isUtf8(bytes) ? bytes.toString() : value;
}

function queryOf(service: string, headers: HeaderList): RouteQuery {
  const given = Object.entries(CONSTRAINT_HEADERS).filter(([, header]) => headers.has(header));
  return {
    service,
    ...Object.fromEntries(given.map(([name, header]) => [name, textOf(headers, header)])),
  };
}

/** An agent runs inside the private network, so it uses private addresses unless the federation forbids them. */
function targetsOf(
  { service, chosen, alternatives }: Decision,
  { private_endpoints }: Settings,
  router: LocalRouter,
  { sticky }: RouteQuery,
): Target[] {
  return withSiblings([chosen, ...alternatives], (id) => router.endpointsOf(id, service), sticky ?? null).filter(
    ({ url }) => isHttp(url) && (private_endpoints !== false || endpointOf(url).isPublic),
  );
}

function absolute(location: string | null, base: string): string | null {
  const escaped = location === null ? undefined : escapedBytes(location);
  return escaped !== undefined && URL.canParse(escaped, base) ? new URL(escaped, base).href : null;
}

/** How the agent's proxy reaches an endpoint: directly, or through the forward proxy. */
export function routeTo(address: string, path: RequestedPath): Route {
  const { origin } = endpointOf(address);
  const proxy = proxyFor(origin);
  return {
    sender: proxy ? through(proxy, new URL(origin)) : originOf({ url: origin }),
    host: origin.slice(origin.indexOf("//") + 2),
    path: upstreamUrl(address, path).slice(origin.length),
  };
}

function through(proxy: URL, target: URL): Sender {
  return {
    send(request) {
      const { headers, isHttp2 = false } = request;
      const isConnected = needsConnect(target, isHttp2 || headers.has("upgrade"));
      const connect = async (protocol: string): Promise<Socket> =>
        (await (isConnected
          ? connectThrough(proxy, target, { ALPNProtocols: [protocol] })
          : connectToProxy(proxy))) as unknown as Socket;
      const origin = cachedOrigin(
        `through ${proxy} ${target} ${isConnected}`,
        () => new Origin(target.origin, connect),
      );
      if (isConnected) return origin.send(request);
      for (const [name, value] of Object.entries(proxyHeaders(proxy))) headers.set(name, value);
      return origin.send({ ...request, path: target.origin + request.path });
    },
  };
}
