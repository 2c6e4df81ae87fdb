/** The records with which hubs keep asking what a loss would do. Names are hashed, so that a record fits into a frame. */
import { bool, type Decoded, list, scaled, struct, uint, variant } from "./codec.ts";

export const MAX_USAGES = 1_000;
export const MAX_STANDINGS = 2_000;

/** The concurrent requests that one hub's edges have at one service of one cluster. */
const usage = struct({ key: uint, inFlight: scaled(100) });
export type Usage = Decoded<typeof usage>;
export const usageRecord = variant(24, { usages: list(usage, MAX_USAGES) });

/** The losses that a service is known to survive. Among the copies of all hubs, the highest revision wins. */
const standing = struct({ key: uint, revision: uint, spare: uint, isOverloadable: bool });
export type Standing = Decoded<typeof standing>;
export const standingsRecord = variant(25, { standings: list(standing, MAX_STANDINGS) });
