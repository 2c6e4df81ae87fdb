/** Reads a request to `/proxy`, and hands it to `lib/visit`. */

import { hash32 } from "../../../../hub-core/base/random.ts";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import type { RouteQuestion } from "../../../../hub-core/catalog/routing/index.ts";
import { type ProxyCall, readCall } from "../../../../lib/proxy/constraints.ts";
import { isSafe } from "../../../../lib/proxy/decisions.ts";
import { locationOf } from "../../../../lib/proxy/header-bytes.ts";
import { withCheckedLength } from "../../../../lib/proxy/payload.ts";
import type { RequestedPath } from "../../../../lib/proxy/requested-path.ts";
import { Trail } from "../../../../lib/proxy/trail.ts";
import { hasOwnToken, isWebSocket, peerOf, upstreamUrl } from "../../../../lib/proxy/upstream-request.ts";
import type { FileSearcher } from "../../../../lib/visit/file-search.ts";
import { acceptsHtml, Page, plainPage } from "../../../../lib/visit/pages.ts";
import { attemptsOf, marked, type ProblemAnswer } from "../../../../lib/visit/problems.ts";
import { type Door, ProxiedVisit } from "../../../../lib/visit/proxied-visit.ts";
import { type StatedVisitor, visitOfCaller, visitOfStated } from "../../../../lib/visit/proxy-call.ts";
import { FETCH_RULES, PROXY_RULES, type VisitRules } from "../../../../lib/visit/rules.ts";
import {
  type DeclaredService,
  defaultService,
  type ServiceAccess,
  type Visit,
  type VisitedService,
} from "../../../../lib/visit/visit.ts";
import { FetchTransport } from "../../../base/proxy/transport.ts";
import { opens } from "../../filters/auth/index.ts";
import type { Call, EdgeBindings } from "../../filters/edge-env.ts";
import { networkOf } from "../../filters/http/client-rate.ts";
import {
  defect,
  type HeaderReader,
  type HttpProblem,
  isTrustedProxy,
  type RequestHead,
} from "../../filters/http/index.ts";
import { isForwarded } from "../../hub-client/index.ts";
import { questionOf } from "../routing/route/index.ts";
import { CANDIDATES, reachFor } from "./destinations.ts";
import { getsSecrets, identifyForSecrets } from "./secrets.ts";
import { affinityOf } from "./sessions.ts";
import { EdgeSource } from "./source.ts";
import { isGateway, statesAddress, visitorOf } from "./visitor.ts";

export const PROXY_ROUTE = "/proxy/:service/*";
export const PROXY_PERMISSION = opens("/proxy");

/** A request to `/proxy`. The Hono route and the direct path each build one. */
export interface Proxied {
  readonly request: Request;
  readonly head: RequestHead;
  readonly service: string;
  readonly ctx: object;
  sendProblem(problem: HttpProblem, headers?: Record<string, string>): Response;
}

/** How a request has reached the service. */
interface Arrival {
  readonly rules: VisitRules<ProblemAnswer | Page>;
  readonly visit: Visit;
  /** The path below which the visitor sees the service. */
  readonly prefix: string;
  /** The visitor's network, which selects the side of a traffic split. */
  readonly clientAddress: EdgeBindings["clientAddress"];
}

export async function carry(c: Call, proxied: Proxied): Promise<Response> {
  const { env } = c;
  const { request, head, service: name, sendProblem } = proxied;
  const url = new URL(head.url);
  const call = readCall(url, name, head.headers);
  if ("code" in call) return sendProblem(call);
  const stated = visitorOf(head.headers, env);
  if (stated && "code" in stated) return sendProblem(stated);
  const { rules, visit, prefix, clientAddress } = arrivalOf(env, proxied, url, call.path, stated);
  const isSteady = rules.spreadsByAddress && visit.address !== null && statesAddress(head.headers, env);
  const question = questionFor(env, call, clientAddress, isSteady);
  const namespace = question.namespace ?? DEFAULT_NAMESPACE;
  // The first requests of an isolate arrive before the rules of services.
  if (env.feature?.rules === null) await env.mirrored(name);
  const declaration = env.feature?.rules?.declared(namespace, name);
  const refusal = declaration && (await identifyForSecrets(c, head.headers, declaration));
  if (refusal) return sendProblem(refusal);
  const isPublic = declaration?.public === true;
  const declared = serviceOf(env, head.headers, { namespace, name, prefix }, declaration, stated !== null);
  const traced = { id: visit.id, host: "", method: visit.method, path: url.pathname, arrivedAt: Date.now() };
  const trail = new Trail(traced, namespace, name);
  env.paths.location.observe({ headers: head.headers, binding: env.binding }, request.cf);
  const source = new EdgeSource(c, {
    call,
    question,
    trail,
    isPublic,
    isVisit: stated !== null,
    visit,
    rules,
    cf: request.cf,
  });
  const service = stated
    ? {
        ...declared,
        affinity: call.query.sticky ? null : affinityOf(env, trail),
        // Only from within its network does Cloudflare accept `cf-connecting-ip` for a public copy (error 1000).
        isPrivate: env.clusters === null || (await hasNoPublicCopy(env, source)),
      }
    : declared;
  const door = doorOf(env, proxied, call.path, rules, isPublic ? namespace : null);
  const searchFile: FileSearcher | undefined = stated
    ? async (...asked) =>
        (await import("./release.ts")).searcherAtEdge(env, trail, call.query, reachFor(env, isPublic))(...asked)
    : undefined;
  const carried = new ProxiedVisit({ visit, service, rules, source, searchFile }, door);
  try {
    return await carried.carry();
  } catch (error) {
    const problem = defect(env.telemetry, url.pathname, error);
    if (!stated || !acceptsHtml(visit)) return sendProblem(problem, attemptsOf(trail));
    return marked(plainPage(500, visit.id), problem, trail).toResponse();
  }
}

