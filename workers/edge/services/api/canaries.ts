/** Routes that start, list, stop and clear canaries. Any one hub can carry them out. */
import { createRoute, z } from "@hono/zod-openapi";
import { asName } from "../../../../hub-core/base/input/text-fields.ts";
import { hash32 } from "../../../../hub-core/base/random.ts";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import type { AnswerTo } from "../../../../hub-core/hub/index.ts";
import { STOP_EFFECTS } from "../../../../hub-core/services/canary/answers.ts";
import { CANARY_STATES, MAX_STEPS, STOP_CAUSES } from "../../../../hub-core/services/canary/records.ts";
import { DEFAULT_PLAN } from "../../../../hub-core/services/canary/requests.ts";
import { WAIT_REASONS } from "../../../../hub-core/services/canary/verdict.ts";
import { body, idempotencyHeader, idSchema, jsonOf, problems } from "../../filters/http/index.ts";
import { ask, writeKey } from "../../hub-client/index.ts";
import { inOwnNamespace, newRoutes, reading, sendReply, sitesQuerySchema, writing } from "../route-parts.ts";

const DAY_MS = 86_400_000;

const counts = z.looseObject({ requests: z.int(), failed: z.int(), slow: z.int() });
const canarySchema = z
  .looseObject({
    namespace: z.string(),
    service: z.string(),
    version: z.string(),
    state: z.enum(CANARY_STATES),
    percent: z.number().openapi({ description: "The share of the clients that the version gets now" }),
    steps: z.array(z.number()),
    every_ms: z.int(),
    min_requests: z.int(),
    slow_ms: z.int().nullable(),
    barred_versions: z.array(z.string()).openapi({ description: "Earlier canaries have left these without clients" }),
    started_at: z.iso.datetime(),
    changed_at: z.iso.datetime(),
    next_step_at: z.iso.datetime().nullable().openapi({ description: "The earliest time, unless it has passed" }),
    waiting: z.looseObject({ reason: z.enum(WAIT_REASONS), detail: z.string() }).nullable(),
    stopped_by: z.enum(STOP_CAUSES).nullable(),
    compared: z.looseObject({ old: counts, new: counts }).openapi({ description: "During the latest step" }),
    summary: z.string(),
    stop_effect: z.enum(STOP_EFFECTS).optional().openapi({
      description: "Only if stopped. With `unmatched`, the version covers no cluster, or leaves out its pre-releases",
    }),
  })
  .openapi("Canary");

const namespace = idSchema.default(DEFAULT_NAMESPACE);
const version = asName(z.string())
  .trim()
  .regex(/^[ -~]{1,64}$/, "a version such as 2.5.0, or a range such as ^2.5, of at most 64 ASCII characters");

const startSchema = z
  .strictObject({
    namespace,
    version,
    steps: z
      .array(z.number().min(0.01).max(100))
      .max(MAX_STEPS)
      .refine(
        (steps) => steps.length > 1 && steps.at(-1) === 100 && steps.every((step, at) => step > (steps[at - 1] ?? 0)),
        "two or more rising percentages that end with 100, such as 5, 25, 50, 100",
      )
      .default([...DEFAULT_PLAN.steps]),
    every_ms: z
      .int()
      .min(1_000)
      .max(7 * DAY_MS)
      .default(DEFAULT_PLAN.everyMs)
      .openapi({ description: "The shortest duration of a step" }),
    min_requests: z
      .int()
      .min(1)
      .max(1e9)
      .default(DEFAULT_PLAN.minRequests)
      .openapi({ description: "The requests that each version needs in each step" }),
    slow_ms: z
      .int()
      .min(1)
      .max(DAY_MS)
      .optional()
      .openapi({ description: "Longer responses are slow. Default: twice the old version's p90, plus 250" }),
  })
  .openapi("StartCanary");

const stopSchema = z
  .strictObject({ namespace, version: version.optional().openapi({ description: "Needed if it has no canary" }) })
  .openapi("StopCanary");

const named = { headers: idempotencyHeader, params: z.object({ service: idSchema }) };
const responses = { 200: jsonOf<AnswerTo<"canary-start">>()(canarySchema, "The canary afterwards"), ...problems };

const getCanaries = createRoute({
  ...reading,
  operationId: "listCanaries",
  path: "/api/canaries",
  summary: "List the canaries that are running, promoted or stopped",
  request: { query: sitesQuerySchema.extend({ service: idSchema.optional() }) },
  responses: {
    200: jsonOf<AnswerTo<"canary-list">>()(z.looseObject({ canaries: z.array(canarySchema) }), "The newest is first"),
    ...problems,
  },
});

const postStart = createRoute({
  ...writing,
  operationId: "startCanary",
  path: "/api/canaries/{service}/start",
  summary: "Move a service's clients to a version step by step",
  request: { ...named, body: body(startSchema) },
  responses,
});

const postStop = createRoute({
  ...writing,
  operationId: "stopCanary",
  path: "/api/canaries/{service}/stop",
  summary: "Take all clients from a version. It needs no quorum",
  request: { ...named, body: body(stopSchema) },
  responses,
});

const deleteCanary = createRoute({
  ...writing,
  method: "delete",
  operationId: "clearCanary",
  path: "/api/canaries/{service}",
  summary: "Remove a canary that has ended, so that routing ignores versions again",
  request: { ...named, query: z.object({ namespace }) },
  responses,
});

export const canaryRoutes = newRoutes()
  .openapi(getCanaries, (c) => sendReply(c, ask(c, { kind: "canary-list", ...c.req.valid("query") })))
  .openapi(postStart, async (c) => {
    const plan = inOwnNamespace(c, c.req.valid("json"));
    const reply = await ask(c, {
      kind: "canary-start",
      id: idOf(writeKey(c), plan),
      ...c.req.valid("param"),
      namespace: plan.namespace,
      version: plan.version,
      steps: plan.steps,
      everyMs: plan.every_ms,
      minRequests: plan.min_requests,
      slowMs: plan.slow_ms ?? null,
    });
    return sendReply(c, reply);
  })
  .openapi(postStop, async (c) => {
    const asked = { ...c.req.valid("param"), ...inOwnNamespace(c, c.req.valid("json")) };
    return sendReply(c, ask(c, { kind: "canary-stop", id: idOf(writeKey(c), asked), ...asked }));
  })
  .openapi(deleteCanary, (c) =>
    sendReply(c, ask(c, { kind: "canary-clear", ...c.req.valid("param"), ...inOwnNamespace(c, c.req.valid("query")) })),
  );

/** A repeated request names the same run, also at another hub. A key that is reused for another plan does not. */
function idOf(key: string, asked: object): string {
  return [key, JSON.stringify(asked)].map((text) => hash32(text).toString(36)).join("");
}
