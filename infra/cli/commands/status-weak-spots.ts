/** The services that would not survive a loss, as `mpreg status` shows them. */
import type { WeakSpots } from "../../../client/answers.ts";
import { callOk, type Target } from "../../base/api.ts";
import { counted } from "../../base/plural.ts";
import { terminalWidth } from "../output.ts";
import { wrapped } from "../table.ts";

const MOST_SHOWN = 5;
const TIMEOUT_MS = 5_000;

/** Null if the edge is too old or too slow, or the catalog too large. */
export function weakSpotsAt(target: Target): Promise<WeakSpots | null> {
  return callOk(target, ({ api }) => api["weak-spots"].$get({ query: {} }), { timeoutMs: TIMEOUT_MS }).catch(
    () => null,
  );
}

/** Returns one paragraph, or none. */
export function weakSpotLines(found: WeakSpots | null): string[] {
  if (!found) return ["weak spots are unknown"];
  const { weak_spots: spots = [], total, unsimulated } = found;
  const lines = [
    ...spots.slice(0, MOST_SHOWN).map(({ message }) => wrapped(message, terminalWidth(), "  ")),
    ...(total > MOST_SHOWN ? [`and ${total - MOST_SHOWN} more, which --json lists`] : []),
    ...(unsimulated > 0 ? [`the loads of ${counted(unsimulated, "service")} were not simulated`] : []),
  ];
  return lines.length === 0 ? [] : [["weak spots", ...lines].join("\n")];
}
