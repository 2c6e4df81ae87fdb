/** Size limits for a request's URL, query and headers. */
import type { MiddlewareHandler } from "hono";
import { sendProblem } from "./problem.ts";

export const MAX_URL_BYTES = 8_192;
export const MAX_HEADER_BYTES = 32_768;
export const MAX_QUERY_PARAMETERS = 64;

export const requestLimits: MiddlewareHandler = async (c, next) => {
  const { url, headers } = c.req.raw;
  if (url.length > MAX_URL_BYTES) {
    const detail = `The URL exceeds the limit of ${MAX_URL_BYTES} bytes.`;
    return sendProblem(c, { status: 414, code: "uri_too_long", detail, extra: { limit: MAX_URL_BYTES } });
  }
  if (url.split("&", MAX_QUERY_PARAMETERS + 1).length > MAX_QUERY_PARAMETERS) {
    const detail = `The query exceeds the limit of ${MAX_QUERY_PARAMETERS} parameters.`;
    return sendProblem(c, { status: 400, code: "too_many_parameters", detail, extra: { limit: MAX_QUERY_PARAMETERS } });
  }
  let bytes = 0;
  for (const [name, value] of headers) bytes += name.length + value.length;
  if (bytes > MAX_HEADER_BYTES) {
    const detail = `The request headers exceed the limit of ${MAX_HEADER_BYTES} bytes.`;
    return sendProblem(c, { status: 431, code: "headers_too_large", detail, extra: { limit: MAX_HEADER_BYTES } });
  }
  return next();
};
