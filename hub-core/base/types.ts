/**
 * Basic types shared by all state machines. Times are in milliseconds: `Millis` is a point in time, and `DurationMs` a
 * duration.
 */

export type Millis = number;
export type DurationMs = number;

export type HubId = string;
/** A group's id is `global`, or the id of a region. */
export type GroupId = string;
export type RegionId = string;
export type ClusterId = string;

/** The namespace of clusters and requests that do not specify one. */
export const DEFAULT_NAMESPACE = "default";

export type Tier = "global" | "regional" | "local";
export const TIERS = ["global", "regional", "local"] as const satisfies readonly Tier[];

/** Degrees, WGS 84. */
export interface Coordinates {
  readonly latitude: number;
  readonly longitude: number;
}

export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };

/** A hub's id, place in the hierarchy and address. These do not change while the hub runs. */
export interface HubIdentity {
  readonly hubId: HubId;
  readonly tier: Tier;
  readonly region: RegionId;
  readonly coordinates: Coordinates;
  /** The configured parent; null for the global hub. */
  readonly parent: HubId | null;
  /** Base URL under which `/peer/{hub_id}` is reached. */
  readonly address: string;
}

/** Returns the group of which the hub is the parent, or null for a local hub. */
export function downGroupOf(hub: Pick<HubIdentity, "tier" | "region">): GroupId | null {
  switch (hub.tier) {
    case "global":
      return "global";
    case "regional":
      return hub.region;
    case "local":
      return null;
    default:
      return unreachable(hub.tier);
  }
}

/** Returns the group in which the hub is a child, or null for the global hub. */
export function upGroupOf(hub: Pick<HubIdentity, "tier" | "region">): GroupId | null {
  switch (hub.tier) {
    case "global":
      return null;
    case "regional":
      return "global";
    case "local":
      return hub.region;
    default:
      return unreachable(hub.tier);
  }
}

/** True if the hub is a regular member of the group, as its parent or a child. */
export function belongsTo(group: GroupId, hub: Pick<HubIdentity, "tier" | "region">): boolean {
  return group === upGroupOf(hub) || group === downGroupOf(hub);
}

/** Makes a `switch` exhaustive: an unhandled union member is a type error at the call. */
export function unreachable(value: never): never {
  throw new Error(`unreachable: ${String(value)}`);
}

/** Asserts an internal invariant. Do not use it for invalid input, which is returned as an error value. */
export function invariant(condition: boolean, name: string): asserts condition {
  if (!condition) throw new Error(`invariant broken: ${name}`);
}
