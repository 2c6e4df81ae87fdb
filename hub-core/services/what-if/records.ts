/** The records with which hubs keep asking what a loss would do. Names are hashed, so that a record fits into a frame. */
import { bool, type Decoded, list, scaled, struct, uint } from "../../base/wire/codec.ts";
import { type RecordOf, recordKind } from "../../base/wire/record-kind.ts";
import { USUAL_RULES } from "../record-rules.ts";

export const MAX_USAGES = 1_000;
export const MAX_STANDINGS = 2_000;

/** The concurrent requests that one hub's edges have at one service of one cluster. */
const usage = struct({ key: uint, inFlight: scaled(100) });
export type Usage = Decoded<typeof usage>;
export const usageRecord = recordKind({
  ...USUAL_RULES,
  name: "usage",
  tag: 24,
  since: 17,
  key: "usage",
  lifetime: "withdrawable",
  priority: "normal",
  recovery: "withdraw",
  isVoidIfLost: true,
  fields: { usages: list(usage, MAX_USAGES) },
});

/** The losses that a service is known to survive. Among the copies of all hubs, the highest revision wins. */
const standing = struct({ key: uint, revision: uint, spare: uint, isOverloadable: bool });
export type Standing = Decoded<typeof standing>;
export const standingsRecord = recordKind({
  ...USUAL_RULES,
  name: "standings",
  tag: 25,
  since: 17,
  key: "standings",
  priority: "normal",
  // A later revision of any hub supersedes it.
  isVoidIfLost: false,
  fields: { standings: list(standing, MAX_STANDINGS) },
});

export const WATCH_RECORDS = [usageRecord, standingsRecord] as const;
export type WatchRecord = RecordOf<(typeof WATCH_RECORDS)[number]>;
