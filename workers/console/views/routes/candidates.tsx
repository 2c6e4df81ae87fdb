/** Lists every candidate cluster, with its score terms or the rule that removed it. */
import { reasonWords } from "../../../../hub-core/catalog/routing/reason-words.ts";
import { linkTo } from "../../address.ts";
import { Panel } from "../../parts/panel.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import type { Explanation } from "./ask.ts";
import { capitalised } from "./reasons.ts";

type Candidate = Explanation["candidates"][number];
type Term = keyof NonNullable<Candidate["terms"]>;

/** Labels of the terms that add up to a score. */
const TITLES: Readonly<Record<Term, string>> = {
  latency: "Latency",
  load: "Load",
  health: "Health",
  cost: "Cost",
  policy: "Policy",
  tier: "Tier",
};
const TERMS = Object.keys(TITLES) as Term[];
const SHOWN = 8;

export function Candidates({ explain, chosen }: { explain: Explanation; chosen: string | null }) {
  const ranked = explain.candidates.filter(({ eligible }) => eligible).sort((a, b) => (a.score ?? 0) - (b.score ?? 0));
  const removed = [
    ...Map.groupBy(
      explain.candidates.filter(({ eligible }) => !eligible),
      (one) => one.filtered_by ?? "",
    ),
  ];
  const highest = Math.max(1, ...ranked.map(({ score }) => score ?? 0));
  const columns: Column<Candidate>[] = [
    { title: "Cluster", cell: ({ cluster_id }) => <a href={linkTo("map", { cluster: cluster_id })}>{cluster_id}</a> },
    {
      title: "Score",
      isNumber: true,
      cell: ({ score = 0, equal }) => (
        <strong title={equal ? "counts as equal to the best" : undefined}>
          {equal && "= "}
          {score.toFixed(1)}
        </strong>
      ),
    },
    { title: "Breakdown", cell: (candidate) => <Terms candidate={candidate} highest={highest} /> },
    ...TERMS.map((term) => ({
      title: TITLES[term],
      isNumber: true,
      cell: ({ terms }: Candidate) => (terms?.[term] ? terms[term].toFixed(1) : <span class="dim">0</span>),
    })),
  ];
  return (
    <Panel title="Ranking" aside={<p>Scores and penalties are in ms. The lowest score wins.</p>}>
      {ranked.length > 0 && (
        <Table
          caption="Candidates"
          columns={columns}
          rows={ranked}
          most={SHOWN}
          keyOf={({ cluster_id }) => cluster_id}
          isSelected={({ cluster_id }) => cluster_id === chosen}
        />
      )}
      {removed.length > 0 && (
        <ul class="removed">
          {removed.map(([rule, clusters]) => (
            <li key={rule}>
              <strong>{capitalised(reasonWords(rule))}:</strong>{" "}
              <span class="dim">{clusters.map(({ cluster_id }) => cluster_id).join(", ")}</span>
            </li>
          ))}
        </ul>
      )}
    </Panel>
  );
}

function Terms({ candidate: { terms }, highest }: { candidate: Candidate; highest: number }) {
  return (
    <span class="terms" aria-hidden="true">
      {TERMS.map((term) => (
        <span key={term} class={term} style={{ width: `${(Math.max(0, terms?.[term] ?? 0) / highest) * 100}%` }} />
      ))}
    </span>
  );
}
