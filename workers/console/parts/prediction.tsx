/** The parts of a simulation's result that the what-if view and the dialogs share. */
import type { Consequences } from "../../../hub-core/services/what-if/index.ts";
import type { Column } from "./table.tsx";

const MOST_WARNINGS = 3;

export function Warnings({
  of: warnings,
  total = warnings.length,
}: {
  of: Consequences["warnings"];
  total?: number | undefined;
}) {
  return (
    <>
      {warnings.slice(0, MOST_WARNINGS).map(({ message }) => (
        <p key={message}>
          <strong class="failing">{message}</strong>
        </p>
      ))}
      {total > MOST_WARNINGS && <p class="dim">and {total - MOST_WARNINGS} more</p>}
    </>
  );
}

export const ADDED_LATENCY: Column<Pick<Consequences["moves"][number], "added_ms">> = {
  title: "Latency",
  isNumber: true,
  cell: ({ added_ms: ms }) => (ms === null ? "–" : `${Math.round(ms) < 0 ? "" : "+"}${Math.round(ms)} ms`),
};
