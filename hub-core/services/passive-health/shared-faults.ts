/** Finds the failure domains whose members fail together, so that they are judged as one endpoint (PASSIVE-15). */

import type { Millis } from "../../base/types.ts";
import type { LocatedEndpoint } from "../traffic/failure-domains.ts";
import { isFile } from "../traffic/kinds.ts";
import type { EndpointName } from "../traffic/samples.ts";
import type { History } from "./history.ts";
import type { PassiveVerdict } from "./records.ts";
import { medianOf } from "./usual-times.ts";
import { RECOVERY, tellingFor, type WatchedEndpoint } from "./watched.ts";

/** Two members are judged one by one soon enough. */
const LEAST_FAILING = 3;

/**
 * Returns the members that have served while most others failed, or null if the members share no fault. Members without
 * samples are taken to share it, because finding out would cost a visitor for each of them.
 */
export function sparedOf(
  members: readonly WatchedEndpoint[],
  parts: readonly (keyof LocatedEndpoint)[],
  now: Millis,
): WatchedEndpoint[] | null {
  const sparedBy = (historyOf: (member: WatchedEndpoint) => History): WatchedEndpoint[] | null => {
    const latest = members.flatMap((member) => {
      const recent = historyOf(member).recent(now);
      const last = recent.findLast(({ kind, isBad }) => isBad || !isFile(kind));
      return last ? { member, last, failedAt: recent.findLast(({ isBad }) => isBad)?.at ?? -Infinity } : [];
    });
    const failing = latest.filter(({ last }) => last.isBad);
    if (parts.some((part) => new Set(failing.map(({ member }) => member.located[part])).size < LEAST_FAILING))
      return null;
    const since = medianOf(failing.map(({ last }) => last.at));
    const serving = latest.filter(({ last }) => !last.isBad && last.at >= since);
    if (2 * serving.length > failing.length) return null;
    return serving.flatMap(({ member, failedAt }) => (failedAt < since ? member : []));
  };
  return sparedBy(({ history }) => history) ?? sparedBy(({ writes }) => writes);
}

/**
 * Returns the members of a sick domain that serve again although others do not. An ejected domain may get all its trials at
 * one member, so it returns as a whole unless others have failed meanwhile.
 */
export function repairedOf(members: readonly WatchedEndpoint[], verdict: PassiveVerdict, now: Millis): EndpointName[] {
  const telling = members.map((member) =>
    tellingFor(verdict, member, now).filter(({ kind, isBad }) => isBad || !isFile(kind)),
  );
  const failedAt = telling.flat().reduce((latest, { at, isBad }) => (isBad ? Math.max(latest, at) : latest), 0);
  return members.flatMap(({ name }, at) => {
    const latest = telling[at]?.slice(-RECOVERY.served) ?? [];
    const isServing =
      latest.length === RECOVERY.served && latest.every((each) => !each.isBad && each.at > verdict.since);
    return isServing && (verdict.state === "failing" || latest.some((each) => each.at < failedAt)) ? name : [];
  });
}
