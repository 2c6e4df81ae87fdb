/** The outcome of a health check, and its judgement. Hubs and agents use the same ones. */

import type { DurationMs } from "../types.ts";
import type { CheckFailure } from "../wire/causes.ts";
import type { CheckOptions } from "../wire/check-options.ts";
import { PLATFORM_STATUSES } from "./platform-statuses.ts";

export interface HttpCheck {
  readonly url: string;
  readonly timeoutMs: DurationMs;
  /** Null or absent for a plain GET. */
  readonly options?: CheckOptions | null;
}

const FAULTS = {
  not_listening: (address: string) => `cannot connect to ${address}: does anything listen there?`,
  not_reachable: (address: string) => `cannot reach ${address}: no such host, or one that hubs may not check`,
  address_closed: (address: string) =>
    `cannot connect to ${address}: does anything listen there? An IP address must be public, and https:// needs a certificate for it`,
  failed: (address: string) => `the connection to ${address} failed`,
  host_unknown: (address: string) => `cannot find the host of ${address}`,
  no_answer: (address: string) => `${address} ended the connection without a valid HTTP answer`,
  not_http: (address: string) => `what listens at ${address} does not speak HTTP`,
  not_serving: (address: string) => `the gRPC server at ${address} reports that it is not serving`,
  tls_missing: (address: string) => `${address} does not speak TLS: should it begin with http://?`,
  tls_expected: (address: string) => `${address} speaks TLS: should it begin with https://?`,
  tls_failed: (address: string) =>
    `no TLS connection to ${address}: is its certificate valid for this name and issued by a public authority?`,
  certificate_expired: (address: string) => `the certificate of ${address} has expired`,
  certificate_untrusted: (address: string) => `the certificate of ${address} is not issued by a known authority`,
  certificate_of_other: (address: string) => `the certificate of ${address} is for another name`,
  node_unreachable: (address: string) => `cannot reach the node of ${address}: does it run, and is its mesh port open?`,
  node_untrusted: (address: string) => `the node of ${address} has another signing secret or another address`,
  port_not_offered: (address: string) =>
    `the node of ${address} does not offer that port: add it to mesh.application_ports`,
  unrecorded: (address: string) => `${address} cannot be reached under its host_header yet: run mpreg deploy`,
  unrelayed: (address: string) =>
    `cannot check ${address}: the relay mpreg-checks is down, blocked by the zone's rules, or needs mpreg deploy`,
} as const;

/**
 * The reason why a connection failed. The Workers runtime hides certificate errors, so only checks that
 * pass Node report `certificate_…`.
 */
export type CheckFault = keyof typeof FAULTS;

export const isCheckFault = (text: string | null): text is CheckFault => Object.hasOwn(FAULTS, text ?? "");

/** The reason why a response body is not as required. */
export type BodyFault =
  | "unfinished"
  | "broken_off"
  | "too_long"
  | "text_missing"
  | "undecodable"
  /** A cache has answered, and another request has shown only that the server is there. */
  | "cached"
  /** A cache has answered every request. */
  | "only_cached";

export type CheckOutcome =
  | {
      readonly kind: "answered";
      readonly status: number;
      /** Time until the response headers arrived. */
      readonly latencyMs: DurationMs;
      readonly body?: BodyFault;
    }
  /** The connection failed before the timeout. `fault` defaults to `not_listening`. */
  | { readonly kind: "refused"; readonly fault?: CheckFault }
  | { readonly kind: "timeout" };

/** The default of `registry.unhealthy_threshold`. An agent uses it unless its hub names another. */
export const UNHEALTHY_THRESHOLD: number = 2;

/** Maximum number of response bytes that a check reads. A longer response passes only if it declares its length. */
export const MAX_CHECK_BYTES = 1_048_576;

/** Those of `PLATFORM_STATUSES` for which the local runtime throws at once. */
const FAILED_CONNECTIONS: ReadonlySet<number> = new Set([521, 523, 525, 526, 530]);

const BODY_FAULTS: Readonly<Record<BodyFault, (address: string, timeoutMs: DurationMs) => string>> = {
  unfinished: (address, timeoutMs) => `the answer of ${address} did not end within ${timeoutMs} ms`,
  broken_off: (address) => `the answer of ${address} broke off`,
  too_long: (address) => `the answer of ${address} had not ended after ${MAX_CHECK_BYTES >> 20} MiB`,
  text_missing: (address) => `the answer of ${address} does not contain the required text`,
  undecodable: (address) => `the answer of ${address} cannot be decompressed: use gzip, or no compression`,
  cached: (address) => `the answer of ${address} comes from a cache: let the cache bypass this page`,
  only_cached: (address) => `no request to ${address} gets past a cache: let the cache bypass this page`,
};

