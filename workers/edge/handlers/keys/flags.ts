/** Reads a key from the edge's own copy, so that a visitor neither waits for a hub nor fails with it. */
import { createRoute, z } from "@hono/zod-openapi";
import { parseExactly } from "../../../../hub-core/base/json/exact-json.ts";
import { RECORDS_MISSING } from "../../../../hub-core/base/missing-records.ts";
import { answered, type Reply, refused } from "../../../../hub-core/base/problem.ts";
import type { DurationMs } from "../../../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../../../hub-core/base/wire/log.ts";
import { TOKEN_REVOKED } from "../../../../hub-core/hub/index.ts";
import { within } from "../../../../lib/waits.ts";
import { keysOutside, requires } from "../../filters/auth/index.ts";
import type { Call } from "../../filters/edge-env.ts";
import { jsonOf, problems, syncedSchema } from "../../filters/http/index.ts";
import { operation, refusal, routesOf } from "../../filters/operation.ts";
import { ask, reading } from "../../hub-client/index.ts";
import { decodable, isUnknown, keySchema } from "./state/index.ts";

/** Leaves time to get past one silent hub. */
const HUBS_WITHIN_MS: DurationMs = 4_000;
const NO_COPY = refused(
  503,
  "hub_unreachable",
  "This edge has no copy of the flag, and no hub answers. Use your fallback value, and retry.",
);

const flagSchema = z
  .object({
    key: z.string(),
    exists: z.boolean(),
    value: z.unknown().openapi({ description: "Null if the key does not exist" }),
    data_age_ms: z.number().nullable().openapi({
      description:
        "Time since a hub confirmed the edge's copy. Null if the edge has made a stale read at a hub instead",
    }),
    synced: syncedSchema,
    version: z.number().optional().openapi({ description: "Only after a stale read of a strong key" }),
  })
  .openapi("Flag");
type Flag = z.output<typeof flagSchema>;

const described = createRoute({
  operationId: "getFlag",
  method: "get",
  path: "/api/flags/:key{[^]+}",
  tags: ["State"],
  summary: "Get the last known value of a global key from the edge's copy",
  middleware: [decodable, requires("viewer")],
  request: { params: z.object({ key: keySchema }) },
  responses: { 200: jsonOf<Flag>()(flagSchema, "The flag, even if its key does not exist"), ...problems },
});

const getFlag = operation(described, async (c, { params: { key } }): Promise<Reply<Flag>> => {
  const outside = keysOutside(c, key);
  if (outside) return refusal(outside);
  const held = c.env.addressed === null ? await c.env.sync.flag(c.env.client, key) : null;
  const verdict = c.env.verdict();
  if (verdict === "revoked") return TOKEN_REVOKED;
  const usable = verdict === "valid" || verdict === "unnamed" ? held : null;
  // The hub also checks the token.
  const reply = (usable?.needsHub === false ? null : await within(HUBS_WITHIN_MS, readAtHubs(c, key))) ?? NO_COPY;
  if (usable && !reply.ok && reply.problem.status >= 500) {
    const { json, heardAt } = usable;
    const data_age_ms = Math.max(0, Math.round(Date.now() - heardAt));
    const mark = reply.problem.code === RECORDS_MISSING && { synced: false };
    return answered({ key, exists: json !== null, value: parseExactly(json ?? "null"), data_age_ms, ...mark });
  }
  return verdict === "named" && !reply.ok ? TOKEN_REVOKED : reply;
});

async function readAtHubs(c: Call, key: string): Promise<Reply<Flag>> {
  // Another region may run a build without this route.
  const as = (consistency: string) => ({
    instead: reading(c, `/api/state/${encodeURIComponent(key)}?consistency=${consistency}`),
  });
  const strong = await ask(c, { kind: "state-get", group: GLOBAL_GROUP, key, consistency: "stale" }, as("stale"));
  const reply = isUnknown(strong) ? await ask(c, { kind: "state-eventual-get", key }, as("eventual")) : strong;
  if (!reply.ok) return isUnknown(reply) ? answered({ key, exists: false, value: null, data_age_ms: null }) : reply;
  const { value, version } = reply.value;
  const mark = "synced" in reply.value && { synced: false };
  return answered({
    key,
    exists: true,
    value,
    data_age_ms: null,
    ...mark,
    ...(typeof version === "number" && { version }),
  });
}

export const flagRoutes = routesOf([getFlag]);