/** Picks the column of the rules. No later code asks whether the caller has stated a visitor. */
function arrivalOf(
  env: EdgeBindings,
  { request, head: { method, headers } }: Proxied,
  url: URL,
  path: RequestedPath,
  stated: StatedVisitor | null,
): Arrival {
  const { caller, deployment, addressed } = env;
  const isVerified = !isGateway(headers, env) && caller.expiresAt !== undefined;
  const isOurs = isVerified || hasOwnToken(headers, deployment.federation.settings.security);
  const asked = { id: caller.requestId, method, headers, url, path, hasOwnToken: isOurs };
  if (stated) {
    const clientAddress = stated.address ? networkOf(stated.address) : env.clientAddress;
    return { rules: FETCH_RULES, visit: visitOfStated(asked, stated, !env.binding), prefix: "", clientAddress };
  }
  const mount = addressed === null ? "" : `/hubs/${encodeURIComponent(addressed)}`;
  const peer = peerOf(request.cf);
  // Another edge passes on the headers of any caller, even if it runs on this machine.
  const isTrusted = peer !== null && !isForwarded(env.handover) && isTrustedProxy(peer, env.trustedProxies);
  const visit = visitOfCaller(asked, peer, mount, isTrusted);
  return { rules: PROXY_RULES, visit, prefix: mount + path.prefix, clientAddress: env.clientAddress };
}

function questionFor(
  { network, binding }: EdgeBindings,
  { query, position }: ProxyCall,
  clientAddress: Arrival["clientAddress"],
  isSteady: boolean,
): RouteQuestion {
  const from = position ? ({ ...position, source: "request" } as const) : network;
  const question = questionOf({ ...query, limit: CANDIDATES }, from, { clientAddress, binding });
  // Hubs keep the question for a replay. These 16 bits cannot be traced back to an address.
  return isSteady ? { ...question, spread: String(hash32(`${clientAddress}`) >>> 16) } : question;
}

async function hasNoPublicCopy(env: EdgeBindings, { trail, health }: EdgeSource): Promise<boolean> {
  if (!env.sync.held?.mirror.covers(trail.service)) await env.mirrored(trail.service);
  // `health` keeps state for each name, so it is asked only about a service that exists.
  const [cluster] = env.sync.held?.mirror.clustersOffering(trail.service) ?? [];
  return cluster !== undefined && health?.endpoints.arePrivate === true;
}

function serviceOf(
  env: EdgeBindings,
  headers: HeaderReader,
  { namespace, name, prefix }: Pick<VisitedService, "namespace" | "name" | "prefix">,
  declaration: (DeclaredService & ServiceAccess) | undefined,
  isVisit: boolean,
): VisitedService {
  const { proxy } = env.deployment.federation.settings;
  const limits = env.feature?.rules?.proxySettings(namespace, name, proxy);
  return {
    ...defaultService(namespace, name, proxy),
    ...(limits && { limits, retriesWithCredentials: limits.retriesWithCredentials }),
    ...(declaration && getsSecrets(env, headers, declaration) && { secrets: declaration.request_headers }),
    mayEject: !isVisit || declaration?.passive_health !== false,
    prefix,
    isSandboxed: proxy.sandboxPages,
  };
}

/** The request may use the tunnels of the namespace `tunnelsOf`. */
function doorOf(
  env: EdgeBindings,
  { request, head: { method, headers: given }, ctx, sendProblem }: Proxied,
  path: RequestedPath,
  rules: VisitRules,
  tunnelsOf: string | null,
): Door<Response, ProblemAnswer | Page, Response> {
  const isUpgrade = isWebSocket(given);
  return {
    request: isGateway(given, env) ? withCheckedLength(request) : request,
    isUpgrade,
    gone: request.signal,
    transport(rewrite) {
      const headers = new Headers(request.headers);
      rewrite(headers);
      if (isUpgrade) headers.set("upgrade", "websocket");
      return new FetchTransport({
        request,
        method,
        path,
        headers,
        clusters: env.clusters,
        tunnels: tunnelsOf !== null && env.tunnels ? { env: env.tunnels, namespace: tunnelsOf } : null,
        networks: env.privateNetworks,
        log: env.telemetry.log,
        // A Worker that is tested on workerd should see writes fail over as they do on Cloudflare.
        provesAlways: (env.binding !== undefined || rules.provesEveryWrite) && !isSafe(method),
      });
    },
    // A response that the transport follows has lost its URL.
    locationOf: ({ headers, url }, target) => locationOf({ headers, url: url || upstreamUrl(target.url, path) }, ctx),
    respond(answer, edit) {
      const ours = new Response(answer.body, answer);
      edit?.(ours.headers);
      return ours;
    },
    respondWithError(error) {
      if (error instanceof Page) return error.toResponse();
      const { status, problem, headers } = error;
      return problem ? sendProblem(problem, headers) : new Response(null, { status, headers });
    },
  };
}
