/** The map view: the live state of the whole federation. */
import { go, linkTo, queryParam, setQuery } from "../../address.ts";
import { clusterCounts, totalOf } from "../../cluster-counts.ts";
import { useShortcut } from "../../keys.ts";
import { Empty } from "../../parts/empty.tsx";
import { Notice } from "../../parts/notice.tsx";
import { type Picked, PlanetMap } from "../../parts/planet/index.tsx";
import { Waiting } from "../../parts/waiting.tsx";
import { type Planet, usePlanet } from "../../planet.ts";
import { ClusterDetails } from "./cluster.tsx";
import { Detours, useDetours } from "./detours.tsx";
import { HubDetails } from "./hub.tsx";
import { RecentChanges } from "./recent-changes.tsx";
import { Regions } from "./regions.tsx";
import "./map.css";

export default function MapView() {
  const { data: planet, problem } = usePlanet();
  if (!planet) return problem ? <Notice problem={problem} /> : <Waiting />;
  return <Shown planet={planet} />;
}

function Shown({ planet }: { planet: Planet }) {
  const region = queryParam("region");
  const hub = queryParam("hub");
  const cluster = queryParam("cluster");
  const detours = useDetours(planet);
  useShortcut("Escape", "Show the whole map", () => setQuery({ region: null, hub: null, cluster: null }));
  const pick = ({ node }: Picked): void => {
    if (node) go(linkTo("map", { region, [node.kind]: node.id }));
    else if (hub ?? cluster) setQuery({ hub: null, cluster: null });
  };
  return (
    <div class="map-view">
      <PlanetMap
        planet={planet}
        says="Map of hubs, clusters and links"
        region={region}
        selected={hub ?? cluster}
        flows={detours.map(({ flow }) => flow)}
        onPick={pick}
      />
      <div class="map-side">
        {hub !== null && <HubDetails key={hub} id={hub} planet={planet} />}
        {cluster !== null && <ClusterDetails key={cluster} id={cluster} />}
        <Regions planet={planet} open={region} />
        {totalOf(clusterCounts(planet)) === 0 && (
          <Empty title="No clusters yet">
            Register one with <code>mpreg agent</code>, or declare a site with <code>mpreg apply</code>.
          </Empty>
        )}
        <Detours detours={detours} />
        <RecentChanges />
      </div>
    </div>
  );
}
