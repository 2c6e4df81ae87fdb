/** Forwards a request to the region that hosts its hub. */

import { USER_AGENT } from "../../../durable-objects/version.ts";
import { parseExactly } from "../../../hub-core/base/json/exact-json.ts";
import { type Refusal, type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { DurationMs, HubId, RegionId } from "../../../hub-core/base/types.ts";
import type { Caller } from "../../../hub-core/hub/index.ts";
import { TOKEN_HEADER } from "../../../lib/http/bearer-token.ts";
import { REQUEST_ID_HEADER } from "../../../lib/http/request-id.ts";
import { handTraceOn, type Telemetry } from "../../base/telemetry/index.ts";
import type { Handover, Handovers } from "./handover.ts";
import { isStream } from "./patience.ts";

const MAX_FORWARDS = 3;
/** Cloudflare's statuses for an origin that refuses connections or is unreachable. */
const NOT_REACHED: readonly number[] = [521, 523];

export interface Destination {
  readonly hub: HubId;
  readonly region: RegionId;
  /** HTTP(S) base URL of the hub's edge. */
  readonly url: string;
}

export interface Sender {
  /** Unique name of this edge, from `edgeName`. */
  readonly edge: string;
  readonly handovers: Handovers;
  /** Timeout for the whole response, or for the headers of a stream. */
  readonly withinMs: DurationMs;
  readonly telemetry: Telemetry;
  /** The trace context and request id to propagate. */
  readonly caller: Pick<Caller, "trace" | "requestId">;
}

/** A region can have several edges, but each hub has exactly one, so a hub id makes the name unique. */
export function edgeName(region: RegionId, hosted: readonly HubId[]): string {
  return `${region}/${hosted[0] ?? ""}`;
}

/** Sends `request` to the destination's edge under `/hubs/{id}`. Returns 404 if it detects a forwarding loop. */
export async function forward(
  request: Request,
  to: Destination,
  from: Sender,
  said: Handover,
): Promise<Response | Refusal> {
  const { passed } = said;
  if (passed.includes(from.edge) || passed.length >= MAX_FORWARDS) {
    const detail = `hub ${to.hub} was not found at any of these edges: ${[...passed, from.edge].join(" → ")}`;
    return refused(404, "hub_unknown", detail);
  }
  const headers = new Headers(request.headers);
  if (!headers.get("user-agent")) headers.set("user-agent", USER_AGENT);
  headers.set(REQUEST_ID_HEADER, from.caller.requestId);
  if (from.caller.trace !== null) handTraceOn(headers, from.caller.trace);
  await from.handovers.write(headers, to.hub, { ...said, passed: [...passed, from.edge] });
  const { pathname, search } = new URL(request.url);
  if (!pathname.startsWith("/proxy/")) {
    // An older edge reads only `authorization`, which may hold a visitor's credentials for a service.
    const credential = headers.get(TOKEN_HEADER);
    headers.delete(TOKEN_HEADER);
    if (said.binding) headers.delete("authorization");
    else if (credential !== null) headers.set("authorization", credential);
  }
  const url = `${to.url}/hubs/${encodeURIComponent(to.hub)}${pathname}${search}`;
  try {
    const { method, body } = request;
    const late = AbortSignal.timeout(from.withinMs);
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
  return refused(Number(status ?? response.status), String(code ?? "refused"), String(detail ?? ""), extra);
}

function parse(text: string): unknown {
  try {
    return parseExactly(text);
  } catch {
    return undefined;
  }
}
