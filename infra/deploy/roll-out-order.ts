/** The order in which regions are deployed. */
import type { Federation } from "../../hub-core/base/config/index.ts";
import type { RegionStep } from "./survey.ts";

/**
 * Sorts the canary first, then by size. The global hub's region goes last, unless it is new: then it goes early,
 * because the other hubs join through it.
 */
export function inOrder<Step extends Pick<RegionStep, "id" | "hubs" | "change">>(
  steps: readonly Step[],
  { hubs }: Pick<Federation, "hubs">,
  canary: string | null,
): Step[] {
  const center = hubs.find(({ tier }) => tier === "global")?.region;
  const rank = ({ id, change }: Step): number => {
    if (id === canary) return -2;
    if (id !== center) return 0;
    return change === "new" ? -1 : 1;
  };
  return steps.toSorted((a, b) => rank(a) - rank(b) || a.hubs.length - b.hubs.length);
}
