/** Recognises contributions that stale storage brings back after their key was deleted (FENCE-4, REG-109). */
import type { Context } from "../../../base/machine/outbox.ts";
import type { PastDeletions } from "../../../base/machine/tombstones.ts";
import { MAX_CONTRIBUTION_BYTES } from "../../../base/wire/state-records.ts";
import { hubOf } from "../clocks/dot.ts";
import { EMPTY, isDead, type KeyState, stateOf } from "../types/key-state.ts";
import { fromContribution, sizeOf, toContribution } from "./contribution.ts";
import type { EventualKey, Source } from "./eventual-key.ts";
import type { EventualOptions } from "./options.ts";

export function rememberDeletion(
  { pastDeletions: past, confirmer }: Pick<EventualOptions, "pastDeletions" | "confirmer">,
  { key, state }: EventualKey,
  ctx: Context,
): void {
  // Each contribution advances its writer's entry, so the vector names every hub that has written the key.
  const { left } = confirmer.awaited();
  const stale = state.context.vector().some(([actor]) => left.includes(hubOf(actor))) ? "left-hub" : "disk-copy";
  if (!past.guardsAgainst(stale)) return;
  const before = past.of(key);
  const { context } = before ? fromContribution(before) : EMPTY;
  const deletion = [context.join(state.context), state.context]
    .map((seen) => toContribution(stateOf(seen, [])))
    .find((each) => (sizeOf(each) ?? Number.POSITIVE_INFINITY) <= MAX_CONTRIBUTION_BYTES);
  if (deletion) past.store(key, deletion, stale, ctx);
}

/** Returns the tombstone of a contribution all of whose writes were deleted, and otherwise null. */
export function tombstoneFor(past: PastDeletions, key: string, { contribution }: Source): KeyState | null {
  const deletion = past.of(key);
  if (!deletion) return null;
  const state = fromContribution(contribution);
  if (isDead(state) || !fromContribution(deletion).context.covers(state.context)) return null;
  const gone = [...state.tallies.values()].map((each) => ({ ...each, addedGone: each.added, takenGone: each.taken }));
  return stateOf(state.context, [], gone);
}
