/** Size limits for a request's URL, query and headers. */
import type { MiddlewareHandler } from "hono";
import type { Problem } from "../../../../hub-core/base/problem.ts";
import { headOf, type RequestHead } from "../../../../lib/http/request-head.ts";
import { sendProblem } from "./problem.ts";

export const MAX_URL_BYTES = 8_192;
export const MAX_HEADER_BYTES = 32_768;
export const MAX_QUERY_PARAMETERS = 64;

export const requestLimits: MiddlewareHandler = async (c, next) => {
  const problem = exceededLimit(headOf(c.req.raw));
  return problem ? sendProblem(c, problem) : next();
};

export function exceededLimit({ url, headers }: RequestHead): Problem | null {
  if (url.length > MAX_URL_BYTES) {
    const detail = `The URL exceeds the limit of ${MAX_URL_BYTES} bytes.`;
    return { status: 414, code: "uri_too_long", detail, extra: { limit: MAX_URL_BYTES } };
  }
  if (parametersIn(url) > MAX_QUERY_PARAMETERS) {
    const detail = `The query exceeds the limit of ${MAX_QUERY_PARAMETERS} parameters.`;
    return { status: 400, code: "too_many_parameters", detail, extra: { limit: MAX_QUERY_PARAMETERS } };
  }
  if (headers.bytes > MAX_HEADER_BYTES) {
    const detail = `The request headers exceed the limit of ${MAX_HEADER_BYTES} bytes.`;
    return { status: 431, code: "headers_too_large", detail, extra: { limit: MAX_HEADER_BYTES } };
  }
  return null;
}

/** A code unit takes at most three bytes, so short text need not be encoded. */
export function fitsUtf8(text: string, maxBytes: number): boolean {
  return 3 * text.length <= maxBytes || new TextEncoder().encode(text).length <= maxBytes;
}

function parametersIn(url: string): number {
  let count = 1;
  for (let at = url.indexOf("&"); at >= 0; at = url.indexOf("&", at + 1)) count += 1;
  return count;
}
