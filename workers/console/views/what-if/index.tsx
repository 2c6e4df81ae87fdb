/** The what-if view. The edge simulates the scenario on a copy of the catalog. */
import { queryParam, setQuery } from "../../address.ts";
import { refetch, useLive } from "../../live.ts";
import { Ago } from "../../parts/ago.tsx";
import { Empty } from "../../parts/empty.tsx";
import { Notice } from "../../parts/notice.tsx";
import { type Picked, PlanetMap } from "../../parts/planet/index.tsx";
import { Waiting } from "../../parts/waiting.tsx";
import { AllWeakSpots } from "../../parts/weak-spots.tsx";
import { type Planet, usePlanet } from "../../planet.ts";
import { Consequences } from "./consequences.tsx";
import { flowsOf } from "./flows.ts";
import { ScenarioForm } from "./form.tsx";
import { isEmpty, type Scenario, scenarioOf, simulate, simulatedPlanet } from "./scenario.ts";
import "./what-if.css";

export default function WhatIfView() {
  const { data: planet, problem } = usePlanet();
  const scenario = scenarioOf(queryParam);
  if (!planet) return problem ? <Notice problem={problem} /> : <Waiting />;
  return (
    <div class="what-if">
      <ScenarioForm scenario={scenario} planet={planet} />
      <Simulation scenario={scenario} planet={planet} />
    </div>
  );
}

function Nothing({ planet }: { planet: Planet }) {
  const regions = [...new Set(planet.nodes.map(({ region }) => region))].sort();
  return (
    <Empty title={regions.length > 1 ? "Can the other regions take the load?" : "What would an outage affect?"}>
      Simulate the failure of a region:{" "}
      {regions.map((region) => (
        <button key={region} type="button" onClick={() => setQuery({ fail: region }, { step: true })}>
          {region}
        </button>
      ))}
    </Empty>
  );
}

function Simulation({ scenario, planet }: { scenario: Scenario; planet: Planet }) {
  const isNothing = isEmpty(scenario);
  const key = `what-if ${JSON.stringify(scenario)}`;
  const { data, at, problem } = useLive(key, async () => (isNothing ? null : simulate(scenario)), null);
  const toggle = ({ node }: Picked): void => {
    if (!node) return;
    const fail = scenario.fail.includes(node.id)
      ? scenario.fail.filter((id) => id !== node.id)
      : [...scenario.fail, node.id];
    setQuery({ fail: fail.join() }, { step: true });
  };
  return (
    <>
      <Notice problem={problem} />
      <PlanetMap
        planet={simulatedPlanet(planet, scenario)}
        says={data ? `${data.totals?.moves ?? data.moves.length} traffic flows are rerouted` : "The map"}
        flows={flowsOf(data)}
        hint="Simulation. Click a hub or a cluster to toggle its failure."
        onPick={toggle}
      />
      {isNothing && <Nothing planet={planet} />}
      {isNothing && <AllWeakSpots />}
      {!isNothing && !data && !problem && <Waiting />}
      {(data || problem) && (
        <p class="worked-out dim">
          {data && at !== null && (
            <span>
              Simulated <Ago at={at} /> with the traffic at that time.
            </span>
          )}
          <button type="button" onClick={() => refetch(key)}>
            Run again
          </button>
        </p>
      )}
      {data && <Consequences of={data} />}
    </>
  );
}
