/** Repeats a part of a restore that needs more subrequests than Cloudflare allows one request. */
import type { Restored } from "../../../client/answers.ts";
import { problemIn } from "../../base/api.ts";
import { SECTION_NAMES } from "./documents.ts";

/**
 * A restore writes only differences, so each round continues the previous one. The rounds go on while `check` shows
 * progress. `planned` is the result of the check before the first round.
 */
export async function inRounds(
  planned: Restored,
  write: () => Promise<Restored>,
  check: () => Promise<Restored>,
): Promise<Restored> {
  for (let left = planned; ;) {
    try {
      const restored = await write();
      const before = countsOf(planned);
      const last = countsOf(left);
      for (const [i, counts] of countsOf(restored).entries())
        for (const name of ["written", "deleted"] as const)
          counts[name] += (before[i]?.[name] ?? 0) - (last[i]?.[name] ?? 0);
      return restored;
    } catch (error) {
      const now = (problemIn(error).status ?? 0) >= 500 ? await check().catch(() => left) : left;
      if (changesOf(now) >= changesOf(left)) throw error;
      left = now;
    }
  }
}

function countsOf(restored: Restored): { written: number; deleted: number }[] {
  const groups = restored.groups.flatMap((group) => [group, group.proposals]);
  return [...groups, ...SECTION_NAMES.map((name) => restored[name])].filter((counts) => counts !== undefined);
}

function changesOf(restored: Restored): number {
  return countsOf(restored).reduce((sum, { written, deleted }) => sum + written + deleted, 0);
}
