/** Divides the visits of a service with a running canary into cohorts, which the traffic figures keep apart. */
import { hash32 } from "../../base/random.ts";

/** Each cohort adds rows to an edge's report. Many keys share a cohort, so that its number reveals none. */
const KEY_GROUPS = 16;
export const MAX_COHORT = 2 * KEY_GROUPS + 1;

/** Reads without a sticky key are the cohort 0, like all requests of plain `/proxy`. */
export function cohortOf(method: string, sticky?: string): number {
  const group = sticky === undefined ? 0 : 1 + ((hash32(`cohort ${sticky}`) >>> 16) % KEY_GROUPS);
  return 2 * group + Number(/^(POST|PUT|PATCH|DELETE)$/.test(method));
}

export function isOfWrites(cohort: number): boolean {
  return cohort % 2 === 1;
}

export function hasKey(cohort: number): boolean {
  return cohort > 1;
}
