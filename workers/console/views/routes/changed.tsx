/** Records changes of the chosen cluster while the view is open. */
import { useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { Ago } from "../../parts/ago.tsx";
import { Panel } from "../../parts/panel.tsx";
import type { RouteResult } from "./ask.ts";

interface Turn {
  readonly at: number;
  readonly from: Winner;
  readonly to: Winner;
}

interface Winner {
  readonly cluster: string;
  readonly latencyMs: number | null;
}

const MOST = 8;
/** Scores within this factor of the best count as equally good. It allows twice the router's own margin for ties. */
const ALIKE_TIMES = 1.1;
const ALIKE_MS = 4;

export function useChanged(key: string, asked: RouteResult | null): readonly Turn[] {
  const seen = useSignal<{ readonly key: string; readonly last: Winner | null; readonly turns: readonly Turn[] }>({
    key,
    last: null,
    turns: [],
  });
  useEffect(() => {
    if (!asked) return;
    const { chosen } = asked.decision ?? {};
    const now = { cluster: chosen?.cluster_id ?? "no cluster", latencyMs: chosen?.expected_latency_ms ?? null };
    const { last, turns } = seen.peek().key === key ? seen.peek() : { last: null, turns: [] };
    const isTurn = last !== null && last.cluster !== now.cluster && !isAsGood(last.cluster, asked);
    seen.value = {
      key,
      last: now,
      turns: isTurn ? [{ at: Date.now(), from: last, to: now }, ...turns].slice(0, MOST) : turns,
    };
  }, [key, asked]);
  return seen.value.key === key ? seen.value.turns : [];
}

/** Routing spreads clients over equally good clusters, so a switch between them is not reported as a change. */
function isAsGood(former: string, { decision, explain }: RouteResult): boolean {
  const candidate = explain?.candidates.find(({ cluster_id }) => cluster_id === former);
  if (!decision || !candidate?.eligible || candidate.score === undefined) return false;
  return candidate.score <= decision.chosen.score * ALIKE_TIMES + ALIKE_MS;
}

export function Changed({ changes }: { changes: readonly Turn[] }) {
  if (changes.length === 0) return null;
  return (
    <Panel title="Route changes">
      <ul class="links">
        {changes.map(({ at, from, to }) => (
          <li key={at}>
            <span>
              {told(from)} → <strong>{told(to)}</strong>
            </span>
            <Ago at={at} />
          </li>
        ))}
      </ul>
    </Panel>
  );
}

function told({ cluster, latencyMs }: Winner): string {
  return latencyMs === null ? cluster : `${cluster} ${Math.round(latencyMs)} ms`;
}
