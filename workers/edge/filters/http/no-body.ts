/** Handles empty bodies. Many clients send a content type with every request, even without a body. */
import type { MiddlewareHandler } from "hono";
import { invalid } from "../../../../lib/http/problem.ts";
import type { Call, EdgeEnv } from "../edge-env.ts";
import { type Check, checkOf } from "./check.ts";

/** For routes with an optional body: treats an empty body as absent instead of as invalid JSON. */
export const mayBeEmpty: MiddlewareHandler<EdgeEnv> = async (c, next) => {
  const { raw } = c.req;
  if (c.req.header("content-type") !== undefined && (await isEmpty(c))) {
    const headers = new Headers(raw.headers);
    headers.delete("content-type");
    c.req.raw = new Request(raw.url, { method: raw.method, headers });
  }
  return next();
};

/** Rejects an empty body. Needed where `{}` is valid, because the validator treats a missing body as `{}`. */
export const mustNotBeEmpty: Check = checkOf(async (c) =>
  (await isEmpty(c)) ? invalid([{ path: "body", message: "is missing" }]) : null,
);

async function isEmpty({ req }: Call): Promise<boolean> {
  return (await req.bytes()).length === 0;
}
