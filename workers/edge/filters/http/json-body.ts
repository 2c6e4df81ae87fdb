/**
 * Parses JSON request bodies. It accepts UTF-8, and UTF-16 with a byte order mark.
 * `c.req.valid("json")` has ordinary numbers. Handlers that store user values use `exactBody`, which keeps all digits.
 */
import type { Context, MiddlewareHandler } from "hono";
import { decodeText } from "../../../../hub-core/base/input/decode-text.ts";
import { jsonMistake, repeatedName } from "../../../../hub-core/base/input/json-mistake.ts";
import { jsonFacts, parseExactly } from "../../../../hub-core/base/json/exact-json.ts";
import { answered, type Problem, type Refusal, type Reply, refused } from "../../../../hub-core/base/problem.ts";
import type { Json } from "../../../../hub-core/base/types.ts";
import type { ApiRequest } from "../../hub-client/index.ts";
import type { EdgeEnv } from "../edge-env.ts";

export const NOT_JSON = refused(415, "unsupported_media_type", "send application/json");

/** The media types that Hono's validators accept as JSON. */
const JSON_TYPE = /^application\/([a-z.-]+\+)?json(;\s*[a-z\d-]+=[^;]+)*$/i;

interface Body {
  readonly plain: Json;
  /** Has the exact digits of the numbers (see `exact-json.ts`). */
  readonly exact: Json;
}

/** The body of an operation. Like Hono's validators, it takes an absent body for `{}`. */
export async function jsonOfRequest(req: ApiRequest): Promise<Reply<Body>> {
  const type = req.header("content-type");
  if (type) return JSON_TYPE.test(type) ? read(req) : NOT_JSON;
  return (await req.bytes()).length > 0 ? NOT_JSON : answered({ plain: {}, exact: {} });
}

/** Context variables: the body with exact numbers, or the error from parsing it. */
export interface BodyVariables {
  exactBody?: Json;
  badBody?: Problem;
}

/** Lets Hono's validators use `read`. It reads lazily, because many clients send a content type even without a body. */
export const jsonBody: MiddlewareHandler<EdgeEnv> = async (c, next) => {
  let whole: Promise<never> | undefined;
  c.req.json = () => {
    whole ??= read(c.req).then((body) => {
      if (!body.ok) {
        // Hono's validator swallows the thrown error, so store the problem in the context.
        c.set("badBody", body.problem);
        throw new Error(body.problem.detail);
      }
      c.set("exactBody", body.value.exact);
      return body.value.plain as never;
    });
    return whole;
  };
  return next();
};

/** The body with the exact digits of its numbers. Undefined if there was no body. */
export function exactBody(c: Context<EdgeEnv>): Json | undefined {
  return c.get("exactBody");
}

async function read(req: ApiRequest): Promise<Reply<Body>> {
  const decoded = decodeText(await req.bytes());
  if (!decoded.ok) return invalidJson(decoded.reason);
  const { text } = decoded;
  // Forwarding to another edge sends the decoded text.
  req.text = () => Promise.resolve(text);
  let plain: Json;
  try {
    plain = JSON.parse(text) as Json;
  } catch (error) {
    return invalidJson(jsonMistake(error as SyntaxError));
  }
  const { names, losesDigits } = jsonFacts(text);
  try {
    // `JSON.parse` drops duplicate names, so a higher count in the text reveals one.
    const repeated = names > namesIn(plain) ? repeatedName(text) : null;
    return repeated ? invalidJson(repeated) : answered({ plain, exact: losesDigits ? parseExactly(text) : plain });
  } catch (error) {
    // A RangeError is a stack overflow from deep nesting, which the schemas reject with a clear message.
    if (!(error instanceof RangeError)) throw error;
    return answered({ plain, exact: plain });
  }
}

/** Counts property names recursively. Plain loops are ten times faster than `Object.values`. */
function namesIn(value: Json): number {
  let names = 0;
  if (typeof value !== "object" || value === null) return names;
  if (Array.isArray(value)) {
    for (const each of value) names += namesIn(each);
    return names;
  }
  const members = value as Readonly<Record<string, Json>>;
  for (const name in members) names += 1 + namesIn(members[name] as Json);
  return names;
}

function invalidJson(reason: string): Refusal {
  return refused(400, "invalid_json", `the body is not JSON: ${reason}`);
}
