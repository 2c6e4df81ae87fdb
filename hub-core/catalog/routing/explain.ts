/**
 * Explains a decision by listing each candidate with its score terms or the rule that removed it. Uses the same inputs
 * as `decide`.
 */
import { isoTime } from "../../base/time/iso-time.ts";
import { RULES, type RuleName } from "./admission.ts";
import { type CandidateTable, rowOf, termsAt } from "./candidate-table.ts";
import type { Evidence, EvidenceKind } from "./evidence.ts";
import { type LatencyColumn, slotAt } from "./latency-column.ts";
import type { Strategy } from "./question.ts";
import { removedBy, type Verdicts } from "./rules.ts";
import { effectiveLoad, type FixedTerms } from "./score.ts";
import { scoreAt } from "./shortlist.ts";

export interface ExplainedCandidate {
  readonly cluster_id: string;
  readonly eligible: boolean;
  /** An edge writes `former_primary` instead of `standby` for a cluster that waits for its readmission. */
  readonly filtered_by?: RuleName | "former_primary";
  readonly score?: number;
  /** The terms add up to the score exactly, in any order. */
  readonly terms?: { readonly latency: number } & FixedTerms;
  /** The measurement behind the latency term. Absent if that term comes from the map. */
  readonly evidence?: ExplainedEvidence;
  /** Set if the candidate counted as tied with the best. See `Selection`. */
  readonly equal?: true;
  /** Fraction of the cluster's capacity that is in use. */
  readonly load?: number;
  /** Client demand as a multiple of the cluster's capacity. */
  readonly demand?: number;
}

interface ExplainedEvidence {
  readonly kind: EvidenceKind;
  readonly source: string;
  readonly to: string;
  readonly rtt_ms: number;
  readonly observed_at: string;
}

export interface Explanation {
  readonly candidates: readonly ExplainedCandidate[];
  readonly rules: readonly RuleName[];
}

/** The inputs of a decision. They must not change while an explanation refers to them. */
export interface DecisionInputs {
  readonly table: CandidateTable;
  readonly verdicts: Verdicts;
  readonly latency: LatencyColumn;
  readonly strategy: Strategy;
}

/**
 * Builds the candidate list lazily, so that explaining does not slow down the decision. Each read returns a new list,
 * because many decisions share one explanation and a reader may change what it receives. `borrowed` are the rows
 * that the decision names although they are on another side of a split.
 */
export function explain(
  inputs: DecisionInputs,
  equal: readonly number[],
  borrowed: readonly number[] = [],
): Explanation {
  return {
    get candidates() {
      const among = new Set(equal);
      return inputs.table.candidates.map((_, row) => ({
        ...explained(inputs, row, borrowed.includes(row)),
        ...(among.has(row) && { equal: true as const }),
      }));
    },
    rules: RULES,
  };
}

function explained(
  { table, verdicts, latency, strategy }: DecisionInputs,
  row: number,
  isBorrowed: boolean,
): ExplainedCandidate {
  const { cluster, offered } = table.candidates[row] as CandidateTable["candidates"][number];
  const cluster_id = cluster.record.clusterId;
  const rule = removedBy(table, verdicts, row);
  if (rule !== null && !isBorrowed) return { cluster_id, eligible: false, filtered_by: rule };
  const slot = slotAt(table, latency, row);
  const latencyTerm = latency.terms[slot] as number;
  const evidence = latency.predictions.get(slot)?.evidence;
  return {
    cluster_id,
    eligible: true,
    score: scoreAt(table, latency, strategy, row),
    terms: { latency: latencyTerm, ...termsAt(table, row, strategy) },
    ...(evidence && { evidence: explainedEvidence(evidence, table) }),
    load: effectiveLoad(cluster, offered),
    demand: offered.demand,
  };
}

function explainedEvidence(evidence: Evidence, table: CandidateTable): ExplainedEvidence {
  const { kind, source, to, rttMs, observedAt } = evidence;
  // A check's time is part of the cluster's record, which is renewed more often than the column.
  const checked = kind === "check" ? table.candidates[rowOf(table, to) as number]?.cluster.record.updatedAt : undefined;
  return { kind, source, to, rtt_ms: rttMs, observed_at: isoTime(checked ?? observedAt) };
}
