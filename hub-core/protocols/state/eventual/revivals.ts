/** Recognises contributions that stale storage brings back after their key was deleted (FENCE-4, REG-109). */
import type { Context } from "../../../base/machine/outbox.ts";
import type { Confirmer, PastDeletions } from "../../../base/machine/tombstones.ts";
import { MAX_CONTRIBUTION_BYTES } from "../../../base/wire/state-records.ts";
import { hubOf } from "../clocks/dot.ts";
import { millisOf } from "../clocks/hybrid-logical-clock.ts";
import { BACKUP } from "../types/generations.ts";
import { EMPTY, isDead, type KeyState, stateOf, type Tally } from "../types/key-state.ts";
import { fromContribution, sizeOf, toContribution } from "./contribution.ts";
import type { EventualKey, Source } from "./eventual-key.ts";
import type { EventualOptions } from "./options.ts";

export function rememberDeletion(
  { pastDeletions: past, confirmer }: Pick<EventualOptions, "pastDeletions" | "confirmer">,
  { key, state }: EventualKey,
  ctx: Context,
): void {
  const stale = mayBeAtLeftHub(state, confirmer) ? "left-hub" : "disk-copy";
  if (!past.guardsAgainst(stale)) return;
  const before = past.of(key);
  const { context } = before ? fromContribution(before) : EMPTY;
  const deletion = [context.join(state.context), state.context]
    .map((seen) => toContribution(stateOf(seen, [])))
    .find((each) => (sizeOf(each) ?? Number.POSITIVE_INFINITY) <= MAX_CONTRIBUTION_BYTES);
  if (deletion) past.store(key, deletion, stale, ctx);
}

/**
 * A hub stores its own writes, and also the contributions that it has restored or taken over, which name other writers.
 * Those are older than its departure. The vector has the latest write of each writer.
 */
function mayBeAtLeftHub({ context }: KeyState, confirmer: Confirmer): boolean {
  const { left } = confirmer.awaited();
  if (left.length === 0) return false;
  const departedAt = confirmer.lastDeparture();
  return context.vector().some(([actor, stamp]) => left.includes(hubOf(actor)) || millisOf(stamp) <= departedAt);
}

/** Returns the tombstone of a contribution all of whose writes were deleted, and otherwise null. */
export function tombstoneFor(past: PastDeletions, key: EventualKey, { contribution }: Source): KeyState | null {
  const deletion = past.of(key.key);
  if (!deletion) return null;
  const deleted = fromContribution(deletion).context;
  const state = fromContribution(contribution);
  if (isDead(state) || !deleted.covers(state.context)) return null;
  // Another restore of the same backup uses the same tallies, so removing the old ones would remove the new ones too.
  const isRestoredAgain = ({ actor }: Tally): boolean =>
    hubOf(actor) === BACKUP && key.state.context.seenUpTo(actor) > deleted.seenUpTo(actor);
  const gone = [...state.tallies.values()]
    .filter((each) => !isRestoredAgain(each))
    .map((each) => ({ ...each, addedGone: each.added, takenGone: each.taken }));
  return stateOf(state.context, [], gone);
}
