/**
 * An operation is one call of the API as a typed function, together with its description. It knows nothing of the
 * transport, so HTTP, sessions and the direct path all run the same code.
 */
import { OpenAPIHono, type RouteConfig, type z } from "@hono/zod-openapi";
import type { Context } from "hono";
import { getQueryParams } from "hono/utils/url";
import { answered, type Refusal, type Reply } from "../../../hub-core/base/problem.ts";
import type { Json } from "../../../hub-core/base/types.ts";
import { TextStream } from "../../../lib/http/text-stream.ts";
import type { Awaitable } from "../../base/awaitable.ts";
import type { ApiRequest } from "../hub-client/index.ts";
import { type Declared, permissionOf } from "./auth/index.ts";
import type { Call, EdgeEnv } from "./edge-env.ts";
import { type Check, invalidInput, jsonOfRequest, refusal, sendProblem, unknownParameter } from "./http/index.ts";

interface JsonBody {
  readonly required: boolean;
  readonly content: { "application/json": { schema: z.ZodType } };
}

/** The result of `createRoute`. Only a JSON body is supported. */
interface Description extends RouteConfig {
  readonly middleware: Check | Check[];
  readonly request?: {
    readonly query?: z.ZodObject;
    readonly params?: z.ZodObject;
    readonly headers?: z.ZodObject;
    readonly body?: JsonBody;
  };
  getRoutingPath(): string;
}

type JsonIn<Part> = Part extends { content: { "application/json": { schema: infer S } } } ? z.output<S> : never;
type Parsed<D, Part extends string> = D extends { request: Record<Part, infer S> }
  ? Record<Part, z.output<S>>
  : unknown;

/** The validated parts of a request. `exact` is the body with the exact digits of its numbers, for user values. */
type Input<D> = Parsed<D, "query"> &
  Parsed<D, "params"> &
  Parsed<D, "headers"> &
  (D extends { request: { body: infer Body } } ? { json: JsonIn<Body>; exact: Json } : unknown);

type Success<Responses> = JsonIn<Responses[keyof Responses & (200 | 201 | 202)]>;
type Output<Responses> = [Success<Responses>] extends [never] ? unknown : Success<Responses>;

export interface Operation<D extends Description = Description, Result = Awaitable<Reply | Response>> {
  readonly route: D;
  /** Expects an authorized caller and valid input. Only the stream of another edge is returned as a `Response`. */
  run(c: Call, input: Input<D>): Result;
  /** The statuses of success. The first one replaces any other that a hub returns. */
  readonly statuses: readonly number[];
  readonly checks: readonly Check[];
}

export function operation<D extends Description, Result extends Awaitable<Reply<Output<D["responses"]>> | Response>>(
  route: D,
  run: (c: Call, input: Input<D>) => Result,
): Operation<D, Result> {
  const statuses = Object.keys(route.responses).map(Number);
  return { route, run, statuses: statuses.filter((status) => status < 300), checks: [route.middleware].flat() };
}

/**
 * The phases authorize, validate and operate. `params` are the decoded parameters of the path. A caller that has
 * built the body itself passes it as `json`, so that it is not parsed again.
 */
export async function perform(operation: Operation, c: Call, params: object, json?: Json): Promise<Reply | Response> {
  const { route, checks, statuses } = operation;
  for (const { check } of checks) {
    // Most checks are synchronous, and each `await` takes about as long as such a check.
    const checked = check(c);
    const problem = checked && (await checked);
    if (problem) return refusal(problem);
  }
  const input: Parts = {};
  const { query, params: path, headers, body } = route.request ?? {};
  const unknown = unknownParameter(route.method, c.req.url, query);
  if (unknown) return refusal(unknown);
  // This is the order of Hono's validators, which the other routes use.
  const invalid =
    (query && parse(input, "query", query, queryIn(c.req.url))) ??
    (path && parse(input, "params", path, params)) ??
    (headers && parse(input, "headers", headers, headersIn(headers, c.req))) ??
    (body && (await parseBody(input, body, c.req, json)));
  if (invalid) return invalid;
  const result = await operation.run(c, input);
  if (result instanceof Response || !result.ok || statuses.includes(result.status)) return result;
  return answered(result.value, statuses[0]);
}

/** The name of each part of the input in error messages. */
const TARGETS = { query: "query", params: "param", headers: "header", json: "json" } as const;
type Parts = Partial<Record<keyof typeof TARGETS | "exact", unknown>>;

/** Adds a part to `input`, or returns the reason why it is invalid. */
function parse(input: Parts, part: keyof typeof TARGETS, schema: z.ZodType, given: unknown): Refusal | null {
  const parsed = schema.safeParse(given);
  input[part] = parsed.data;
  return parsed.success ? null : refusal(invalidInput(TARGETS[part], parsed.error));
}

async function parseBody(input: Parts, body: JsonBody, req: ApiRequest, json?: Json): Promise<Refusal | null> {
  // Many clients send a content type even without a body.
  const known = json === undefined && !body.required && (await req.bytes()).length === 0 ? {} : json;
  const read = known === undefined ? await jsonOfRequest(req) : answered({ plain: known, exact: known });
  if (!read.ok) return read;
  input.exact = read.value.exact;
  return parse(input, "json", body.content["application/json"].schema, read.value.plain);
}

/** A repeated parameter becomes a list, which the schema of a single value refuses. */
function queryIn(url: string): object {
  if (!url.includes("?")) return {};
  const query: Record<string, string | string[]> = getQueryParams(url) as Record<string, string[]>;
  for (const name in query) if (query[name]?.length === 1) query[name] = query[name][0] as string;
  return query;
}

function headersIn({ shape }: z.ZodObject, req: ApiRequest): object {
  const headers: Record<string, string | undefined> = {};
  for (const name in shape) headers[name] = req.header(name);
  return headers;
}

/** Serves operations over HTTP, and adds them to the OpenAPI document and to the type of the client. */
export function routesOf<const Operations extends readonly Operation[]>(operations: Operations) {
  const routes = new OpenAPIHono<EdgeEnv>();
  for (const operation of operations) {
    const { middleware: _, hide, ...route } = operation.route;
    if (!hide) routes.openAPIRegistry.registerPath(route);
    const handler = async (c: Context<EdgeEnv>) => responseOf(c, route, await perform(operation, c, c.req.param()));
    const { permission, openPath } = (operation.checks.find(permissionOf) as Declared | undefined) ?? {};
    routes.on(route.method, operation.route.getRoutingPath(), Object.assign(handler, { permission, openPath }));
  }
  type Entries = { [I in keyof Operations]: { route: Operations[I]["route"]; handler: never } };
  return routes as ReturnType<typeof routes.openapiRoutes<Entries>>;
}

function responseOf(
  c: Context<EdgeEnv>,
  { responses }: Pick<RouteConfig, "responses">,
  result: Reply | Response,
): Response {
  if (result instanceof Response) return result;
  if (!result.ok) return sendProblem(c, result.problem);
  if (result.value instanceof TextStream) return result.value.response();
  const status = result.status as 200;
  return "content" in (responses[status] ?? {}) ? c.json(result.value, status) : c.body(null, status);
}
