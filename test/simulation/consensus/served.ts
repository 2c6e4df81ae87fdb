/** Decides whether a group was healthy enough during a request that the request had to succeed. */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { timingOf } from "../../../hub-core/hub/agreement.ts";
import { reunionBound } from "../bounds.ts";
import type { SimHub } from "../sim-hub.ts";
import type { World } from "../world.ts";
import type { GroupRecord } from "./group-record.ts";

/** In election time-outs: from a pause of any hub to a group that has a leader again, on slow machines. */
const RECOVERY = 8;

export function mustBeServed(world: World, { members }: GroupRecord, { config }: SimHub, askedAt: Millis): boolean {
  const recovery: DurationMs = RECOVERY * timingOf(config.membership.probeIntervalMs).electionMs;
  const calm = reunionBound(config, members.length) + recovery;
  const wasInterrupted = members.some(
    (hub) => !hub.alive || hub.calmSince + calm > askedAt || hub.pausedUntil + recovery > askedAt,
  );
  return !wasInterrupted && world.network.paths.frames.loss === 0;
}
