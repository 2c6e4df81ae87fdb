/** The operations on strong and eventual keys. */
import { createRoute } from "@hono/zod-openapi";
import type { Problem, Refusal, Reply } from "../../../../../hub-core/base/problem.ts";
import { GLOBAL_GROUP } from "../../../../../hub-core/base/wire/log.ts";
import type { ReplyTo } from "../../../../../hub-core/hub/index.ts";
import type { Fence } from "../../../../../hub-core/protocols/consensus/requests.ts";
import { type EventualOp, eventualOpSchema } from "../../../../../hub-core/protocols/state/index.ts";
import { keysOutside, prefixOutside, requires } from "../../../filters/auth/index.ts";
import type { Call } from "../../../filters/edge-env.ts";
import { invalid, invalidInput, jsonFault, refusal } from "../../../filters/http/index.ts";
import { operation, routesOf } from "../../../filters/operation.ts";
import { ask, type HubContext, NEAREST, writeKey } from "../../../hub-client/index.ts";
import * as described from "./descriptions.ts";
import { isUnknown } from "./key-rules.ts";
import { oversizedValue } from "./keys.ts";
import { leaseOutside } from "./lease-outside.ts";
import { type ConditionalHeaders, expectationOf } from "./preconditions.ts";

export const listKeys = operation(described.listKeys, async (c, { query }) => {
  const { consistency, scope: group = GLOBAL_GROUP, ...page } = query;
  const outside = prefixOutside(c, page.prefix);
  if (outside) return refusal(outside);
  if (consistency === "eventual")
    return onlyStrong({ "query.scope": group }) ?? ask(c, { kind: "state-eventual-list", ...page });
  const { prefix, limit, cursor } = page;
  const question = { kind: "state-list", group, consistency, prefix, limit, ...(cursor && { cursor }) } as const;
  return ask(c, question);
});

export const listConflicts = operation(described.listConflicts, async (c, { query }) => {
  const outside = prefixOutside(c, query.prefix);
  return outside ? refusal(outside) : ask(c, { kind: "state-conflicts", ...query });
});

/** Falls back to the eventual key only if no strong key exists and `linearizable` was not requested. */
export const getKey = operation(described.getKey, async (c, { params: { key }, query }) => {
  const { consistency, scope: group = GLOBAL_GROUP } = query;
  const outside = keysOutside(c, key);
  if (outside) return refusal(outside);
  if (consistency === "eventual") return onlyStrong({ "query.scope": group }) ?? getEventual(c, key);
  const question = { kind: "state-get", group, key, consistency: consistency ?? "linearizable" } as const;
  const strong = await ask(c, question);
  if (consistency === "linearizable" || !isUnknown(strong)) return withEtag(c, strong);
  const eventual = await getEventual(c, key);
  // A region's keys must not depend on another region that may never return.
  const isOfRegion = group !== GLOBAL_GROUP && !eventual.ok && eventual.problem.code === "records_missing";
  return isUnknown(eventual) || isOfRegion ? strong : eventual;
});

export const putKey = operation(described.putKey, async (c, { params: { key }, query, headers, exact: value }) => {
  const { consistency, scope: group = GLOBAL_GROUP, fence, lease } = query;
  const outside = keysOutside(c, key, ...keysOf(fence)) ?? (lease && (await leaseOutside(c, group, lease)));
  if (outside) return refusal(outside);
  const tooDeep = jsonFault(value, Number.POSITIVE_INFINITY);
  if (tooDeep !== null) return refusal(invalid([{ path: "body", message: tooDeep }]));
  if (consistency === "eventual") {
    const misplaced = onlyStrong({ "query.scope": group, "query.fence": fence, "query.lease": lease }, headers);
    if (misplaced) return misplaced;
    const write = eventualOpSchema.safeParse(value);
    return write.success ? putEventual(c, key, write.data) : refusal(invalidInput("json", write.error));
  }
  const oversized = oversizedValue(value);
  if (oversized) return oversized;
  const expect = expectationOf(headers);
  const idempotencyKey = writeKey(c);
  const conditions = { ...(expect && { expect }), ...(fence && { fence }), ...(lease && { lease }) };
  const question = { kind: "state-put", ...conditions, group, key, value, idempotencyKey } as const;
  return withEtag(c, await ask(c, question));
});

