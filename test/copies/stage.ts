/** The state that the operator, the visitors and the faults of one history share. */
import type { Federation } from "../../hub-core/base/config/index.ts";
import type { Random } from "../../hub-core/base/random.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import type { Platform } from "../bench/bill/platform.ts";
import type { Scheduler } from "../bench/bill/scheduler.ts";
import type { History, Item, ItemKind } from "./history.ts";

export interface Stage {
  readonly scheduler: Scheduler;
  readonly platform: Platform;
  readonly federation: Federation;
  readonly history: History;
  /** The time since the start of the history. */
  now(): number;
  /** Explains why a history does not end. */
  lastRefusal?: string;
}

export const NAMESPACE = "shop";
/** The service of the clusters by which a catalog grows. Their routes are not judged. */
export const FLEET = "fleet";
/** More than a stored copy holds. */
export const FLEET_SERVICES = 300;

const numbered = (kind: ItemKind, prefix: string, length: number): Item[] =>
  Array.from({ length }, (_, number) => ({ kind, name: `${prefix}${number}` }));

export const FOLDER = numbered("flag", "shop/flags/f", 10);
/** Visitors begin to use these in the middle of a history. */
export const LATE_ITEMS = [...numbered("route", "late-", 1), ...numbered("flag", "shop/late/f", 1)];
export const ITEMS: readonly Item[] = [
  ...numbered("route", "service-", 3),
  ...FOLDER,
  ...numbered("flag", "shop/f", 1),
  ...LATE_ITEMS,
  ...numbered("token", "reader-", 3),
  { kind: "site", name: "web" },
];

/** Changes and most visits keep to these, so that visitors see nearly every change. */
export const BUSY_ITEMS = ITEMS.filter((item) => FOLDER.indexOf(item) < 2);

export function between(random: Random, leastSeconds: number, mostSeconds: number): DurationMs {
  return 1_000 * leastSeconds + random.below(1_000 * (mostSeconds - leastSeconds));
}
