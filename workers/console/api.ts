/** The console's typed client for the edge's API. */

import { signal } from "@preact/signals";
import { type ClientResponse, hc, type InferResponseType } from "hono/client";
import type { ErrorCode } from "../../hub-core/base/error-codes.ts";
import { parseExactly } from "../../hub-core/base/json/exact-json.ts";
import type { Api } from "../edge/app.ts";
import type { ProblemBody } from "../edge/filters/http/index.ts";
import { BASE_PATH } from "./base-path.ts";
import { leave, refreshToken, token } from "./session.ts";

/** Time of the last response from an edge. Null before the first. */
export const lastResponseAt = signal<number | null>(null);

/** An error response from the edge, with its problem details. */
export class Refused extends Error {
  readonly problem: ProblemBody;

  constructor(problem: ProblemBody) {
    super(problem.detail);
    this.problem = problem;
  }
}

/** Refuses an input before it is sent. Forms show that like an edge's refusal. */
export function refusedInput(title: string, detail: string): Refused {
  return new Refused({ type: "about:blank", title, status: 0, code: "invalid_request", detail });
}

/** Without a timeout, a request on a half-open connection would hang forever, for example after a laptop sleeps. */
const ANSWER_WITHIN_MS = 30_000;

/** Requests a path of the edge with the user's token. An expired token is renewed, or the sign-in form appears. */
export function send(path: string, init: RequestInit = {}): Promise<Response> {
  return sendWithToken(path, init, true);
}

async function sendWithToken(path: string, init: RequestInit, mayRenew: boolean): Promise<Response> {
  const used = token.value;
  const headers = new Headers(init.headers);
  if (used !== null) headers.set("authorization", `Bearer ${used}`);
  const signal = init.signal ?? AbortSignal.timeout(ANSWER_WITHIN_MS);
  const response = await fetch(BASE_PATH + path, { ...init, headers, signal });
  // A 5xx may come from a proxy in front of a dead edge, so it does not count as contact.
  if (response.status < 500) lastResponseAt.value = Date.now();
  if (response.status !== 401 || used === null) return response;
  const { detail } = await problemOf(response.clone());
  if (mayRenew && used === token.value && refreshToken() !== null) await (await import("./sign-in/oidc.ts")).renew();
  if (used === token.value) leave(detail);
  // The edge has refused the request before it had any effect, so a write is safe to repeat.
  else if (mayRenew && token.value !== null) return sendWithToken(path, init, false);
  return response;
}

const clientAt = (prefix: string) =>
  hc<Api>(prefix, { fetch: (path: RequestInfo | URL, init?: RequestInit) => send(String(path), init) });

const client = clientAt("/");
export const { api, admin, health } = client;

export type Cluster = InferResponseType<(typeof api.clusters)[":id"]["$get"], 200>;

/** An API client whose requests go to one specific hub. */
export function hubApi(hubId: string) {
  return clientAt(`/hubs/${encodeURIComponent(hubId)}`);
}

type Good = 200 | 201 | 202;
type AnswerOf<R> =
  R extends ClientResponse<infer T, infer Status, string> ? ([Status] extends [Good] ? T : never) : never;

/** Returns the body of a successful response: `await answer(api.session.$get())`. Throws for an error status. */
export async function answer<R extends ClientResponse<unknown, number, string>>(
  call: Promise<R>,
): Promise<AnswerOf<R>> {
  const response = await call;
  if (!response.ok) throw new Refused(await problemOf(response));
  return (response.status === 204 ? null : parseExactly(await response.text())) as AnswerOf<R>;
}

export async function problemOf(response: Pick<Response, "status" | "json">): Promise<ProblemBody> {
  const said = (await response.json().catch(() => null)) as ProblemBody | null;
  if (typeof said?.detail === "string") return said;
  const { status } = response;
  return {
    type: "about:blank",
    title: "No answer",
    status,
    code: "no_answer" satisfies ErrorCode,
    detail: `a proxy in front of the edge returned HTTP ${status}`,
  };
}

/** Converts an API error or a network failure to a problem. Rethrows anything else. */
export function troubleOf(error: unknown): ProblemBody {
  if (error instanceof Refused) return error.problem;
  const isLate = error instanceof DOMException && error.name === "TimeoutError";
  if (!isLate && !(error instanceof TypeError)) throw error;
  return {
    type: "about:blank",
    title: "No connection",
    status: 0,
    code: "no_connection" satisfies ErrorCode,
    detail: "no edge answers",
  };
}
