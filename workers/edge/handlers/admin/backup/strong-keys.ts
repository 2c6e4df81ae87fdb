/** Restores the strong keys of one group, including the federation's decisions. */
import { canonical } from "../../../../../hub-core/base/json/canonical-json.ts";
import { parseExactly } from "../../../../../hub-core/base/json/exact-json.ts";
import { answered, type Reply, refused } from "../../../../../hub-core/base/problem.ts";
import type { GroupId, Json, Millis } from "../../../../../hub-core/base/types.ts";
import type { KeyAnswer } from "../../../../../hub-core/base/wire/key-values.ts";
import { GLOBAL_GROUP } from "../../../../../hub-core/base/wire/log.ts";
import { CONFIG_KEY, isRevocation, RESERVED } from "../../../../../hub-core/hub/index.ts";
import { restorableFrom, revisionAfterRestore } from "../../../../../hub-core/protocols/consensus/index.ts";
import { mayUseReserve } from "../../../../../hub-core/protocols/state/strong/index.ts";
import { sleep } from "../../../../../lib/waits.ts";
import { GLOBAL_HERE, type HubContext } from "../../../hub-client/index.ts";
import { decide } from "../configuration/index.ts";
import { scanKeys } from "./key-pages.ts";
import { lostPart, notEmpty } from "./not-empty.ts";
import { writeHere } from "./reach.ts";
import { type Write, withRetries, writeAll } from "./retries.ts";
import type { BackupPart, GroupBackup, RestoredGroup, RestoreOptions } from "./schemas.ts";

interface Plan {
  readonly group: GroupId;
  readonly revision: number;
  readonly keys: number;
  /** Keys to write, with their values as JSON text. */
  readonly missing: readonly (readonly [key: string, value: string])[];
  readonly surplus: readonly string[];
  readonly overwritten: readonly string[];
  readonly keptSplits: string[];
}

interface Overrides {
  readonly routing?: { readonly splits?: Readonly<Record<string, Json>> };
}

export async function restoreKeys(
  c: HubContext,
  backup: GroupBackup,
  { replace, check, feature, ignoreClock }: RestoreOptions,
): Promise<Reply<RestoredGroup>> {
  const from = restorableFrom(backup.revision);
  if (Date.now() < from && !ignoreClock) return aheadOfClock(backup.group, from);
  if (backup.part?.has === "proposals")
    return answered({ group: backup.group, revision: backup.revision, keys: 0, written: 0, deleted: 0 });
  const plan = await planFor(c, backup, replace, feature);
  if (!plan.ok) return plan;
  const own = feature?.keyWrites(c, backup) ?? answered([]);
  if (!own.ok) return own;
  const done = check ? answered(null) : await applyPlan(c, plan.value, own.value);
  if (!done.ok) return done;
  // ROUTE-82. An interrupted restore may have written the revocations only a moment ago.
  if (!check && backup.group === GLOBAL_GROUP && backup.keys.some(({ key }) => isRevocation(key))) {
    c.env.renewCopies?.();
    await sleep(c.env.revocationWaitMs);
  }
  const { group, revision, keys, missing, surplus, overwritten, keptSplits } = plan.value;
  return answered({
    group,
    revision,
    keys,
    written: missing.length,
    deleted: surplus.length,
    ...lostPart([...surplus, ...overwritten], { check, replace }),
    ...(keptSplits.length > 0 && { kept_splits: keptSplits }),
  });
}

/** Computes the writes and deletions, or fails with 409 `not_empty`. */
async function planFor(
  c: HubContext,
  backup: GroupBackup,
  replace: boolean,
  feature: BackupPart | undefined,
): Promise<Reply<Plan>> {
  const { group, part } = backup;
  const revision = revisionAfterRestore(backup.revision, Date.now());
  const isCovered = (key: string): boolean => !part || key.startsWith(RESERVED) === (part.has === "decisions");
  // Hubs copy the reserved keys from the global group to the other groups, so skip them there.
  const isOurs = (key: string): boolean =>
    group === GLOBAL_GROUP ? !feature?.ownsKey(key) : !key.startsWith(RESERVED);
  const saved = backup.keys.filter(({ key }) => isCovered(key) && isOurs(key));
  const wanted = new Map(saved.map(({ key, value }) => [key, JSON.stringify(value)]));
  const missing = new Map(part?.has === "names" ? [] : wanted);
  const keys = missing.size;
  const conflicts: string[] = [];
  const surplus: string[] = [];
  const overwritten: string[] = [];
  const keptSplits: string[] = [];
  const compare = ({ key, value, lease }: KeyAnswer): void => {
    const present = lease ? null : JSON.stringify(value);
    let outcome = wanted.get(key);
    if (present !== outcome) conflicts.push(key);
    // Reset configuration overrides that the backup lacks. Removed regions stay removed, because they may be gone.
    if (present !== null && key === CONFIG_KEY) {
      const config = withPresentSplits(outcome ?? "{}", present);
      outcome = config.text;
      keptSplits.push(...config.kept);
    }
    // A restore must not make a revoked token valid again.
    if (present !== null && isRevocation(key) && !revokesMore(outcome, present)) outcome = present;
    if (outcome === undefined) {
      if (!key.startsWith(RESERVED)) surplus.push(key);
    } else if (outcome === present) missing.delete(key);
    else {
      missing.set(key, outcome);
      overwritten.push(key);
    }
  };
  // A key that the backup has belongs to a part with values, and any other to a part with names.
  const isInPart = (key: string): boolean =>
    isCovered(key) && (!part || part.has === "decisions" || wanted.has(key) === (part.has === "values"));
  const range = part?.has === "decisions" ? { prefix: RESERVED } : { after: part?.after };
  const scanned = await scanKeys(c, group, range, (present) => {
    if (part?.last !== undefined && present.key > part.last) return false;
    if (isInPart(present.key) && (present.lease || isOurs(present.key))) compare(present);
    return present.key !== part?.last;
  });
  if (!scanned.ok) return scanned;
  if (!replace && conflicts.length > 0)
    return notEmpty(`Group ${group} has keys`, conflicts, { group, keys: conflicts.length });
  return answered({ group, revision, keys, missing: [...missing], surplus, overwritten, keptSplits });
}

