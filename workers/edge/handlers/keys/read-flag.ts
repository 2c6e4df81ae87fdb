/** Reads a key from the edge's own copy, so that a visitor neither waits for a hub nor fails with it. */
import { parseExactly } from "../../../../hub-core/base/json/exact-json.ts";
import { RECORDS_MISSING } from "../../../../hub-core/base/missing-records.ts";
import { answered, type Refusal, type Reply, refused } from "../../../../hub-core/base/problem.ts";
import type { DurationMs } from "../../../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../../../hub-core/base/wire/log.ts";
import { TOKEN_REVOKED } from "../../../../hub-core/hub/index.ts";
import { keysOutside, requires } from "../../filters/auth/index.ts";
import type { Call } from "../../filters/edge-env.ts";
import { refusal } from "../../filters/http/index.ts";
import { ask, reading } from "../../hub-client/index.ts";
import { isUnknown } from "./state/key-rules.ts";

export const FLAG_ROUTE = "/api/flags/:key{[^]+}";
export const FLAG_PERMISSION = requires("viewer");

/** Clients do not wait for a retry that is this far off. Their visitor would otherwise wait again for each flag. */
const RETRY_AFTER_MS: DurationMs = 15_000;

export interface Flag {
  readonly key: string;
  readonly exists: boolean;
  readonly value: unknown;
  readonly data_age_ms: number | null;
  readonly synced?: boolean | undefined;
  readonly version?: number | undefined;
}

export async function readFlag(c: Call, key: string): Promise<Reply<Flag>> {
  const outside = keysOutside(c, key);
  if (outside) return refusal(outside);
  const { addressed, sync, client, caller } = c.env;
  const { held, verdict } =
    addressed === null
      ? await sync.checkedFlag(client, key, caller)
      : { held: null, verdict: sync.lastVerdict(caller) };
  if (verdict === "revoked") return TOKEN_REVOKED;
  const usable = verdict === "valid" || verdict === "unnamed" ? held : null;
  // The hub also checks the token.
  const reply = usable?.needsHub === false ? null : await sync.awaitFlagRead(() => readAtHubs(c, key));
  const problem = reply?.ok === false ? reply.problem : null;
  if (usable && (!reply || (problem && problem.status >= 500))) {
    const { json, heardAt } = usable;
    const data_age_ms = Math.max(0, Math.round(Date.now() - heardAt));
    const mark = problem?.code === RECORDS_MISSING && { synced: false };
    return answered({ key, exists: json !== null, value: parseExactly(json ?? "null"), data_age_ms, ...mark });
  }
  return verdict === "named" && !reply?.ok ? TOKEN_REVOKED : (reply ?? noCopy());
}

function noCopy(): Refusal {
  const detail = "This edge has no copy of the flag, and no hub answers. Use your fallback value, and retry later.";
  return refused(503, "hub_unreachable", detail, { retry_at: new Date(Date.now() + RETRY_AFTER_MS).toISOString() });
}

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
