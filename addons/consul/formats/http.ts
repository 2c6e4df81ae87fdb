/** The conventions that all endpoints of Consul's HTTP API share. */
import { TOKEN_HEADER } from "../../../lib/http/bearer-token.ts";

export interface ConsulRequest {
  readonly method: string;
  /** The decoded path after `/v1/`. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly body: Uint8Array;
}

/** A response whose headers can still be extended cheaply. */
export interface EncodedAnswer<Body = string | Uint8Array<ArrayBuffer>> {
  readonly status: number;
  readonly headers: Record<string, string>;
  readonly body: Body | null;
}

const PLAIN_TEXT = "text/plain; charset=utf-8";

/** Consul reports errors as plain text, which its clients show to their users. */
export class ConsulError extends Error {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;

  constructor(status: number, message: string, headers: Readonly<Record<string, string>> = {}) {
    super(message);
    this.status = status;
    this.headers = headers;
  }

  encode(): EncodedAnswer {
    const headers = { "content-type": PLAIN_TEXT, "x-content-type-options": "nosniff", ...this.headers };
    return { status: this.status, headers, body: this.message };
  }

  /** Go's client retries only after 500. The agent needs the true status to fail over, and converts it afterwards. */
  forClient(): ConsulError {
    return isUnavailable(this.status) ? new ConsulError(500, this.message, this.headers) : this;
  }

  toResponse(): Response {
    const { body, ...init } = this.encode();
    return new Response(body, init);
  }
}

export function isUnavailable(status: number): boolean {
  return status >= 502 && status <= 504;
}

/** Terraform splits its state only after an error with the words "too large". */
export function tooLarge(what: string, maxBytes: number): ConsulError {
  return new ConsulError(413, `${what} is too large. The limit is ${maxBytes} bytes.`);
}

/**
 * Go's server redirects to the path without repeated slashes. Its client repeats a write there as a read, so this
 * serves the clean path at once. An escaped slash is kept.
 */
export function cleanPath(pathname: string): string {
  return pathname.replace(/\/{2,}/g, "/");
}

export function notSupported(what: string, advice = "See docs/guides/integrations/consul.md."): ConsulError {
  return new ConsulError(501, `MPREG does not support ${what}. ${advice}`);
}

export function consulRequest(method: string, url: URL, body: Uint8Array): ConsulRequest {
  try {
    const path = decodeURIComponent(cleanPath(url.pathname)).slice("/v1/".length);
    return { method: method === "HEAD" ? "GET" : method, path, query: url.searchParams, body };
  } catch {
    throw new ConsulError(400, "The path has an invalid percent escape. Write a percent sign as %25.");
  }
}

/** The Authorization header that means the same as the token of a Consul client. Some send an empty token for none. */
export function authorizationOf(headers: Pick<Headers, "get">, query: URLSearchParams | null): string | null {
  const token = query?.get("token")?.trim() || headers.get("x-consul-token");
  return headers.get(TOKEN_HEADER) ?? (token ? `Bearer ${encodeURI(token)}` : headers.get("authorization"));
}

/** Keys have the form `GET kv/*`. The star stands for the rest of the path, which may contain slashes. */
export type Endpoints<Handler> = Readonly<Record<string, Handler>>;

interface Pattern {
  readonly key: string;
  readonly expected: string;
  readonly start: string;
  readonly hasStar: boolean;
}

const patterns = new WeakMap<Endpoints<unknown>, readonly Pattern[]>();

function patternsOf(endpoints: Endpoints<unknown>): readonly Pattern[] {
  return patterns.getOrInsertComputed(endpoints, () =>
    Object.keys(endpoints).map((key) => {
      const [expected = "", pattern = ""] = key.split(" ");
      return { key, expected, start: pattern.replace("*", ""), hasStar: pattern.endsWith("*") };
    }),
  );
}

/** Returns null for an unknown path. Throws 405 if the path exists only with other methods. */
export function findEndpoint<Handler>(
  endpoints: Endpoints<Handler>,
  { method, path }: ConsulRequest,
): { readonly handler: Handler; readonly name: string } | null {
  const allowed: string[] = [];
  const folder = `${path}/`;
  for (const { key, expected, start, hasStar } of patternsOf(endpoints)) {
    if (!(hasStar ? folder.startsWith(start) : path === start)) continue;
    if (expected === method) return { handler: endpoints[key] as Handler, name: path.slice(start.length) };
    allowed.push(expected);
  }
  if (allowed.length === 0) return null;
  throw new ConsulError(405, `method ${method} not allowed`, { allow: ["OPTIONS", ...allowed].join() });
}

export interface ConsulAnswer {
  readonly status?: number;
  /** Bytes are sent as they are, and anything else as JSON. */
  readonly body?: unknown;
  /** The result of `jsonOf`, instead of `body`. */
  readonly json?: string;
  /** The `X-Consul-Index` of an endpoint that supports blocking queries. 0 for other reads of replicated data. */
  readonly index?: number;
  /** For how long the region has been cut off, if it is. */
  readonly cutOffMs?: number | undefined;
}

export function jsonOf(body: unknown, query: URLSearchParams | null): string {
  return query?.has("pretty") ? `${JSON.stringify(body, null, 4)}\n` : JSON.stringify(body);
}

export function encodeAnswer(
  { status = 200, body, json, index, cutOffMs }: ConsulAnswer,
  query: URLSearchParams | null,
): EncodedAnswer {
  const headers: Record<string, string> = {};
  if (index !== undefined) {
    if (index > 0) headers["x-consul-index"] = String(index);
    // Consul's Go client rejects a response without these two headers.
    headers["x-consul-knownleader"] = String(cutOffMs === undefined);
    headers["x-consul-lastcontact"] = String(Math.max(0, Math.round(cutOffMs ?? 0)));
  }
  if (body === undefined && json === undefined) return { status, headers, body: null };
  const isBytes = body instanceof Uint8Array;
  headers["content-type"] = isBytes ? PLAIN_TEXT : "application/json";
  return { status, headers, body: isBytes ? new Uint8Array(body) : (json ?? jsonOf(body, query)) };
}

export function responseOf(answer: ConsulAnswer, { query }: ConsulRequest): Response {
  const { body, ...init } = encodeAnswer(answer, query);
  return new Response(body, init);
}
