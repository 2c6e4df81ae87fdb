/** Routes that read the effective configuration and change it by ballot. */
import { createRoute, OpenAPIHono } from "@hono/zod-openapi";
import { type Refusal, type Reply, refused } from "../../../../../hub-core/base/problem.ts";
import type { DurationMs, Json } from "../../../../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../../../../hub-core/base/wire/log.ts";
import { type AnswerTo, CONFIG_KEY } from "../../../../../hub-core/hub/index.ts";
import { sleep } from "../../../../../lib/waits.ts";
import { requires } from "../../../filters/auth/index.ts";
import type { EdgeEnv } from "../../../filters/edge-env.ts";
import {
  body,
  idempotencyHeader,
  jsonOf,
  mustNotBeEmpty,
  problems,
  refuseInvalid,
  sendProblem,
} from "../../../filters/http/index.ts";
import { ask, GROUP, type HubContext, type Plan, reading, writeKey } from "../../../hub-client/index.ts";
import { agreedSchema, configSchema, type Decided, decidedSchema } from "./schemas.ts";

const admin = { tags: ["Administration"], middleware: requires("admin") };

const getConfig = createRoute({
  ...admin,
  operationId: "getConfig",
  method: "get",
  path: "/admin/config",
  summary: "Get a hub's effective configuration and the runtime overrides",
  responses: { 200: jsonOf<AnswerTo<"config">>()(configSchema, "The configuration, without secrets"), ...problems },
});

const putConfig = createRoute({
  ...admin,
  middleware: [admin.middleware, mustNotBeEmpty] as const,
  operationId: "putConfig",
  method: "put",
  path: "/admin/config",
  summary: "Replace the runtime overrides on all hubs, by a ballot of the global group",
  request: { headers: idempotencyHeader, body: body(agreedSchema) },
  responses: {
    200: jsonOf<Decided>()(decidedSchema, "The change is committed"),
    202: jsonOf<Decided>()(decidedSchema, "The ballot is still pending. Poll the proposal for its result"),
    ...problems,
  },
});

/** How long to wait for a ballot. Hubs vote one second after it opens, so that operators can vote first. */
const DECIDED_WITHIN_MS: DurationMs = 6_000;
const POLL_MS: DurationMs = 200;

interface Decision {
  readonly key: string;
  readonly value: Json;
  readonly idempotencyKey: string;
  /** Set when the decision is restored from a backup. */
  readonly isRestored?: true;
}

export const decisionsRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid })
  .openapi(getConfig, async (c) => {
    const reply = await ask(c, { kind: "config" });
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json(reply.value, 200);
  })
  .openapi(putConfig, async (c) => {
    const decision = { key: CONFIG_KEY, value: c.req.valid("json") as Json, idempotencyKey: writeKey(c) };
    const reply = await decide(c, decision);
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json(reply.value, reply.status === 200 ? 200 : 202);
  });

/** Opens a ballot and waits. Returns 200 if committed, 202 if still pending, or 409 with the voters' reasons. */
export async function decide(c: HubContext, decision: Decision, to: Plan = GROUP): Promise<Reply<Decided>> {
  const ballot = { kind: "proposal-create", proposalKind: "ballot", group: GLOBAL_GROUP, ...decision } as const;
  const opened = await ask(c, ballot, { to });
  if (!opened.ok) return opened;
  const { proposal_id: proposalId } = opened.value;
  const until = Date.now() + DECIDED_WITHIN_MS;
  const instead = reading(c, `/api/consensus/proposals/${encodeURIComponent(proposalId)}`);
  for (;;) {
    const seen = await ask(c, { kind: "proposal-get", proposalId }, { to, instead });
    const proposal = seen.ok ? seen.value : opened.value;
    const { state } = proposal;
    if (state === "committed") return { ok: true, status: 200, value: { ...proposal, state } };
    if (state !== "pending") return refusedBy(state, proposal);
    if (Date.now() >= until) return { ok: true, status: 202, value: { ...proposal, state } };
    await sleep(POLL_MS);
  }
}

function refusedBy(state: "rejected" | "expired", { proposal_id, votes }: AnswerTo<"proposal-get">): Refusal {
  const against = votes
    .filter(({ vote }) => vote === "no")
    .map(({ hub_id, reason }) => `${hub_id}: ${reason ?? "no reason"}`);
  const detail = `the hubs did not agree (${state}); nothing has changed. ${against.join("; ")}`.trim();
  return refused(409, state, detail, { proposal_id });
}
