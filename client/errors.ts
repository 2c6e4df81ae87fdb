/** Client errors: an edge returned an error response, or no edge was reachable. */

import type { ErrorCode } from "../hub-core/base/error-codes.ts";

export interface Problem {
  readonly status: number;
  /** Stable error code, listed in docs/reference/ERRORS.md. A newer edge may send others. */
  readonly code: string;
  /** Human-readable cause and remedy. */
  readonly detail: string;
  readonly title?: string;
  /** Validation errors, each with the path of the invalid field. */
  readonly errors?: readonly { readonly path: string; readonly message: string }[];
  readonly [more: string]: unknown;
}

/** An error response from an edge, with its problem details (RFC 9457). */
export class ProblemError extends Error {
  override readonly name = "ProblemError";
  readonly status: number;
  readonly code: string;
  readonly problem: Problem;

  constructor(problem: Problem) {
    super(`${problem.status} ${problem.code}: ${problem.detail}`);
    this.status = problem.status;
    this.code = problem.code;
    this.problem = problem;
  }
}

/** No edge responded. `cause` is the error of the last attempt. */
export class UnreachableError extends Error {
  override readonly name = "UnreachableError";
  readonly edges: readonly string[];

  constructor(edges: readonly string[], cause: unknown) {
    super(`no answer from ${edges.join(", ")} (${reasonOf(cause)})`, { cause });
    this.edges = edges;
  }
}

/** A forward proxy has not passed the request on, so it is safe to repeat. The message never has the proxy's password. */
export class ProxyError extends Error {
  override readonly name = "ProxyError";
}

/** The alternative in a Worker for each feature that outlives a request. */
const INSTEAD = {
  "state.follow": "state.get with maxAgeMs",
  register: "a cluster with a health check and without ttl_ms",
  lead: "lock",
  localRouting: "route or fetch through a service binding",
  watch: "a new watch with the option since",
};
export type LongLived = keyof typeof INSTEAD;

export function needsProcess(feature: LongLived): Error {
  const remedy = `Use ${INSTEAD[feature]}, or use mpreg/client in a Durable Object`;
  return new Error(`in a Worker, ${feature} stops when the request that began it ends. ${remedy}`);
}

interface LockDetails {
  readonly holder?: { readonly value: unknown } | undefined;
  readonly reason?: string;
  readonly remainingMs?: number;
}

/** A lock was not acquired, or was lost. */
export class LockError extends Error {
  override readonly name = "LockError";
  readonly code: "lock_held" | "lock_lost" | "not_a_lock";
  readonly key: string;
  /** The lock's key as it was last read, if the lock was not acquired. */
  readonly holder: LockDetails["holder"];
  /** Why the lock was lost. */
  readonly reason: string;
  /** At the loss, the time until the lease could expire. */
  readonly remainingMs: number;

  constructor(code: LockError["code"], key: string, { holder, reason = "", remainingMs = 0 }: LockDetails) {
    const messages = {
      lock_held: `the lock ${key} is held by another process`,
      lock_lost: `the lock ${key} is lost: ${reason}`,
      not_a_lock: `${key} is a key without a lease, so it never becomes free: delete it, or use another name`,
    };
    super(messages[code satisfies ErrorCode]);
    this.code = code;
    this.key = key;
    this.holder = holder;
    this.reason = reason;
    this.remainingMs = remainingMs;
  }
}

/** Undefined if an edge refuses the call with this code. */
export function undefinedOn<T>(code: string, answer: Promise<T>): Promise<T | undefined> {
  return answer.catch((error: unknown) => {
    if (error instanceof ProblemError && error.code === code) return undefined;
    throw error;
  });
}

/** Whether the same call may succeed later, because no edge has blamed the request. */
export function isTemporary(error: unknown): error is Error {
  if (!(error instanceof ProblemError)) return error instanceof UnreachableError;
  return error.status === 429 || error.status >= 500 || error.code === "no_edge";
}

export function isRefusedToken(error: unknown): error is ProblemError {
  return error instanceof ProblemError && error.status === 401;
}

/** In `wrangler dev`, a binding gives this answer while its Worker is not running. */
export const NOT_RUNNING = /^Worker "\S+" not found/;

/** Reads the problem details of a response. Any other body, such as a proxy's error page, gets the code `no_edge`. */
export async function problemOf(response: Response): Promise<Problem> {
  return problemIn({ status: response.status, text: await response.text() });
}

export function problemIn({ status, text }: { readonly status: number; readonly text: string }): Problem {
  try {
    const said = JSON.parse(text) as Partial<Problem> | null;
    if (typeof said?.code === "string" && typeof said.detail === "string") return { ...said, status } as Problem;
  } catch {
    // The body is not JSON, so it does not come from an edge.
  }
  const detail = NOT_RUNNING.test(text)
    ? `${NOT_RUNNING.exec(text)}: run wrangler dev with -c wrangler.mpreg.toml too`
    : text.includes("error code: 1042")
      ? "Cloudflare lets no Worker fetch another Worker of its zone (error 1042): use connect({ binding })"
      : "the response did not come from an MPREG edge";
  return { status, code: "no_edge" satisfies ErrorCode, detail };
}

/** Extracts the underlying reason from a `fetch` error, whose own message is only "fetch failed". */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error.name === "TimeoutError") return "no answer in time";
  const { cause } = error;
  if (error instanceof UnreachableError) return reasonOf(cause);
  if (cause instanceof Error) return "code" in cause && typeof cause.code === "string" ? cause.code : cause.message;
  return error.message;
}
