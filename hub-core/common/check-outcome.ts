/** The outcome of a health check, and its description. Hubs and agents use the same ones. */
import type { DurationMs } from "./types.ts";

const FAULTS = {
  not_listening: (address: string) => `cannot connect to ${address}: does anything listen there?`,
  not_reachable: (address: string) => `cannot reach ${address}: no such host, or one that hubs may not check`,
  failed: (address: string) => `the connection to ${address} failed`,
  host_unknown: (address: string) => `cannot find the host of ${address}`,
  no_answer: (address: string) => `${address} ended the connection without a valid HTTP answer`,
  not_http: (address: string) => `what listens at ${address} does not speak HTTP`,
  tls_missing: (address: string) => `${address} does not speak TLS: should it begin with http://?`,
  tls_expected: (address: string) => `${address} speaks TLS: should it begin with https://?`,
  tls_failed: (address: string) =>
    `no TLS connection to ${address}: is its certificate valid for this name and issued by a public authority?`,
  certificate_expired: (address: string) => `the certificate of ${address} has expired`,
  certificate_untrusted: (address: string) => `the certificate of ${address} is not issued by a known authority`,
  certificate_of_other: (address: string) => `the certificate of ${address} is for another name`,
} as const;

/**
 * The reason why a connection failed. The Workers runtime hides certificate errors, so only agents report
 * `certificate_…`.
 */
export type CheckFault = keyof typeof FAULTS;

/** The reason why a response body could not be read completely. */
export type BodyFault = "unfinished" | "broken_off" | "too_long";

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

/** Maximum number of response bytes that a check reads. A longer response passes only if it declares its length. */
export const MAX_CHECK_BYTES = 1_048_576;

/** Status codes that Cloudflare generates when it gets no response from the service. */
const PLATFORM_STATUSES: Readonly<Record<number, string>> = {
  521: "the service refused the connection",
  522: "no connection in time",
  523: "the service cannot be reached",
  524: "no answer in time",
  525: "the TLS handshake failed",
  526: "its TLS certificate is not valid",
};

const BODY_FAULTS: Readonly<Record<BodyFault, (address: string, timeoutMs: DurationMs) => string>> = {
  unfinished: (address, timeoutMs) => `the answer of ${address} did not end within ${timeoutMs} ms`,
  broken_off: (address) => `the answer of ${address} broke off`,
  too_long: (address) => `the answer of ${address} had not ended after ${MAX_CHECK_BYTES >> 20} MiB`,
};

/** Describes a failed check in at most 240 bytes. Returns null if the check passed. */
export function checkProblem(outcome: CheckOutcome, url: string, timeoutMs: DurationMs): string | null {
  const address = shortened(url);
  switch (outcome.kind) {
    case "refused":
      return FAULTS[outcome.fault ?? "not_listening"](address);
    case "timeout":
      return `no answer from ${address} within ${timeoutMs} ms`;
    case "answered": {
      const { status, body } = outcome;
      if (status >= 200 && status < 400) return body ? BODY_FAULTS[body](address, timeoutMs) : null;
      const meaning = PLATFORM_STATUSES[status];
      return `HTTP ${status} from ${address}${meaning ? `: ${meaning}` : ""}`;
    }
  }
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
