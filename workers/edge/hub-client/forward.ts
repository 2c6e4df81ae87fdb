/** Forwards a request to the region that hosts its hub. */

import { parseExactly } from "../../../hub-core/base/json/exact-json.ts";
import { type Refusal, type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { DurationMs, HubId, RegionId } from "../../../hub-core/base/types.ts";
import { TOKEN_HEADER } from "../../../lib/http/bearer-token.ts";
import { REQUEST_ID_HEADER } from "../../../lib/http/request-id.ts";
import { USER_AGENT } from "../../../lib/version.ts";
import { handTraceOn, type Telemetry } from "../../base/telemetry/index.ts";
import type { HubAccess, HubContext } from "./context.ts";
import type { Handover } from "./handover.ts";
import type { Doubts } from "./hubs.ts";
import { locateHub } from "./locate-hub.ts";
import { forwardedWithin, isStream } from "./patience.ts";

export const MAX_REDIRECTS = 3;
const MAX_FORWARDS = 3;
/** Cloudflare's statuses for an origin that refuses connections or is unreachable. */
const NOT_REACHED: readonly number[] = [521, 523];

export interface Destination {
  readonly hub: HubId;
  readonly region: RegionId;
  /** HTTP(S) base URL of the hub's edge. */
  readonly url: string;
}

export type Sender = Pick<
  HubAccess,
  "deployment" | "handovers" | "telemetry" | "caller" | "network" | "clientAddress" | "binding"
>;

export interface ForwardOptions {
  /** Timeout per hub. */
  readonly withinMs?: DurationMs;
  /** Idempotency-Key to add when the request is forwarded to another edge. */
  readonly idempotencyKey?: string | undefined;
  /** Tells the hub when the edge stops waiting, as after a redirect. The edge may then give the write to another hub. */
  readonly expires?: boolean;
  /** The HTTP request to forward instead of the client's own. */
  readonly instead?: Instead;
  /** Forbids forwarding the client's own write, which a lookup without `instead` would otherwise apply again. */
  readonly isRead?: boolean;
  readonly doubts?: Doubts | undefined;
}

export interface Instead {
  readonly method: string;
  readonly url: string;
  /** JSON text. */
  readonly body: string | null;
}

/** Builds a GET for an intermediate lookup. Forwarding the client's own request could execute a write. */
export function reading({ req }: HubContext, path: string): Instead {
  return { method: "GET", url: new URL(path, req.url).href, body: null };
}

/** Like `handOn`, but reads the response as a hub's reply. */
export async function relay<T>(
  c: HubContext,
  hub: HubId,
  redirects: number,
  options: ForwardOptions,
): Promise<Reply<T>> {
  const answer = await handOn(c, hub, redirects, options);
  if (!(answer instanceof Response)) return answer;
  return replyOf<T>(answer).catch((error: unknown) => regionUnreachable(hub, error, c.env.telemetry));
}

/** Forwards a handler's request to `hub`. The list of passed edges starts empty, but the redirect count carries over. */
export async function handOn(
  c: HubContext,
  hub: HubId,
  redirects: number,
  options: ForwardOptions = {},
): Promise<Response | Refusal> {
  const { session, deployment, hubs, handover } = c.env;
  if (session) return session.useHttp();
  const to = redirects > MAX_REDIRECTS ? null : await locateHub(hub, deployment, hubs);
  if (!to) return unsettled(hub);
  const { method, url, body } = options.instead ?? (await ownRequest(c));
  if (options.isRead && !options.instead && method !== "GET") return unsettled(hub);
  const headers = new Headers(c.req.header());
  if (options.instead) describeBody(headers, body);
  if (options.idempotencyKey !== undefined) headers.set("idempotency-key", options.idempotencyKey);
  const withinMs = options.withinMs ?? forwardedWithin(new URL(url).pathname, deployment.federation.settings);
  const until = redirects > 0 || options.expires ? (handover.until ?? Date.now() + withinMs) : undefined;
  return forward(new Request(url, { method, headers, body }), to, c.env, { passed: [], redirects, until }, withinMs);
}

async function ownRequest({ req }: HubContext): Promise<Instead> {
  const { method, url } = req;
  // The reply is read from the body, which a response to HEAD lacks.
  if (method === "GET" || method === "HEAD") return { method: "GET", url, body: null };
  return { method, url, body: (await req.text()) || null };
}

/** Replaces the content headers, which describe the client's original body. */
function describeBody(headers: Headers, body: string | null): void {
  headers.delete("content-length");
  if (body === null) headers.delete("content-type");
  else headers.set("content-type", "application/json");
}

/** The error for a redirect loop, which occurs briefly after concurrent writes to a cluster or a hub failure. */
export function unsettled(hubId: HubId): Refusal {
  const detail = `Cluster ownership is still settling (last redirect: ${hubId}). Retry.`;
  return refused(503, "owner_unsettled", detail, { hub_id: hubId });
}

/** A region can have several edges, but each hub has exactly one, so a hub id makes the name unique. */
export function edgeName(region: RegionId, hosted: readonly HubId[]): string {
  return `${region}/${hosted[0] ?? ""}`;
}

/**
 * Sends `request` to the destination's edge under `/hubs/{id}`. Returns 404 if it detects a forwarding loop.
 * `withinMs` limits the whole response, or the headers of a stream.
 */
export async function forward(
  request: Request,
  to: Destination,
  from: Sender,
  { passed, redirects, until }: Pick<Handover, "passed" | "redirects" | "until">,
  withinMs: DurationMs,
): Promise<Response | Refusal> {
  const { deployment, network: client, clientAddress: address, binding } = from;
  const edge = edgeName(deployment.region.id, deployment.hosted);
  if (passed.includes(edge) || passed.length >= MAX_FORWARDS) {
    const detail = `hub ${to.hub} was not found at any of these edges: ${[...passed, edge].join(" → ")}`;
    return refused(404, "hub_unknown", detail);
  }
  const headers = new Headers(request.headers);
  if (!headers.get("user-agent")) headers.set("user-agent", USER_AGENT);
  headers.set(REQUEST_ID_HEADER, from.caller.requestId);
  if (from.caller.trace !== null) handTraceOn(headers, from.caller.trace);
  await from.handovers.write(headers, to.hub, {
    passed: [...passed, edge],
    redirects,
    until,
    client,
    address,
    binding,
  });
  const { pathname, search } = new URL(request.url);
  if (!pathname.startsWith("/proxy/")) {
    // Outside the proxy, no service needs `authorization`, so it carries the caller's token and no visitor's credentials.
    const credential = headers.get(TOKEN_HEADER);
    headers.delete(TOKEN_HEADER);
    if (binding) headers.delete("authorization");
    else if (credential !== null) headers.set("authorization", credential);
  }
  const url = `${to.url}/hubs/${encodeURIComponent(to.hub)}${pathname}${search}`;
  try {
    const { method, body } = request;
    const late = AbortSignal.timeout(withinMs);
    const given = new AbortController();
    const giveUp = (): void => given.abort(late.reason);
    late.addEventListener("abort", giveUp);
    const answer = await fetch(url, { method, headers, body, signal: given.signal, redirect: "manual" });
    if (isStream(pathname, answer)) late.removeEventListener("abort", giveUp);
    return answer;
  } catch (error) {
    return regionUnreachable(to.hub, error, from.telemetry, to.region);
  }
}

/** The error for a failed forward. The hub may have applied the request, unless `reached` is false. */
export function regionUnreachable(
  hub: HubId,
  error: unknown,
  { log, metrics }: Telemetry,
  region: RegionId | null = null,
): Refusal {
  metrics.count("edge_regions_unreachable_total", 1, { to: region ?? "unknown" });
  log("warn", "region_unreachable", { hub_id: hub, to: region, error: String(error) });
  const where = region === null ? "the edge" : `the edge of region ${region}`;
  return refused(503, "region_unreachable", `${where}, which hosts hub ${hub}, does not answer`, {
    hub_id: hub,
    region,
    ...(/refused/i.test(String(error)) && { reached: false }),
    ...(error instanceof Error && error.name === "TimeoutError" && { timed_out: true }),
  });
}

/** Converts another edge's HTTP response to a hub `Reply`. */
export async function replyOf<T>(response: Response): Promise<Reply<T>> {
  const text = await response.text();
  const value: unknown = text === "" ? null : parse(text);
  if (value === undefined) {
    const detail = "the other region's edge returned a response that is not JSON";
    return refused(503, "region_unreachable", detail, NOT_REACHED.includes(response.status) ? { reached: false } : {});
  }
  if (response.ok) return { ok: true, status: response.status, value: value as T };
  const { type: _type, title: _title, status, detail, code, ...extra } = value as Record<string, unknown>;
  // The other edge may be newer, so its status and code pass unchecked.
  return refused(
    Number(status ?? response.status) as 501,
    String(code ?? "refused") as "refused",
    String(detail ?? ""),
    extra,
  );
}

function parse(text: string): unknown {
  try {
    return parseExactly(text);
  } catch {
    return undefined;
  }
}
