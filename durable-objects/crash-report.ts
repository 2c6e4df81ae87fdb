/** Passes a crash report to the restarted hub through isolate memory, because storage may have caused the crash. */
import type { StoredCounts } from "../hub-core/base/machine/outbox.ts";
import type { HubId } from "../hub-core/base/types.ts";
import type { Crash } from "../hub-core/hub/contract.ts";

export interface CrashReport {
  readonly crash: Crash;
  readonly counts: StoredCounts;
}

const reports = new Map<HubId, CrashReport>();

export function saveCrashReport(hub: HubId, report: CrashReport): void {
  reports.set(hub, report);
}

/** Returns the report and removes it. The restarted hub persists the counts. */
export function takeCrashReport(hub: HubId): CrashReport | null {
  const report = reports.get(hub) ?? null;
  reports.delete(hub);
  return report;
}
