import { linkTo, setQuery } from "../../address.ts";
import { Ago } from "../../parts/ago.tsx";
import { Notice } from "../../parts/notice.tsx";
import { Panel } from "../../parts/panel.tsx";
import type { Decision, Question, RouteResult } from "./ask.ts";
import { capitalised, sideOf } from "./reasons.ts";

const SOURCES = {
  measured: "measured",
  estimated: "estimated from other measurements",
  geographic: "estimated from the distance",
} as const;

export function Answer({ asked, question }: { asked: RouteResult; question: Question }) {
  const { decision, refusal, madeAt } = asked;
  if (!decision) return <Refusal asked={asked} />;
  const { chosen, alternatives, decision_id, catalog_version } = decision;
  return (
    <Panel
      title={madeAt === null ? "Chosen cluster" : "Replayed route"}
      aside={madeAt === null ? null : <Ago at={madeAt} />}
    >
      <Notice problem={refusal} />
      <p class="winner">
        <a href={linkTo("map", { cluster: chosen.cluster_id })}>{chosen.cluster_id}</a>
        <span>{Math.round(chosen.expected_latency_ms)} ms</span>
      </p>
      <p class="dim">{SOURCES[chosen.latency_source]}</p>
      <Reason decision={decision} />
      <HubPath decision={decision} />
      {alternatives.length > 0 && (
        <>
          <h3>Alternatives</h3>
          <ol class="links">
            {alternatives.map(({ cluster_id, expected_latency_ms }) => (
              <li key={cluster_id}>
                <a href={linkTo("map", { cluster: cluster_id })}>{cluster_id}</a>
                <span>{Math.round(expected_latency_ms)} ms</span>
              </li>
            ))}
          </ol>
        </>
      )}
      <p class="decided dim">
        Catalog version {catalog_version}.{" "}
        {madeAt === null ? (
          <a href={linkTo("routes", { decision: decision_id })}>Replay this route</a>
        ) : (
          <>
            Replayed with the catalog at that time.{" "}
            <a href={linkTo("routes", { ...question, ...asNow(decision) })}>Show the current route</a>
          </>
        )}
      </p>
    </Panel>
  );
}

/** Shows the decision's reason for choosing this cluster. */
function Reason({ decision: { selection, spilled, split } }: { decision: Decision }) {
  return (
    <>
      {selection && <p class="dim">{capitalised(selection.reason)}.</p>}
      {spilled && <a href={linkTo("map", { cluster: spilled.from })}>Show {spilled.from}</a>}
      {split && <p class="dim">{sideOf(split)}</p>}
    </>
  );
}

function asNow({ service, position }: Decision): Record<string, string> {
  return { service, lat: String(position.latitude), lon: String(position.longitude) };
}

/** Shows the path of hubs from the answering hub to the cluster. */
function HubPath({ decision: { path, chosen, path_latency_ms } }: { decision: Decision }) {
  return (
    <>
      <h3>
        Path between hubs{path_latency_ms !== null && path_latency_ms >= 1 && `, ${Math.round(path_latency_ms)} ms`}
      </h3>
      <ol class="way">
        {[...path, chosen.cluster_id].map((stop) => (
          <li key={stop}>{stop}</li>
        ))}
      </ol>
    </>
  );
}

function Refusal({ asked: { refusal } }: { asked: RouteResult }) {
  const suggestions = (refusal?.suggestions as string[] | undefined) ?? [];
  return (
    <div class="refusal">
      <Notice problem={refusal} />
      {suggestions.length > 0 && "Did you mean "}
      {suggestions.map((place) => (
        <button key={place} type="button" onClick={() => setQuery({ from: place, lat: null, lon: null })}>
          {place}
        </button>
      ))}
    </div>
  );
}