/** A check that takes more than this fraction of its timeout results in a warning. */
const SLOW_SHARE = 0.5;

export interface Judgement {
  /** Only `critical` takes a cluster or a service out of use. */
  readonly state: "passing" | "warning" | "critical";
  /** At most 240 bytes. It never contains a header's value or a part of the response. */
  readonly detail: string;
}

/** Judges one check. It warns if the service works, but is slow, limits requests, talks endlessly or is behind a cache. */
export function judge(outcome: CheckOutcome, { url, timeoutMs, options }: HttpCheck): Judgement {
  const problem = checkProblem(outcome, url, timeoutMs, options);
  const isAnswer = outcome.kind === "answered";
  if (problem === null) {
    const isSlow = isAnswer && outcome.latencyMs > SLOW_SHARE * timeoutMs;
    return isSlow ? { state: "warning", detail: "slow" } : { state: "passing", detail: "passing" };
  }
  const mayGoOn =
    isAnswer &&
    (statusPasses(outcome.status, options)
      ? outcome.body === "too_long" || outcome.body === "cached"
      : outcome.status === 429 && !options?.status.length);
  return { state: mayGoOn ? "warning" : "critical", detail: problem };
}

export function statusPasses(status: number, options: HttpCheck["options"]): boolean {
  return options?.status.length ? options.status.includes(status) : status >= 200 && status < 400;
}

/** False if the service sent no response. On Cloudflare, `fetch` reports that with a status instead of an error. */
export function isFromService(outcome: CheckOutcome): boolean {
  return outcome.kind === "answered" && !(outcome.status in PLATFORM_STATUSES);
}

/** True if the connection failed at once, which is stronger evidence than a slow or wrong response. */
export function isRefused(outcome: CheckOutcome): boolean {
  return outcome.kind === "refused" || (outcome.kind === "answered" && FAILED_CONNECTIONS.has(outcome.status));
}

/** Describes a failed check in at most 240 bytes. Returns null if the check passed. */
export function checkProblem(
  outcome: CheckOutcome,
  url: string,
  timeoutMs: DurationMs,
  options?: HttpCheck["options"],
): string | null {
  const address = shortened(url);
  switch (outcome.kind) {
    case "refused":
      return FAULTS[outcome.fault ?? "not_listening"](address);
    case "timeout":
      return `no answer from ${address} within ${timeoutMs} ms`;
    case "answered": {
      const { status, body } = outcome;
      if (statusPasses(status, options)) return body ? BODY_FAULTS[body](address, timeoutMs) : null;
      const meaning = PLATFORM_STATUSES[status] ?? expectation(options?.status ?? []);
      return `HTTP ${status} from ${address}${meaning ? `: ${meaning}` : ""}`;
    }
  }
}

const MAX_STATUSES_NAMED = 8;

function expectation(statuses: readonly number[]): string | null {
  if (statuses.length === 0) return null;
  return `expected ${statuses.slice(0, MAX_STATUSES_NAMED).join(" or ")}${statuses.length > MAX_STATUSES_NAMED ? " …" : ""}`;
}

/** True if the check timed out, which a slow checker can cause as well as a slow cluster. */
export function ranOutOfTime(outcome: CheckOutcome): boolean {
  return outcome.kind === "timeout" || (outcome.kind === "answered" && outcome.body === "unfinished");
}

const MAX_ADDRESS_BYTES = 120;

/** Truncates a long URL at a character boundary, so that it stays valid UTF-8. */
function shortened(url: string): string {
  const bytes = new TextEncoder().encode(url);
  if (bytes.length <= MAX_ADDRESS_BYTES) return url;
  const whole = new TextDecoder().decode(bytes.subarray(0, MAX_ADDRESS_BYTES), { stream: true });
  return `${whole}…`;
}

/** Classifies a failed check. Clients wait much longer than a check does, so a time-out does not show an outage. */
export function failureOf(outcome: CheckOutcome, options?: HttpCheck["options"]): CheckFailure {
  if (outcome.kind !== "answered") return outcome.kind === "timeout" ? "degraded" : "down";
  const { status, body } = outcome;
  const isOfGateway = status === 502 || status === 504 || (status >= 520 && status < 540);
  return (statusPasses(status, options) ? body === "text_missing" : !isOfGateway) ? "degraded" : "down";
}
