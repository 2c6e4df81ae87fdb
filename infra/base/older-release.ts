/** Refuses to update a federation beside which this build cannot run. */
import { CommandError } from "./errors.ts";

/** The oldest release whose hubs and edges work beside this build. */
const OLDEST_RELEASE = "0.6.0";

export function isBefore(version: string, release: string): boolean {
  return version.localeCompare(release, "en", { numeric: true }) < 0;
}

/** `versions` are those that the running hubs report. Returns null if this build works beside all of them. */
export function olderReleaseRefusal(versions: readonly string[]): string | null {
  const older = new Set(versions.filter((version) => isBefore(version, OLDEST_RELEASE)));
  if (older.size === 0) return null;
  return `The federation runs ${[...older].join(" and ")}, and this version works only beside ${OLDEST_RELEASE} or later. Update through ${OLDEST_RELEASE}: install that release, finish its update everywhere, and then install this one again.`;
}

export function refuseOlderRelease(versions: readonly string[] = []): void {
  const refusal = olderReleaseRefusal(versions);
  if (refusal !== null) throw new CommandError(`nothing was changed. ${refusal}`);
}
