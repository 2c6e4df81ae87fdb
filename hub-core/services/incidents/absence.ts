/** A fault may begin or end while the recorder does not run. Its incident then has no known duration (INC-18). */
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import type { IncidentReport, PriorChange } from "./records.ts";

/** The latest time in which a hub did not run. After a restart, `from` is not known and equals `until`. */
export interface Absence {
  readonly hubId: HubId;
  readonly from: Millis;
  readonly until: Millis;
}

const RETURN = "hub.return";

/** Returns the hub's return as evidence, if the start or the end of the incident was found within `noticeMs` after it. */
export function returnNear(
  { beganAt, endedAt }: Pick<IncidentReport, "beganAt" | "endedAt">,
  { hubId, from, until }: Absence,
  noticeMs: DurationMs,
): PriorChange[] {
  const foundAt = endedAt ?? beganAt;
  // An incident that opened during the absence had another recorder.
  if (foundAt < until || foundAt > until + noticeMs || (endedAt !== null && beganAt >= from)) return [];
  const summary = `Hub ${hubId} ran again after a stop or a pause.`;
  return [{ at: until, action: RETURN, target: hubId, summary, by: "", namespace: null }];
}

export function missedOf({ beganAt, changes }: IncidentReport): { part: "start" | "end"; hubId: HubId } | null {
  const latest = changes.find(({ action }) => action === RETURN);
  return latest ? { part: latest.at > beganAt ? "end" : "start", hubId: latest.target } : null;
}
