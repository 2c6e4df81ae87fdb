/** How long clients of strong keys waited for their answers, in virtual time. */
import type { Reply } from "../../../../hub-core/base/problem.ts";
import type { DurationMs } from "../../../../hub-core/base/types.ts";
import type { ConsensusRequest } from "../../../../hub-core/protocols/consensus/index.ts";

export interface Waits {
  readonly kind: "reads" | "writes";
  readonly answered: number;
  /** With a status of 500 and above, or not at all because the hub had ended. */
  readonly failed: number;
  readonly medianMs: DurationMs;
  readonly longestMs: DurationMs;
}

export class AnswerTimes {
  readonly #byKind = { reads: [] as DurationMs[], writes: [] as DurationMs[] };
  readonly #failed = { reads: 0, writes: 0 };

  add(request: ConsensusRequest, reply: Reply | null, took: DurationMs): void {
    const kind = kindOf(request);
    if (kind === null) return;
    if (reply === null || (!reply.ok && reply.problem.status >= 500)) this.#failed[kind] += 1;
    else this.#byKind[kind].push(took);
  }

  report(): Waits[] {
    return (["reads", "writes"] as const).map((kind) => {
      const sorted = [...this.#byKind[kind]].sort((a, b) => a - b);
      const medianMs = sorted[Math.floor(sorted.length / 2)] ?? 0;
      return { kind, answered: sorted.length, failed: this.#failed[kind], medianMs, longestMs: sorted.at(-1) ?? 0 };
    });
  }
}

function kindOf(request: ConsensusRequest): Waits["kind"] | null {
  if (request.kind === "state-get") return request.consistency === "linearizable" ? "reads" : null;
  return request.kind === "state-put" || request.kind === "state-delete" ? "writes" : null;
}
