/** Calls the HTTP API and turns its errors into messages for the user. */
import { Edges } from "../../client/edges.ts";
import { type Problem, reasonOf, UnreachableError } from "../../client/errors.ts";
import { parseExactly } from "../../hub-core/common/exact-json.ts";
import { fetchFault } from "../agent/fetch-fault.ts";
import { CommandError, EXIT } from "./errors.ts";
import type { Target } from "./target.ts";

export interface ApiAnswer {
  readonly status: number;
  readonly body: unknown;
}

const TIMEOUT_MS = 15_000;

export interface CallOptions {
  readonly headers?: Readonly<Record<string, string>>;
  /** Overrides the default timeout, for example for consensus requests. */
  readonly timeoutMs?: number;
}

/** The command line does not retry. The user sees the error and decides. */
export function edgesOf({ url, token }: Target, timeoutMs = TIMEOUT_MS): Edges {
  return new Edges({ edges: [url], token, timeoutMs, attempts: 1 });
}

export async function call(
  target: Target,
  method: string,
  path: string,
  body?: unknown,
  { headers = {}, timeoutMs = TIMEOUT_MS }: CallOptions = {},
): Promise<ApiAnswer> {
  const response = await edgesOf(target, timeoutMs)
    .send(path, {
      method,
      headers: {
        accept: "application/json",
        ...(body === undefined ? {} : { "content-type": "application/json" }),
        ...headers,
      },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    })
    .catch((error: unknown) => {
      throw error instanceof UnreachableError ? silent(target, error) : error;
    });
  const text = await response.text();
  try {
    return { status: response.status, body: text === "" ? null : parseExactly(text) };
  } catch {
    throw new CommandError(
      `${method} ${target.url}${path} answered ${response.status} with something that is not JSON: is that an edge?`,
    );
  }
}

function silent({ url }: Target, { cause }: UnreachableError): CommandError {
  if (url.startsWith("http:") && fetchFault(cause) === "not_http")
    return new CommandError(
      `${url} does not answer in plain HTTP. If it serves TLS, use ${url.replace("http:", "https:")}`,
    );
  return new CommandError(
    `${url} does not answer (${reasonOf(cause)}): check with npx --no-install mpreg network-test --target ${url}`,
  );
}

/** Returns the body of a 2xx response. Throws `CommandError` for any other status. */
export async function callOk<T>(
  target: Target,
  method: string,
  path: string,
  body?: unknown,
  options?: CallOptions,
): Promise<T> {
  const answer = await call(target, method, path, body, options);
  if (answer.status >= 200 && answer.status < 300) return answer.body as T;
  throw problemError(answer);
}

/** Fetches all pages of a list. `field` is the property that holds a page's items. */
export async function allPages<T>(target: Target, path: string, field: string): Promise<T[]> {
  const first = `${path}${path.includes("?") ? "&" : "?"}limit=1000`;
  const items: T[] = [];
  for (let next = first; ; ) {
    const page = await callOk<Readonly<Record<string, unknown>>>(target, "GET", next);
    items.push(...(page[field] as readonly T[]));
    if (typeof page.next_cursor !== "string") return items;
    next = `${first}&cursor=${encodeURIComponent(page.next_cursor)}`;
  }
}

/** The problem with which an edge refused a call. It is empty for any other error. */
export function problemIn(error: unknown): Partial<Problem> {
  return (error instanceof CommandError ? error.body : null) ?? {};
}

/** Null if the edge refuses the call with this code. */
export async function nullOn<T>(code: string, answer: Promise<T>): Promise<T | null> {
  try {
    return await answer;
  } catch (error) {
    if (problemIn(error).code === code) return null;
    throw error;
  }
}

/** Whether the same call may succeed later: the edge did not answer, or did not blame the request. */
export function isTransient(error: unknown): error is CommandError {
  const { status = 503 } = problemIn(error);
  return error instanceof CommandError && error.exitCode === EXIT.failed && (status === 429 || status >= 500);
}

export function problemError({ status, body }: ApiAnswer): CommandError {
  const problem = (body ?? {}) as Partial<Problem>;
  const code = problem.code === undefined ? "" : ` ${problem.code}`;
  const reason = problem.detail ?? problem.title ?? "no reason was given";
  const lines = [`${status}${code}: ${reason}`];
  if (problem.code === undefined) lines.push("  every refusal of an edge has a code: is that an edge?");
  for (const { path = "", message = "" } of problem.errors ?? [])
    if (!reason.endsWith(message)) lines.push(`  ${path}: ${message}`);
  // Explain how to safely retry a write whose outcome is unknown.
  if (problem.code === "outcome_unknown" && problem.idempotency_key !== undefined)
    lines.push(`  the same again, applied once in any case: --idempotency-key ${problem.idempotency_key}`);
  if (status === 401 || problem.code === "forbidden") {
    const [, role = "operator"] = /\bthe role (\w+)/.exec(reason) ?? [];
    lines.push(`  give a token that may: --token, MPREG_TOKEN, or npx --no-install mpreg token --role ${role}`);
  }
  return new CommandError(lines.join("\n"), undefined, body);
}
