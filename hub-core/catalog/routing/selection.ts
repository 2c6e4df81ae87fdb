/** Describes how the chosen cluster was selected among the eligible ones, as fields and as a sentence. */
import type { ClusterId, DurationMs } from "../../base/types.ts";
import type { CandidateTable } from "./candidate-table.ts";
import type { Decision } from "./decide.ts";
import { reasonWords } from "./reason-words.ts";

/**
 * - `score`: the cluster had the best score.
 * - `spread`: several clusters tied, and the decision id picked one.
 * - `sticky`: several clusters tied, and the client's sticky key picked one.
 * - `room`: the preferred cluster could not take the client, and this one had spare capacity.
 * - `overflow`: no cluster had spare capacity.
 */
export const SELECTED_BY = ["score", "spread", "sticky", "room", "overflow"] as const;
export type SelectedBy = (typeof SELECTED_BY)[number];

export interface Selection {
  readonly by: SelectedBy;
  readonly reason: string;
  /** The tied clusters, including the chosen one. Absent for `room` and `overflow`. */
  readonly equals?: {
    readonly count: number;
    /** Ids of the first ten tied clusters. */
    readonly clusters: readonly ClusterId[];
    /** Scores within this margin of the best count as tied. */
    readonly margin_ms: DurationMs;
  };
}

/** Maximum number of tied clusters listed in a response. Thousands can tie. */
const MOST_NAMED = 10;

export function selectionOf(table: CandidateTable, decision: Decision): Selection {
  const { by, equal, marginMs } = decision;
  if (equal.length === 0) return { by, reason: reasonOfRoom(table, decision) };
  const clusters = equal.slice(0, MOST_NAMED).map((row) => idAt(table, row));
  const equals = { count: equal.length, clusters, margin_ms: Math.round(marginMs * 10) / 10 };
  return { by, reason: reasonOfScore(by, equals), equals };
}

/** Uses `join`, which returns a flat string. A concatenated one makes V8 encode the whole answer as JSON twice. */
function reasonOfScore(by: SelectedBy, { count, clusters, margin_ms }: NonNullable<Selection["equals"]>): string {
  if (count === 1)
    return ["it has the best score, and no other eligible cluster is within", margin_ms, "ms of it"].join(" ");
  const unnamed = count - clusters.length;
  const names = `${clusters.join(", ")}${unnamed > 0 ? ` and ${unnamed} more` : ""}`;
  const alike = `${count} clusters count as equal, because their scores are within ${margin_ms} ms of the best (${names})`;
  const picked =
    by === "sticky"
      ? "the sticky key always assigns this client to the same one"
      : "clients are spread over them by weight and free capacity, and the id of the decision picked this one";
  return [alike, picked].join(": ");
}

function reasonOfRoom(table: CandidateTable, { by, spilled }: Decision): string {
  if (!spilled) return "apart from last resorts, no other cluster has room for it";
  const own = `its own cluster would be ${idAt(table, spilled.from)}, which ${reasonWords(spilled.because)}`;
  return by === "room"
    ? `${own}; this is one of the nearest with room for it`
    : `${own}; apart from last resorts, no cluster has room for it, so the excess is spread over all of them`;
}

export function idAt(table: CandidateTable, row: number): ClusterId {
  return (table.candidates[row] as CandidateTable["candidates"][number]).cluster.record.clusterId;
}
