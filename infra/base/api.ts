/** Calls the HTTP API and turns its errors into messages for the user. */

import type { Fetch } from "../../client/edge-options.ts";
import { Edges } from "../../client/edges.ts";
import { type Problem, ProblemError, reasonOf, UnreachableError } from "../../client/errors.ts";
import { proxyPageHint } from "../../client/forward-proxy.ts";
import { keyFault } from "../../client/state.ts";
import { type BodyOf, type EdgeApi, PATHS_ONLY, typed } from "../../client/typed.ts";
import { PLATFORM_STATUSES } from "../../hub-core/base/checks/platform-statuses.ts";
import type { ErrorCode } from "../../hub-core/base/error-codes.ts";
import { parseExactly } from "../../hub-core/base/json/exact-json.ts";
import { cloudflareRefusal } from "../../lib/http/cloudflare-refusal.ts";
import { CommandError, EXIT, usageError } from "./errors.ts";
import { fetchFault } from "./fetch-fault.ts";

/** The flags with which a user chooses a `Target`. */
export interface TargetChoice {
  readonly url?: string;
  readonly region?: string;
  readonly token?: string;
  readonly stateDir: string;
}

export interface Target {
  readonly url: string;
  readonly token: string | null;
  /** The URLs of the own servers among which `url` was chosen. */
  readonly servers?: readonly string[];
  /** The edges of all regions, unless the user has chosen one. */
  readonly edges?: readonly string[];
  /** Set if a plain request to `url` would not reach the edge. */
  readonly fetch?: Fetch;
  /** Lines for a refusal of the token. They say where it came from, or why there is none, and what to do. */
  readonly tokenAdvice?: (roleFlags: string | undefined) => readonly string[];
}

interface Refused {
  readonly status: number;
  readonly body: unknown;
  readonly target?: Pick<Target, "token" | "tokenAdvice">;
}

type Outcome<T> = { readonly ok: true; readonly status: number; readonly body: T } | ({ readonly ok: false } & Refused);

/** One call of the typed client, such as `({ api }) => api.topology.$get()`. */
export type ApiCall<R> = (edge: EdgeApi) => Promise<R>;

/** The query, path parameters and body that a call takes. */
export type InputOf<Call extends (input: never) => unknown> = Parameters<Call>[0];

const TIMEOUT_MS = 15_000;

export interface CallOptions {
  /** The hub that must answer. By default the edge chooses one. */
  readonly hub?: string | undefined;
  /** Overrides the default timeout, for example for consensus requests. */
  readonly timeoutMs?: number;
}

/** The command line does not retry. The user sees the error and decides. */
export function edgesOf({ url, token, fetch }: Target, timeoutMs = TIMEOUT_MS): Edges {
  return new Edges({ edges: [url], token, fetch, timeoutMs, attempts: 1 });
}

export async function call<R>(
  target: Target,
  made: ApiCall<R>,
  { hub, timeoutMs }: CallOptions = {},
): Promise<Outcome<BodyOf<R>>> {
  let requestLine = "";
  const edge = typed((url, init) => {
    const path = `${hub === undefined ? "" : `/hubs/${segment(hub)}`}${String(url).slice(PATHS_ONLY.length)}`;
    const headers = new Headers(init?.headers);
    headers.set("accept", "application/json");
    requestLine = `${init?.method} ${target.url}${path}`;
    return edgesOf(target, timeoutMs).send(path, { ...init, headers });
  });
  const response = (await made(edge).catch((error: unknown) => {
    throw error instanceof UnreachableError ? silent(target, error) : error;
  })) as Response;
  const { ok, status } = response;
  const text = await response.text();
  if (isForwarded(requestLine, response, text))
    throw new CommandError(
      `${target.url} is your Worker or a site, which forwards to your application, and not an edge of MPREG. Leave out --url, or give --url wrangler for the federation of wrangler dev`,
    );
  try {
    const body = (text === "" ? null : parseExactly(text)) as BodyOf<R>;
    return ok ? { ok, status, body } : { ok, status, body, target };
  } catch {
    const refusal = cloudflareRefusal(response, text);
    if (refusal) throw new CommandError(`${requestLine} answered ${status}, ${refusal}`);
    const hint = proxyPageHint(target.url, status);
    const advice = hint === null ? ": is that an edge?" : `. ${hint}`;
    throw new CommandError(`${requestLine} answered ${status} with something that is not JSON${advice}`);
  }
}

/** The proxy names the cluster that has answered. It also refuses an unknown service on paths that ask for none. */
function isForwarded(requestLine: string, { status, headers }: Response, text: string): boolean {
  const namesNoService = /\/api\/(clusters(\?|$)|state|registry)/.test(requestLine);
  return (
    headers.has("x-mpreg-cluster") || (status === 404 && namesNoService && text.includes('"code":"service_unknown"'))
  );
}

