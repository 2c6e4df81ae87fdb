/** Single attempts, from which hubs judge endpoints and versions. They hold hashes instead of paths and addresses. */
import type { ClusterId, DurationMs, Millis } from "../../base/types.ts";

/**
 * - `served`: the response began with a status below 400, and its body did not fail.
 * - `refused`: a status that depends on the request, such as 404.
 * - `failed`: a 5xx, or a connection error.
 * - `cut`: the body broke off, or stalled before its declared length.
 * - `waiting`: there is no response yet. A later sample with the same id replaces this one.
 * - `unanswered`: the visitor or the proxy gave up, or a body of unknown length stalled.
 */
export const RESULTS = ["served", "refused", "failed", "cut", "waiting", "unanswered"] as const;

/**
 * What a refusal says about a version during a canary, if it is not simply the version's fault.
 * - `move`: the request may depend on a page or a session of the other version.
 * - `file`: the version lacks a script or a style of its own.
 */
export const REFUSALS = ["move", "file"] as const;

export interface EndpointName {
  readonly namespace: string;
  readonly service: string;
  readonly cluster: ClusterId;
  /** The hash of the endpoint's URL. */
  readonly endpoint: number;
}

export interface Sample extends EndpointName {
  readonly id: number;
  /** The start of the attempt. For a streamed upload it is the time of the last byte. */
  readonly at: Millis;
  /** The hash of the sticky key, or else of the address and the browser. */
  readonly visitor: number;
  /** The hash of the address and the browser, if `visitor` is that of a sticky key, which many people may share. */
  readonly client?: number | undefined;
  /** The visit's filter allows only one version of a running canary. */
  readonly isSteered?: boolean | undefined;
  readonly page: number;
  /** Equal for requests that the same code probably handles, such as `GET /item/1` and `GET /item/2`. */
  readonly kind: number;
  /** A browser asked for a document, so this is no long poll. */
  readonly isDocument: boolean;
  /** Another endpoint has had the request before. */
  readonly isRepeat: boolean;
  /** The response had begun, so that no peer could have repeated the request. A `cut` one always had. */
  readonly isInBody?: boolean | undefined;
  readonly result: (typeof RESULTS)[number];
  readonly refusal?: (typeof REFUSALS)[number] | undefined;
  /** How long the visitor has waited. */
  readonly ms: DurationMs;
}

/** The kinds of writes are this number or higher, and those of reads are lower. */
export const FIRST_WRITE_KIND = 2 ** 31;

export function isWrite(kind: number): boolean {
  return kind >= FIRST_WRITE_KIND;
}

/** A request can be slow from this time on. It is first reported as waiting then. */
export const LATE_MS: DurationMs = 1_000;
/** A request that still waits is reported again after each of these times, because its Worker may end without a sign. */
export const WAITING_MARKS_MS = [2_000, 8_000, 20_000, 60_000] as const;
/** A response is slow if it takes this many times as long as is usual for its kind. */
export const SLOW_FACTOR = 3;
/** The most samples in a batch. The service that has most loses its oldest. */
export const MAX_SAMPLES = 128;
