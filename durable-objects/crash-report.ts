/** What a run that broke off leaves to the next one in the same isolate: its storage may have been what failed. */
import type { StoredCounts } from "../hub-core/common/outbox.ts";
import type { HubId } from "../hub-core/common/types.ts";
import type { Crash } from "../hub-core/hub/contract.ts";

export interface CrashReport {
  readonly crash: Crash;
  readonly counts: StoredCounts;
}

const said = new Map<HubId, CrashReport>();

export function saveCrashReport(hub: HubId, words: CrashReport): void {
  said.set(hub, words);
}

/** Once: the run that takes them stores them. */
export function takeCrashReport(hub: HubId): CrashReport | null {
  const words = said.get(hub) ?? null;
  said.delete(hub);
  return words;
}
