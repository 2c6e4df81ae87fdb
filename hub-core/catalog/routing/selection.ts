/** Describes how the chosen cluster was selected among the eligible ones, as fields and as a sentence. */
import type { ClusterId, DurationMs } from "../../base/types.ts";
import type { Candidate, CandidateTable } from "./candidate-table.ts";
import type { Decision, Spilled } from "./decide.ts";
import { reasonWords } from "./reason-words.ts";
import { effectiveLoad } from "./score.ts";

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
  const { by, equal, marginMs, spilled } = decision;
  if (spilled) return { by, reason: reasonOfRoom(table, decision, spilled) };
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
      : "clients are spread over them by weight and free capacity, and the id of the route picked this one";
  return [alike, picked].join(": ");
}

function reasonOfRoom(table: CandidateTable, { by, ranked }: Decision, spilled: Spilled): string {
  const { from, because, awaitsRampUp } = spilled;
  const state = `${reasonWords(because)}${because === "nearly_full" ? ` (${signalAt(table, from)})` : ""}`;
  const own = `its own cluster would be ${idAt(table, from)}, which ${state}`;
  if (by === "room")
    return `${own}; this is one of the nearest ${awaitsRampUp ? "that can take it" : "with room for it"}`;
  const lack = awaitsRampUp
    ? "the clusters that could take it are still ramping up"
    : "apart from last resorts, no cluster has room for it";
  return ranked[0] === from
    ? `its own cluster ${state}; it stays there, because ${lack}`
    : `${own}; ${lack}, so the excess is spread over ${because === "nearly_full" ? "the less full ones" : "all of them"}`;
}

function signalAt(table: CandidateTable, row: number): string {
  const { cluster, offered } = table.candidates[row] as Candidate;
  const load = effectiveLoad(cluster, offered);
  const [reported, demand] = [load, offered.demand || load].map((part) => Math.round(100 * part));
  return `it reports a load of ${reported}%, and its estimated demand with queued and spilled requests is ${demand}% of its capacity`;
}

export function idAt(table: CandidateTable, row: number): ClusterId {
  return (table.candidates[row] as Candidate).cluster.record.clusterId;
}