/** Makes an API call and returns the response body. Throws `CommandError` for an error response. */
export async function callOk<R>(target: Target, made: ApiCall<R>, options?: CallOptions): Promise<BodyOf<R>> {
  const answer = await call(target, made, options);
  if (answer.ok) return answer.body;
  throw problemError(answer);
}

/** Fetches all pages of a list. `read` must add `page` to the query of its request. */
export async function allPages<Page extends { readonly next_cursor: string | null }>(
  read: (page: { readonly limit: string; readonly cursor: string | undefined }) => Promise<Page>,
): Promise<Page[]> {
  const pages: Page[] = [];
  let cursor: string | undefined;
  do {
    const page = await read({ limit: "1000", cursor });
    pages.push(page);
    cursor = page.next_cursor ?? undefined;
  } while (cursor !== undefined);
  return pages;
}

/** Encodes a path parameter, which the typed client inserts as it is. */
export function segment(name: string): string {
  // Reject "", "." and "..", because the URL would then address the list or its parent.
  if (/^\.{0,2}$/.test(name)) throw usageError(`expected a name or an id, not "${name}"`);
  return encodeURIComponent(name);
}

function silent({ url }: Target, { cause }: UnreachableError): CommandError {
  if (url.startsWith("http:") && fetchFault(cause) === "not_http")
    return new CommandError(
      `${url} does not answer in plain HTTP. If it serves TLS, use ${url.replace("http:", "https:")}`,
    );
  if (fetchFault(cause) === "tls_missing")
    return new CommandError(
      `${url} does not speak TLS. If it serves plain HTTP, use ${url.replace("https:", "http:")}`,
    );
  return new CommandError(
    `${url} does not answer (${reasonOf(cause)}): check with npx --no-install mpreg network-test --target ${url}`,
  );
}

/** The problem with which an edge refused a call. It is empty for any other error. */
export function problemIn(error: unknown): Partial<Problem> {
  return (error instanceof CommandError ? error.body : null) ?? {};
}

/** Null if the edge refuses the call with this code. */
export async function nullOn<T>(code: ErrorCode, answer: Promise<T>): Promise<T | null> {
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

/**
 * `roleFlags` follows `--role` in the advice for a refused token, instead of the role that the refusal names. Other
 * remedies are added when the command ends (cli/problem-advice.ts), because commands also quote these messages.
 */
export function problemError({ status, body, target }: Refused, roleFlags?: string): CommandError {
  const problem = (body ?? {}) as Partial<Problem>;
  const code = problem.code === undefined ? "" : ` ${problem.code}`;
  const reason = problem.detail ?? problem.title ?? PLATFORM_STATUSES[status] ?? "no reason was given";
  const [, role] = /\bthe role (\w+)/.exec(reason) ?? [];
  // The edge explains its header, which a user of the command does not send.
  const lacksToken = target?.token === null && reason.startsWith("send a token");
  const lines = [`${status}${code}: ${lacksToken ? `this needs the role ${role}, and no token was sent` : reason}`];
  if (problem.code === undefined) lines.push("  the response has no error code: is that an edge?");
  for (const { path = "", message = "" } of problem.errors ?? [])
    if (!reason.endsWith(message)) lines.push(`  ${path}: ${message}`);
  if (problem.errors?.some(({ message }) => message?.startsWith("Unrecognized key")))
    lines.push("  this edge may run an earlier version than this command. mpreg status lists the versions");
  // Explain how to safely retry a write whose outcome is unknown.
  if (problem.code === "outcome_unknown" && problem.idempotency_key !== undefined)
    lines.push(`  to retry safely, add --idempotency-key ${problem.idempotency_key}`);
  if (status === 401 || problem.code === "forbidden") {
    const flags = roleFlags ?? (role === "agent" ? "agent --cluster ID" : role);
    lines.push(
      ...((problem.code !== "token_revoked" && target?.tokenAdvice) || passToken)(flags).map((line) => `  ${line}`),
    );
  }
  return new CommandError(lines.join("\n"), undefined, body);
}

export function passToken(roleFlags = "operator"): string[] {
  return [
    `pass a suitable token with --token or MPREG_TOKEN. Create one with npx --no-install mpreg token --role ${roleFlags}`,
  ];
}

export function checkKey(key: string): void {
  const fault = keyFault(key);
  if (fault !== null) throw usageError(fault);
}

/** Turns an error of the client into a message for the user. */
export function commandError(target: Target, error: Error): Error {
  if (error instanceof ProblemError) return problemError({ status: error.status, body: error.problem, target });
  return error instanceof UnreachableError ? silent(target, error) : error;
}
