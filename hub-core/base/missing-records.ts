/** How answers say that the hubs have restarted without the records of some others (ROUTE-95). */
import { type Refusal, refused } from "./problem.ts";
import type { HubId } from "./types.ts";

export const RECORDS_MISSING = "records_missing";
const MAX_NAMED = 5;

export function describeMissing(hubs: readonly HubId[]): string {
  const more = hubs.length > MAX_NAMED ? ` and ${hubs.length - MAX_NAMED} more` : "";
  return `The hubs have restarted without the records of ${hubs.slice(0, MAX_NAMED).join(", ")}${more}. Start what is down, or give its data up with "mpreg regions remove REGION" or "mpreg hubs remove HUB".`;
}

/** Replaces an answer that would deny what the missing records may contain. */
export function recordsMissing(hubs: readonly HubId[], soFar?: Refusal): Refusal {
  const detail = `${describeMissing(hubs)}${soFar ? ` So far: ${soFar.problem.detail}` : ""}`;
  return refused(503, RECORDS_MISSING, detail, { ...soFar?.problem.extra, synced: false, missing_hubs: [...hubs] });
}
