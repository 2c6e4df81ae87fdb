/** Recognises contributions that stale storage brings back after their key was deleted (FENCE-4, REG-109). */
import type { Context } from "../../../base/machine/outbox.ts";
import type { HubId } from "../../../base/types.ts";
import { isGone } from "../../../base/wire/catalog.ts";
import { MAX_CONTRIBUTION_BYTES } from "../../../base/wire/state-records.ts";
import { CausalContext } from "../clocks/causal-context.ts";
import { actorOf, hubOf } from "../clocks/dot.ts";
import { BACKUP } from "../types/generations.ts";
import { EMPTY, isDead, type KeyState, stateOf, type Tally, tallyKey } from "../types/key-state.ts";
import { fromContribution, sizeOf, toContribution } from "./contribution.ts";
import { type EventualKey, isOnBehalf, type Source } from "./eventual-key.ts";
import type { EventualOptions } from "./options.ts";

type Options = Pick<EventualOptions, "self" | "replica" | "catalog" | "confirmer" | "pastDeletions">;

/** A deletion keeps this hub's total of a counter, so that `continuingCounter` can go on from there. */
export function rememberDeletion(options: Options, { key, state }: EventualKey, ctx: Context): void {
  const { pastDeletions: past, confirmer } = options;
  // Each contribution advances its writer's entry, so the vector names every hub that has written the key.
  const { left } = confirmer.awaited();
  const stale = state.context.vector().some(([actor]) => left.includes(hubOf(actor))) ? "left-hub" : "disk-copy";
  const stored = past.of(key);
  if (!stored && !past.guardsAgainst(stale)) return;
  const before = stored ? fromContribution(stored) : EMPTY;
  const total = state.tallies.get(ownTotalKey(options)) ?? before.tallies.get(ownTotalKey(options));
  const totals = total ? [total] : [];
  const deletion = [stateOf(before.context.join(state.context), [], totals), stateOf(state.context, [])]
    .map(toContribution)
    .find((each) => (sizeOf(each) ?? Number.POSITIVE_INFINITY) <= MAX_CONTRIBUTION_BYTES);
  if (deletion) past.store(key, deletion, stale, ctx);
}

/**
 * The contributions that a hub has restored or taken over name other writers, so a deletion does not show that it concerns
 * that hub. An empty deletion therefore marks such a key while the absent hub's records are still known.
 */
export function noteAbsentCopies({ catalog, pastDeletions: past }: Options, key: EventualKey, ctx: Context): void {
  const isAbsent = (hub: HubId): boolean => isGone(catalog.hub(hub)?.state ?? "alive");
  if ([...key.sources].some((source) => isOnBehalf(source) && isAbsent(source.origin)))
    past.store(key.key, past.of(key.key) ?? toContribution(EMPTY), "left-hub", ctx);
}

/** Totals merge by maximum, so a counter that began again at 0 would lose its counts to a stale copy of the old total. */
export function continuingCounter(options: Options, key: string, state: KeyState): KeyState {
  const name = ownTotalKey(options);
  const stored = state.tallies.has(name) ? null : options.pastDeletions.of(key);
  const total = stored && fromContribution(stored).tallies.get(name);
  return total ? { ...state, tallies: new Map(state.tallies).set(name, total) } : state;
}

/** Counters in maps are not continued, because they begin a new generation. */
function ownTotalKey({ self, replica }: Options): string {
  return tallyKey({ field: "", actor: actorOf(self, replica) });
}

/** Returns the tombstone of the contribution's writes that were deleted, or null if it has none. */
export function tombstoneFor(options: Options, key: EventualKey, { contribution }: Source): KeyState | null {
  const deletion = options.pastDeletions.of(key.key);
  if (!deletion) return null;
  const deleted = fromContribution(deletion).context;
  const state = fromContribution(contribution);
  if (isDead(state)) return null;
  if (!deleted.covers(state.context)) return deletedValues(state, deleted);
  // Another restore of the same backup uses the same tallies, so removing the old ones would remove the new ones too.
  const isRestoredAgain = ({ actor }: Tally): boolean =>
    hubOf(actor) === BACKUP && key.state.context.seenUpTo(actor) > deleted.seenUpTo(actor);
  const gone = [...state.tallies.values()]
    .filter((each) => !isRestoredAgain(each))
    .map((each) => ({ ...each, addedGone: each.added, takenGone: each.taken }));
  return stateOf(state.context, [], gone);
}

/**
 * The writer has gone on without having seen the deletion, so its later writes stay. Its counters stay whole, because a
 * total does not show whether it was continued or has begun again at 0. Cancelling a new one would lose counts.
 */
function deletedValues({ entries }: KeyState, deleted: CausalContext): KeyState | null {
  const dots = [...entries.values()].map(({ dot }) => dot).filter((dot) => deleted.has(dot));
  return dots.length > 0 ? stateOf(new CausalContext([], dots), []) : null;
}
