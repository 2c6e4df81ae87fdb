/** Says how an attempt ended. Failover, ejection, samples and traffic figures all ask here. */
import type { Answer, BodyEnd } from "./transport.ts";

/**
 * - `answered`: the cluster responded with a status below 500.
 * - `erred`: it responded with its own 5xx, or with an invalid status.
 * - `unsent`: the request never reached it.
 * - `broken`: the connection closed before the end of a response. The cluster may have processed the request.
 * - `failed`: a gateway error, or the cluster hangs. It may have processed the request.
 * - `timeout`: no response in time, without evidence of a fault. An idle long poll ends like this.
 * - `late`: a hedged request to another cluster responded first.
 * - `abandoned`: the client disconnected.
 */
export type Ending = "answered" | "erred" | "unsent" | "broken" | "failed" | "timeout" | "late" | "abandoned";

/** Outcomes attributable to the cluster rather than to the request or the client. */
export type ClusterEnding = Exclude<Ending, "timeout" | "abandoned">;

export function isCausedByCluster(ending: Ending): ending is ClusterEnding {
  return ending !== "timeout" && ending !== "abandoned";
}

/** Cloudflare's statuses for failures before the request is sent: connection, routing, TLS, DNS or tunnel. */
export const UNSENT: ReadonlySet<number> = new Set([521, 523, 525, 526, 530]);
/** Standard gateway errors, and Cloudflare's statuses for an origin that disconnected or timed out. */
const FAILED: ReadonlySet<number> = new Set([502, 503, 504, 520, 522, 524]);
/** Cloudflare's status for an origin that has accepted a request and does not answer it. */
export const ORIGIN_TIMEOUT = 524;

const EDGE_FAULTS = ["hub_unreachable", "hub_starting", "hub_left", "region_removed", "overloaded"];

/** Whether a refusal concerns one edge, and not the service. `reached` is the problem's field of that name. */
export function isFaultOfEdge({ status, code }: { status: number; code: string }, reached: unknown): boolean {
  return status === 503 && (EDGE_FAULTS.includes(code) || reached === false);
}

/** Valid statuses are 100 to 599 (RFC 9110 §15), and 1xx responses are not final. */
export function isFinalStatus(status: number): boolean {
  return status >= 200 && status <= 599;
}

export function isOfCloudflare({ status, isOwn }: Answer): boolean {
  return status >= 520 && !isOwn && (UNSENT.has(status) || FAILED.has(status));
}

/** The gRPC codes that google.rpc.Code maps to a status other than 4xx. */
const OF_GRPC: Readonly<Record<number, number>> = { 0: 200, 2: 500, 4: 504, 12: 501, 13: 500, 14: 503, 15: 500 };
const GRPC_UNKNOWN = "2";

/** The HTTP status as which a response counts. gRPC sends 200, and has its own status in the head or after the body. */
export function statusOf(answer: Answer, end?: BodyEnd): number {
  if (answer.status !== 200) return answer.status;
  const code =
    answer.endsWithStatus && end === "complete"
      ? (answer.trailers?.get("grpc-status") ?? GRPC_UNKNOWN)
      : answer.headers.get("grpc-status");
  return code === null ? 200 : (OF_GRPC[Number(code)] ?? 400);
}

/** Without `end`, only the head of the response has arrived. */
export function endingOf(answer: Answer, end?: BodyEnd): Ending {
  if (end === "cut") return "broken";
  if (end === "abandoned") return end;
  const status = statusOf(answer, end);
  if (status < 500) return "answered";
  if (status >= 520 && answer.isOwn) return "erred";
  if (UNSENT.has(status)) return "unsent";
  return FAILED.has(status) ? "failed" : "erred";
}

export function isFailure(ending: Ending): boolean {
  return isCausedByCluster(ending) && ending !== "answered" && ending !== "late";
}

/** Cloudflare's cache has answered without a response from the cluster, which may be dead. */
export function isFromCache({ headers }: Answer): boolean {
  const status = headers.get("cf-cache-status");
  return status === "HIT" || status === "STALE" || status === "UPDATING";
}

/** False for WebSockets, event streams, gRPC and live media, where a pause or a sudden end is normal. */
export function hasFiniteBody(method: string, { status, headers }: Answer): boolean {
  if (method === "HEAD" || status < 200 || status === 204 || status === 205 || status === 304) return false;
  const type = headers.get("content-type") ?? "";
  if (/^(audio|video|application\/ogg)/i.test(type)) return headers.get("content-length") !== null;
  return !/^(text\/event-stream|application\/grpc|multipart\/x-mixed)/i.test(type);
}
