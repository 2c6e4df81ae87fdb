import { parseExactly } from "../../hub-core/common/exact-json.ts";
import { answered, type Reply, refused } from "../../hub-core/common/problem.ts";
import type { GroupId, Json } from "../../hub-core/common/types.ts";
import { CONFIG_KEY, isRevocation, RESERVED } from "../../hub-core/hub/index.ts";
import { GLOBAL_GROUP } from "../../hub-core/wire/log.ts";
import { decide } from "../decisions/index.ts";
import type { HubContext } from "../edge-env.ts";
import { sleep } from "../timers.ts";
import { askHere } from "./reach.ts";
import type { GroupBackup, RestoredGroup } from "./schemas.ts";
import { type Snapshot, snapshotOf } from "./snapshot.ts";

/** Revision bump on restore, as in etcd. It exceeds the number of writes possible since the backup. */
export const REVISIONS_SKIPPED = 1_000_000_000;
/** Limits on the count and total size of concurrent writes. */
const MAX_WRITES = 128;
const MAX_WRITE_CHARACTERS = 512 * 1_024;
const TRIES = 5;
const TRY_AGAIN_MS = 500;
const EXAMPLES = 5;

interface Plan {
  readonly group: GroupId;
  readonly revision: number;
  readonly keys: number;
  /** Keys to write, with their values as JSON text. */
  readonly missing: readonly (readonly [key: string, value: string])[];
  readonly surplus: readonly string[];
}

/** Restores one group's keys through this region's hubs. With `check`, reports what would be done without writing. */
export async function restoreHere(
  c: HubContext,
  backup: GroupBackup,
  { replace, check }: { readonly replace: boolean; readonly check: boolean },
): Promise<Reply<RestoredGroup>> {
  const plan = await planFor(c, backup, replace);
  if (!plan.ok) return plan;
  const refusal = check ? undefined : await applyPlan(c, plan.value);
  if (refusal && !refusal.ok) return refusal;
  const { group, revision, keys, missing, surplus } = plan.value;
  return answered({ group, revision, keys, written: missing.length, deleted: surplus.length });
}

/** Computes the writes and deletions, or fails with 409 `not_empty`. */
async function planFor(c: HubContext, backup: GroupBackup, replace: boolean): Promise<Reply<Plan>> {
  const { group } = backup;
  const revision = backup.revision + REVISIONS_SKIPPED;
  const present = await snapshotOf(c, group);
  if (!present.ok) return present;
  // Hubs copy the reserved keys from the global group to the other groups, so skip them there.
  const ours = ([key]: readonly [string, unknown]): boolean => group === GLOBAL_GROUP || !key.startsWith(RESERVED);
  const wanted = new Map(backup.keys.map(({ key, value }) => [key, JSON.stringify(value)] as const).filter(ours));
  const here = [...present.value.keys].filter(ours);
  const differing = here.filter(([key, value]) => wanted.get(key) !== value).map(([key]) => key);
  if (!replace && differing.length + present.value.leased.size > 0) return notEmpty(group, differing, present.value);
  const surplus = [...here.map(([key]) => key), ...present.value.leased].filter(
    (key) => !wanted.has(key) && !isBalloted(key),
  );
  // Reset configuration overrides that the backup lacks. Removed regions stay removed, because they may be gone.
  const undone = here.filter(([key]) => key === CONFIG_KEY && !wanted.has(key)).map(([key]) => [key, "{}"] as const);
  const missing = [...wanted, ...undone].filter(([key, value]) => present.value.keys.get(key) !== value);
  return answered({ group, revision, keys: wanted.size, missing, surplus });
}

async function applyPlan(c: HubContext, { group, revision, missing, surplus }: Plan): Promise<Reply | undefined> {
  const advanced = await writeWithRetries(c, group, { kind: "state-advance", group, revision });
  if (!advanced.ok) return advanced;
  for (const part of inParts(surplus.map((key) => [key, ""] as const))) {
    const refusal = await firstRefusal(
      part.map(([key]) => writeWithRetries(c, group, { kind: "state-delete", group, key }, "key_unknown")),
    );
    if (refusal) return refusal;
  }
  const plain = missing.filter(([key]) => !isBalloted(key));
  for (const part of inParts(plain)) {
    const refusal = await firstRefusal(
      part.map(([key, value]) =>
        writeWithRetries(c, group, { kind: "state-put", group, key, value: parseExactly(value) }),
      ),
    );
    if (refusal) return refusal;
  }
  // Federation decisions need a new ballot. They come last, because one may remove a region.
  for (const [key, value] of missing.filter(([key]) => isBalloted(key))) {
    const decision = { key, value: JSON.parse(value) as Json, idempotencyKey: crypto.randomUUID() };
    const decided = await decide(c, { ...decision, isRestored: true }, askHere);
    if (!decided.ok) return decided;
    if (decided.status === 202) return undecided(key);
  }
  return undefined;
}

function undecided(key: string): Reply<never> {
  const detail = `The hubs are still voting on ${key}. All other keys are restored. Repeat the restore to finish it.`;
  return refused(503, "decision_pending", detail);
}

function isBalloted(key: string): boolean {
  return key.startsWith(RESERVED) && !isRevocation(key);
}

type Write =
  | { readonly kind: "state-advance"; readonly group: GroupId; readonly revision: number }
  | { readonly kind: "state-delete"; readonly group: GroupId; readonly key: string }
  | { readonly kind: "state-put"; readonly group: GroupId; readonly key: string; readonly value: Json };

/** Retries an idempotent write on transient errors. The error code `asGood` counts as success. */
async function writeWithRetries(c: HubContext, group: GroupId, write: Write, asGood?: string): Promise<Reply> {
  const idempotencyKey = crypto.randomUUID();
  for (let tries = 1; ; tries++) {
    const reply = await askHere(c, group, { ...write, idempotencyKey }, { effect: "write", idempotencyKey });
    if (reply.ok || reply.problem.code === asGood) return answered(null);
    const { status } = reply.problem;
    if (tries === TRIES || (status !== 429 && status !== 503 && status !== 504)) return reply;
    await sleep(tries * TRY_AGAIN_MS);
  }
}

async function firstRefusal(replies: readonly Promise<Reply>[]): Promise<Reply | undefined> {
  return (await Promise.all(replies)).find(({ ok }) => !ok);
}

function* inParts<T extends readonly [string, string]>(all: readonly T[]): Generator<readonly T[]> {
  let part: T[] = [];
  let characters = 0;
  for (const one of all) {
    part.push(one);
    characters += one[0].length + one[1].length;
    if (part.length < MAX_WRITES && characters < MAX_WRITE_CHARACTERS) continue;
    yield part;
    part = [];
    characters = 0;
  }
  if (part.length > 0) yield part;
}

function notEmpty(group: GroupId, differing: readonly string[], { leased }: Snapshot): Reply<never> {
  const keys = [...differing, ...leased];
  const more = keys.length > EXAMPLES ? ` and ${keys.length - EXAMPLES} more` : "";
  const detail = `Group ${group} has keys that differ from the backup (${keys.slice(0, EXAMPLES).join(", ")}${more}), so nothing was written. Restore into an empty federation, or overwrite this one with ?replace=everything.`;
  return refused(409, "not_empty", detail, { group, keys: keys.length });
}