/** A subject that was revoked twice has one key, and the later time covers more of its tokens. */
function revokesMore(savedText: string | undefined, presentText: string): boolean {
  const untilOf = (text: string): Millis =>
    Date.parse((JSON.parse(text) as { issued_before_at?: string } | null)?.issued_before_at ?? "");
  return savedText !== undefined && untilOf(savedText) > untilOf(presentText);
}

/** A split may be all that keeps clients from a version, so a restore changes none. */
function withPresentSplits(savedText: string, presentText: string): { text: string; kept: string[] } {
  const saved = JSON.parse(savedText) as Overrides;
  const old = saved.routing?.splits ?? {};
  const present = (JSON.parse(presentText) as Overrides).routing?.splits ?? {};
  const kept = Object.keys(present).filter((name) => canonical(present[name] ?? null) !== canonical(old[name] ?? null));
  const merged = { ...saved, routing: { ...saved.routing, splits: { ...old, ...present } } };
  return { text: kept.length > 0 ? JSON.stringify(merged) : savedText, kept };
}

async function applyPlan(
  c: HubContext,
  { group, revision, missing, surplus }: Plan,
  active: readonly Write[],
): Promise<Reply> {
  const deletions = surplus.map((key) => ({
    send: writeHere(c, group, { kind: "state-delete", group, key }),
    asGood: "key_unknown",
  }));
  const advance = { send: writeHere(c, group, { kind: "state-advance", group, revision }) };
  // In a full group, some keys are in the reserve. They would take the place of other keys if they came first.
  const { early = [], late = [] } = Object.groupBy(missing, ([key, value]) =>
    mayUseReserve({ key, value, lease: null }) ? "late" : "early",
  );
  for (const writes of [[advance], deletions, putsOf(c, group, early), putsOf(c, group, late), active]) {
    const done = await writeAll(writes);
    if (!done.ok) return done;
  }
  // Federation decisions need a new ballot. They come last, because one may remove a region.
  for (const [key, value] of missing.filter(([key]) => isBalloted(key))) {
    const decision = { key, value: JSON.parse(value) as Json, idempotencyKey: crypto.randomUUID() };
    const decided = await withRetries(() => decide(c, { ...decision, isRestored: true }, GLOBAL_HERE));
    if (!decided.ok) return decided;
    if (decided.status === 202) return undecided(key);
  }
  return answered(null);
}

/** Parses the values one by one, because all of them together take several times the memory of their texts. */
function* putsOf(c: HubContext, group: GroupId, missing: Plan["missing"]): Generator<Write> {
  for (const [key, value] of missing) {
    if (isBalloted(key)) continue;
    const send = writeHere(c, group, { kind: "state-put", group, key, value: parseExactly(value), isRestored: true });
    yield { send, characters: key.length + value.length };
  }
}

function aheadOfClock(group: GroupId, from: Millis): Reply<never> {
  const detail = `The versions of group ${group} in this backup are ahead of the hubs' clock, so fencing tokens could repeat. Correct the clock, or wait until ${new Date(from).toISOString()}. To restore it anyway, add --ignore-clock (ignore_clock=true).`;
  return refused(409, "backup_ahead_of_clock", detail, { group });
}

function undecided(key: string): Reply<never> {
  const detail = `The hubs are still voting on ${key}. Repeat the restore to finish it.`;
  return refused(503, "decision_pending", detail);
}

function isBalloted(key: string): boolean {
  return key.startsWith(RESERVED) && !isRevocation(key);
}
