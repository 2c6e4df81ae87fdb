/** The routes view: where a client at any location is sent, and why. */
import { useEffect } from "preact/hooks";
import { linkTo, queryParam, setQuery } from "../../address.ts";
import { useLive } from "../../live.ts";
import { Empty } from "../../parts/empty.tsx";
import { Notice } from "../../parts/notice.tsx";
import { type Picked, PlanetMap } from "../../parts/planet/index.tsx";
import { Waiting } from "../../parts/waiting.tsx";
import { type Planet, usePlanet } from "../../planet.ts";
import { useOffered, useServices } from "../../services.ts";
import { Answer } from "./answer.tsx";
import { ask, NAMES, type Question, type RouteResult, replay } from "./ask.ts";
import { Candidates } from "./candidates.tsx";
import { Changed, useChanged } from "./changed.tsx";
import { flowsOf } from "./flows.ts";
import { QuestionForm } from "./form.tsx";
import "./routes.css";

/** The ranking of more clusters is too large to be fetched every few seconds without being asked for. */
const MOST_RANKED = 800;

export default function RoutesView() {
  const { data: planet, problem } = usePlanet();
  const services = useServices();
  const offered = useOffered();
  const question: Question = Object.fromEntries(NAMES.map((name) => [name, queryParam(name)]));
  const decision = queryParam("decision");
  const isOpen = question.service === null && decision === null;
  const first = services?.[0];
  const isNothing = isOpen && services?.length === 0;
  useEffect(() => {
    if (isOpen && first !== undefined) setQuery({ service: first });
  }, [isOpen, first]);
  if (!planet || !(offered.data || offered.problem)) return problem ? <Notice problem={problem} /> : <Waiting />;
  return (
    <div class="routes-view">
      {decision === null && !isNothing && <QuestionForm question={question} planet={planet} />}
      {!isOpen && <Asking key={decision} question={question} decision={decision} planet={planet} />}
      {isNothing && (
        <Empty title="No cluster offers a service yet">
          <code>mpreg agent --config cluster.yaml</code> registers one.
        </Empty>
      )}
    </div>
  );
}

function Asking({ question, decision, planet }: { question: Question; decision: string | null; planet: Planet }) {
  const key = decision ?? JSON.stringify(question);
  const size = useOffered().data?.find(({ name }) => name === question.service)?.clusters ?? 0;
  const withRanking = size <= MOST_RANKED || queryParam("ranking") === "all";
  const { data, problem } = useLive<RouteResult>(
    `route ${key} ${withRanking}`,
    () => (decision === null ? ask(question, withRanking) : replay(decision)),
    decision === null ? 3_000 : null,
  );
  const changed = useChanged(key, withRanking ? data : null);
  const pick = ({ latitude, longitude }: Picked): void => {
    const service = data?.decision?.service ?? question.service ?? null;
    const there = { lat: latitude.toFixed(2), lon: longitude.toFixed(2) };
    setQuery({ service, from: null, decision: null, ...there }, { step: true });
  };
  const pin = data?.position ? ([data.position.longitude, data.position.latitude] as const) : null;
  return (
    <>
      <PlanetMap
        planet={planet}
        says={data?.says ?? "The map"}
        pin={pin}
        flows={flowsOf(data)}
        selected={data?.decision?.chosen.cluster_id ?? null}
        hint="Click the map to set the client's location."
        onPick={pick}
      />
      <div class="routes-answer">
        <Notice problem={problem} />
        {decision !== null && problem && <a href={linkTo("routes")}>Look up another route</a>}
        {data && <Answer asked={data} question={question} />}
        {!withRanking && (
          <button type="button" onClick={() => setQuery({ ranking: "all" })}>
            Rank all {size} clusters
          </button>
        )}
        <Changed changes={changed} />
      </div>
      {data?.explain && <Candidates explain={data.explain} chosen={data.decision?.chosen.cluster_id ?? null} />}
    </>
  );
}