export const deleteKey = operation(described.deleteKey, async (c, { params: { key }, query, headers }) => {
  const { consistency, scope: group = GLOBAL_GROUP, fence } = query;
  const outside = keysOutside(c, key, ...keysOf(fence));
  if (outside) return refusal(outside);
  if (consistency === "eventual")
    return onlyStrong({ "query.scope": group, "query.fence": fence }, headers) ?? deleteEventual(c, key);
  const expect = expectationOf(headers);
  const idempotencyKey = writeKey(c);
  const conditions = { ...(expect && { expect }), ...(fence && { fence }) };
  const question = { kind: "state-delete", ...conditions, group, key, idempotencyKey } as const;
  const reply = await ask(c, question);
  if (reply.ok || !isUnknown(reply) || expect || fence) return reply;
  // A hint is not worth a wait for starting hubs, or a call to another region.
  const eventual = await ask(c, { kind: "state-eventual-get", key }, { to: NEAREST, withinMs: HINT_WITHIN_MS });
  if (!eventual.ok) return reply;
  const detail = `"${key}" is an eventual key (${eventual.value.type}), not a strong one. Delete it with consistency=eventual.`;
  return refusal({ ...reply.problem, detail, extra: { ...reply.problem.extra, eventual_type: eventual.value.type } });
});

/** `listConflicts` must precede `getKey`, which would also match its path. */
export const KEY_OPERATIONS = [listKeys, listConflicts, getKey, putKey, deleteKey] as const;

const EMPTY_KEY: Problem = invalid([
  { path: "param.key", message: "must not be empty: /api/state/{key}, or /api/state?prefix= for a list" },
]);

/** An empty key gets a helpful 400 instead of a 404. */
export const EMPTY_KEY_OPERATIONS = (["get", "put", "delete"] as const).map((method) => {
  const route = createRoute({ hide: true, method, path: "/api/state/", middleware: requires("viewer"), responses: {} });
  return operation(route, () => refusal(EMPTY_KEY));
});

export const stateRoutes = routesOf(KEY_OPERATIONS).route("/", routesOf(EMPTY_KEY_OPERATIONS));

function withEtag<R extends Reply<{ readonly version: unknown }>>(c: Call, reply: R): R {
  if (reply.ok && typeof reply.value.version === "number") c.header("etag", `"${reply.value.version}"`);
  return reply;
}

/** A fence reveals the state of its key, so the caller needs access to that key too. */
function keysOf(fence: Fence | undefined): readonly string[] {
  return fence === undefined ? [] : [fence.key];
}

/** Rejects options that apply only to strong keys. `scope=global` is allowed, because eventual keys are global. */
function onlyStrong(query: Readonly<Record<string, unknown>>, headers: ConditionalHeaders = {}): Refusal | null {
  const given = { ...query, "header.if-match": headers["if-match"], "header.if-none-match": headers["if-none-match"] };
  const misplaced = Object.entries(given).filter(([, value]) => value !== undefined && value !== GLOBAL_GROUP);
  if (misplaced.length === 0) return null;
  const message = "applies only to strong keys: remove it, or remove consistency=eventual";
  return refusal(invalid(misplaced.map(([path]) => ({ path, message }))));
}

const WITHIN_MS = 6_000;
const HINT_WITHIN_MS = 1_000;

function putEventual(c: HubContext, key: string, op: EventualOp): Promise<ReplyTo<"state-eventual-put">> {
  return ask(c, { kind: "state-eventual-put", key, op, idempotencyKey: writeKey(c) }, { withinMs: WITHIN_MS });
}

function deleteEventual(c: HubContext, key: string): Promise<ReplyTo<"state-eventual-delete">> {
  return ask(c, { kind: "state-eventual-delete", key, idempotencyKey: writeKey(c) }, { withinMs: WITHIN_MS });
}

function getEventual(c: HubContext, key: string): Promise<ReplyTo<"state-eventual-get">> {
  return ask(c, { kind: "state-eventual-get", key });
}
