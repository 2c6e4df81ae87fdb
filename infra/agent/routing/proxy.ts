/** Reads a request to the agent's `/proxy`, and hands it to `lib/visit`. It goes directly to the best cluster. */

import { isUtf8 } from "node:buffer";
import type { Socket } from "node:net";
import { unescape as decode } from "node:querystring";
import { needsConnect, proxyFor } from "../../../client/forward-proxy.ts";
import type { LocalRouter } from "../../../client/local/router.ts";
import type { PathLearner } from "../../../client/paths/learner.ts";
import { connectThrough, connectToProxy, proxyHeaders } from "../../../client/proxy-socket.ts";
import type { RouteQuery } from "../../../client/route.ts";
import { steadyNow } from "../../../client/steady-clock.ts";
import { DEFAULT_NAMESPACE } from "../../../hub-core/base/types.ts";
import { REQUEST_ID_HEADER, requestIdOf } from "../../../lib/http/request-id.ts";
import { IsolateClock } from "../../../lib/isolate-clock.ts";
import { CONSTRAINT_HEADERS, readCall } from "../../../lib/proxy/constraints.ts";
import { endpointOf } from "../../../lib/proxy/endpoint.ts";
import type { ProxyLimits } from "../../../lib/proxy/failover.ts";
import type { Leases } from "../../../lib/proxy/pipeline.ts";
import type { RequestedPath } from "../../../lib/proxy/requested-path.ts";
import { callerStats } from "../../../lib/proxy/service-stats.ts";
import { Trail } from "../../../lib/proxy/trail.ts";
import { hasOwnToken, upstreamUrl } from "../../../lib/proxy/upstream-request.ts";
import { LeaseKeeper, type LeaseSource } from "../../../lib/single-active/lease-keeper.ts";
import { attemptsOf, type ProblemAnswer } from "../../../lib/visit/problems.ts";
import { type Door, ProxiedVisit } from "../../../lib/visit/proxied-visit.ts";
import { visitOfCaller } from "../../../lib/visit/proxy-call.ts";
import { PROXY_RULES } from "../../../lib/visit/rules.ts";
import { defaultService, type VisitedService } from "../../../lib/visit/visit.ts";
import { escapedBytes, type HeaderList } from "../../base/http/header-list.ts";
import type { Incoming } from "../../base/http/incoming.ts";
import type { Sender } from "../../base/http/messages.ts";
import { cachedOrigin, Origin, originOf } from "../../base/http/origin.ts";
import { type ClusterAnswer, NodeTransport, type Route } from "../../base/http/transport.ts";
import { uploadOf } from "../../base/http/upload.ts";
import { errorOf, noCatalog, problemFor, sendJson } from "./answers.ts";
import { AgentSource } from "./source.ts";

/** Adds the agent's position and namespace to a query that has none. */
type WithDefaults = (query: RouteQuery) => RouteQuery;
type Settings = NonNullable<Awaited<ReturnType<LocalRouter["proxyFor"]>>>;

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
    const call = readCall(url, service, { get: (name) => textOf(given, name), names: given.names });
    if ("code" in call) throw errorOf(call);
    const { path, position } = call;
    const located = position && { lat: String(position.latitude), lon: String(position.longitude) };
    const asked = this.#withDefaults({ ...queryOf(service, given), ...located });
    const { namespace = DEFAULT_NAMESPACE } = asked;
    const query: RouteQuery = {
      ...asked,
      limit: String(callerStats.breadth(namespace, service, CANDIDATES, steadyNow())),
    };
    const settings = await this.#router.proxyFor(namespace, service);
    if (!settings) throw noCatalog(this.#router.failure);
    const id = requestIdOf(given);
    const request = { id, method, headers: given, url, path, hasOwnToken: hasOwnToken(given, settings.tokens) };
    const visit = visitOfCaller(request, incoming.address);
    const source = new AgentSource(this.#router, this.#learner, {
      call,
      query,
      trail: new Trail(visit, namespace, service),
      mayBePrivate: settings.private_endpoints !== false,
      leases: () => this.#leasesOf(namespace, service, query),
    });
    const context = { visit, service: serviceOf(namespace, service, settings, path), rules: PROXY_RULES, source };
    try {
      await new ProxiedVisit(context, doorOf(incoming, path, id)).carry();
    } catch (error) {
      if (source.trail.attempts.length === 0 || incoming.isAnswered) throw error;
      const problem = problemFor(error);
      sendJson(incoming, problem.status, problem, attemptsOf(source.trail));
    }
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
    const keeper = this.#keepers.get(key) ?? new LeaseKeeper(new IsolateClock(steadyNow));
    this.#keepers.set(key, keeper);
    return { keeper, source };
  }
}

function serviceOf(namespace: string, name: string, settings: Settings, path: RequestedPath): VisitedService {
  const limits: ProxyLimits = {
    timeoutMs: settings.timeout_ms,
    maxRequestBytes: settings.max_request_bytes,
    hedgeAfter: settings.hedge_after_p95 ? "p95" : settings.hedge_after_ms,
    maxAttempts: settings.max_attempts,
    retryPart: settings.retry_budget,
  };
  return {
    ...defaultService(namespace, name, limits),
    prefix: path.prefix,
    retriesWithCredentials: settings.retry_with_credentials === true,
    isSandboxed: settings.sandbox_pages,
  };
}

function doorOf(incoming: Incoming, path: RequestedPath, requestId: string): Door<ClusterAnswer, ProblemAnswer, void> {
  return {
    request: uploadOf(incoming),
    isUpgrade: incoming.upgrade !== null,
    gone: incoming,
    now: steadyNow,
    transport(rewrite) {
      const headers = incoming.headers.clone();
      rewrite(headers);
      return new NodeTransport(incoming, headers, (target) => routeTo(target.url, path));
    },
    locationOf: (answer, target) => absolute(answer.headers.get("location"), upstreamUrl(target.url, path)),
    respond(answer, edit) {
      answer.deliver(incoming, (headers) => {
        edit?.(headers);
        headers.set(REQUEST_ID_HEADER, requestId);
      });
    },
    respondWithError({ status, problem, headers }) {
      if (problem) sendJson(incoming, status, errorOf(problem).problem, headers);
    },
  };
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
