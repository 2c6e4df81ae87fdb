/** The history of one request, in words for an operator. A request that goes well builds no text. */
import { PLATFORM_STATUSES } from "../../hub-core/base/checks/platform-statuses.ts";
import type { Problem } from "../../hub-core/base/problem.ts";
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import type { RouteAnswer } from "../../hub-core/catalog/routing/index.ts";
import type { TroubledRequest } from "../../hub-core/services/traffic/rows.ts";
import type { Attempt } from "./attempt.ts";
import type { Ending } from "./ending.ts";
import type { Answer } from "./transport.ts";

export interface Traced extends Pick<TroubledRequest, "id" | "host" | "method" | "path"> {
  readonly arrivedAt: Millis;
}

const SLOW_MS: DurationMs = 2_000;
const MAX_ATTEMPTS = 8;
const MAX_LEFT_OUT = 8;
const MAX_TEXT = 256;

const FAULTS = {
  gone: "the client left before the response began",
  incomplete: "the client did not send the whole body",
  unexpected: "the method does not allow a body",
  "too-large": "the body exceeds max_request_size",
  "no-cluster": "the service has no cluster that may get requests",
  "no-lease": "no cluster was confirmed as the active one",
  unreachable: "no endpoint could be reached",
  broken: "the connection broke after the request was sent, and a write is not repeated",
  timeout: "no response began within the timeout",
  invalid: "the response was not valid",
  loop: "an endpoint leads back to the site",
  secrets: "the response to TRACE would show request_headers",
  cut: "the body of the response broke off",
  erred: "the gRPC call ended with a status that counts as 5xx",
} as const;

const ENDINGS: Partial<Record<Ending, string>> = {
  unsent: "could not connect",
  broken: "the connection broke",
  failed: "the client left, and the endpoint answers nobody",
  timeout: "no response in time",
  late: "cancelled, because another endpoint answered first",
  abandoned: "cancelled, because the client left",
};

export class Trail {
  readonly attempts: Attempt<Answer>[] = [];
  readonly namespace: string;
  readonly service: string;
  fault: keyof typeof FAULTS | null = null;
  /** The router's reason for naming no cluster. A visitor is not shown it. */
  refusal: Problem | null = null;
  /** Null until the response begins. */
  status: number | null = null;
  isStalled = false;
  readonly #request: Traced;

  constructor(request: Traced, namespace: string, service: string) {
    this.#request = request;
    this.namespace = namespace;
    this.service = service;
  }

  /** Null unless the request has failed, was retried or is slow. */
  trouble(now: Millis): TroubledRequest | null {
    const { id, host, method, path, arrivedAt } = this.#request;
    const tookMs = Math.max(0, now - arrivedAt);
    const verdict = this.#verdict(tookMs >= SLOW_MS);
    if (!verdict) return null;
    const [kind, reason] = verdict;
    return {
      id,
      at: new Date(arrivedAt).toISOString(),
      namespace: this.namespace,
      service: this.service,
      host: bare(host),
      method: bare(method),
      path: bare(path),
      status: this.fault === "gone" ? null : this.status,
      kind,
      reason,
      took_ms: tookMs,
      attempts: this.described(now),
    };
  }

  described(now: Millis): TroubledRequest["attempts"] {
    return this.attempts.slice(-MAX_ATTEMPTS).map((attempt) => ({
      cluster_id: attempt.target.cluster_id,
      endpoint: bare(attempt.target.url),
      started_ms: Math.max(0, attempt.askedAt - this.#request.arrivedAt),
      took_ms: Math.max(0, (attempt.endedAt ?? now) - attempt.askedAt),
      status: attempt.status,
      result: resultOf(attempt),
    }));
  }

  #verdict(isSlow: boolean): [TroubledRequest["kind"], string] | null {
    const { fault, status, attempts } = this;
    // Browsers cancel requests all the time, for example the long polls of a page that is closed.
    if (fault === "gone" && (status ?? 0) < 500) return isSlow ? ["slow", FAULTS.gone] : null;
    if (fault) return ["failed", FAULTS[fault] + (this.refusal ? ` (${refusalText(this.refusal)})` : "")];
    if (status === null) return isSlow ? ["slow", "no response had begun when the request was last seen"] : null;
    if (status >= 500) return ["failed", `the cluster answered ${status}`];
    if (this.isStalled) return ["slow", "the body of the response stalled"];
    if (attempts.length > 1) return ["retried", `the request took ${attempts.length} attempts`];
    return isSlow ? ["slow", `the response began after more than ${SLOW_MS / 1_000} s`] : null;
  }
}

function refusalText({ code, detail, extra }: Problem): string {
  const candidates = (extra?.explain as RouteAnswer["explain"])?.candidates ?? [];
  // Every viewer of this namespace can read the text.
  const leftOut = candidates.flatMap(({ cluster_id, filtered_by: rule }) =>
    rule && rule !== "namespace" ? `${cluster_id} by the rule ${rule}` : [],
  );
  const more = leftOut.length > MAX_LEFT_OUT ? ` and ${leftOut.length - MAX_LEFT_OUT} more` : "";
  const named = leftOut.length > 0 ? `; left out: ${leftOut.slice(0, MAX_LEFT_OUT).join(", ")}${more}` : "";
  return `${code}: ${detail.slice(0, MAX_TEXT)}${named}`;
}

function resultOf({ status, failure, error }: Attempt<Answer>): string {
  if (status !== null) return [`answered ${status}`, PLATFORM_STATUSES[status] ?? []].flat().join(": ");
  const text = (failure && ENDINGS[failure]) ?? "no response yet";
  // An error's message may contain the URL with its query, so only a code such as ECONNREFUSED is shown.
  const { cause, code = cause?.code } = (error ?? {}) as { code?: unknown; cause?: { code?: unknown } };
  return typeof code === "string" && /^\w{1,64}$/.test(code) ? `${text} (${code})` : text;
}

/** Without a query, and without parameters such as `;jsessionid`, which replace a cookie. */
export function bare(text: string): string {
  return text.slice(0, MAX_TEXT).replace(/[?#].*|;[^/?#]*/gs, "");
}
