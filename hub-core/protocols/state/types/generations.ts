/**
 * Lets a map forget its removed counters (STATE-41). Each tally in a map belongs to a generation of its writer, named
 * by a timestamp. Pruning ends the writer's generations, and records its own timestamp in the version vector. A state
 * with that timestamp has every remaining tally of those generations, so a tally that it lacks was pruned.
 *
 * Both are encoded as names of actors, so a contribution needs no fields for them.
 */
import type { CausalContext } from "../clocks/causal-context.ts";
import type { Actor } from "../clocks/dot.ts";
import type { Stamp } from "../clocks/hybrid-logical-clock.ts";

/** Takes the place of a hub id in the actors of a restored key. */
export const BACKUP = "backup";

/** Returns `~REPLICA`, which an actor shares with its generations. Its entry in a version vector is the last pruning. */
export function writerOf(actor: Actor): Actor {
  return actor.slice(actor.lastIndexOf("~")).split(".")[0] as Actor;
}

export function nameGeneration(actor: Actor, stamp: Stamp): Actor {
  return `${writerOf(actor)}.${stamp.toString(36)}`;
}

/** Returns null for a hub's tally outside a map, and for one that was stored before protocol version 16. */
export function generationOf(actor: Actor): Stamp | null {
  if (actor.startsWith(`${BACKUP}~`)) return 0;
  return actor.startsWith("~") ? Number.parseInt(actor.slice(actor.indexOf(".") + 1), 36) : null;
}

export function prunedAt(context: CausalContext, actor: Actor): Stamp {
  return context.seenUpTo(writerOf(actor));
}
