/** A dot uniquely identifies one write by its actor and its hybrid logical clock timestamp. */
import type { HubId } from "../../../base/types.ts";
import type { Stamp } from "./hybrid-logical-clock.ts";

/**
 * A hub id plus a replica id. A hub that loses its storage becomes a new actor, because it has forgotten which
 * timestamps it used.
 */
export type Actor = string;

export interface Dot {
  readonly actor: Actor;
  readonly stamp: Stamp;
}

/** `replica` is the random id that was generated when the hub's storage was created. */
export function actorOf(hubId: HubId, replica: number): Actor {
  return `${hubId}~${replica.toString(36)}`;
}

export function hubOf(actor: Actor): HubId {
  return actor.slice(0, actor.lastIndexOf("~"));
}

export function dotKey({ actor, stamp }: Dot): string {
  return `${stamp}@${actor}`;
}

/** Parses the output of `dotKey`. Returns null for malformed text. */
export function readDot(text: string): Dot | null {
  const found = /^(\d{1,16})@([\w.-]+~[0-9a-z]+)$/.exec(text);
  const stamp = Number(found?.[1]);
  return found && Number.isSafeInteger(stamp) ? { actor: found[2] as string, stamp } : null;
}

/** A total order that agrees with causality: later stamps are higher, and actors break ties. */
export function compareDots(a: Dot, b: Dot): number {
  if (a.stamp !== b.stamp) return a.stamp - b.stamp;
  return a.actor < b.actor ? -1 : a.actor > b.actor ? 1 : 0;
}
