/** The map's contents as a list of regions, each expandable to its hubs and clusters. */
import { linkTo } from "../../address.ts";
import { type Count, clusterCounts, totalOf } from "../../cluster-counts.ts";
import { Badge, toneOf } from "../../parts/badge.tsx";
import { Panel } from "../../parts/panel.tsx";
import { regionLinksOf } from "../../parts/planet/region-link.ts";
import type { Planet, PlanetNode } from "../../planet.ts";

export function Regions({ planet, open }: { planet: Planet; open: string | null }) {
  const regions = [...Map.groupBy(planet.nodes, ({ region }) => region)].sort(([a], [b]) => a.localeCompare(b));
  return (
    <Panel title="Regions" aside={open !== null && <a href={linkTo("map")}>Show all regions</a>}>
      <ul class="regions">
        {regions.map(([region, nodes]) => (
          <li key={region}>
            <Row region={region} nodes={nodes} planet={planet} isOpen={region === open} />
            {region === open && <Inside region={region} nodes={nodes} planet={planet} />}
          </li>
        ))}
      </ul>
    </Panel>
  );
}

interface RegionProps {
  readonly region: string;
  readonly nodes: readonly PlanetNode[];
  readonly planet: Planet;
}

function Row({ region, nodes, planet, isOpen }: RegionProps & { isOpen: boolean }) {
  const hubs = nodes.filter(({ kind }) => kind === "hub").map(({ state }) => ({ region, state, count: 1 }));
  const clusters = clusterCounts(planet).filter((some) => some.region === region);
  return (
    <a class="region-row" href={linkTo("map", { region: isOpen ? null : region })} aria-expanded={isOpen}>
      <span class="name">{region}</span>
      <Share of={hubs} good="alive" what={hubs.length === 1 ? "hub" : "hubs"} />
      <Share of={clusters} good="passing" what={totalOf(clusters) === 1 ? "cluster" : "clusters"} />
    </a>
  );
}

/** Shows `3 hubs` if all are healthy. Otherwise it names the worst state: `1 hub degraded`, `1/3 hubs failed`. */
function Share({ of, good, what }: { of: readonly Count[]; good: string; what: string }) {
  const total = totalOf(of);
  const worst = of.find(({ state }) => toneOf(state) === "bad") ?? of.find(({ state }) => state !== good);
  if (!worst) return <Badge state={`${total} ${what}`} tone={total > 0 ? "good" : "plain"} />;
  const count = totalOf(of, worst.state);
  const share = count === total ? count : `${count}/${total}`;
  return <Badge state={`${share} ${what} ${worst.state}`} tone={toneOf(worst.state)} />;
}

const MOST_LISTED = 100;

/** Lists a region's hubs and clusters, unhealthy ones first. */
function Inside({ region, nodes, planet }: RegionProps) {
  const omitted = totalOf(planet.omitted?.clusters.filter((some) => some.region === region) ?? []);
  const more = Math.max(0, nodes.length - MOST_LISTED) + omitted;
  const listed = nodes.toSorted((a, b) => Number(toneOf(a.state) === "good") - Number(toneOf(b.state) === "good"));
  const regionLinks = regionLinksOf(planet).filter(({ regions }) => regions.includes(region));
  return (
    <div class="region-inside">
      <ul>
        {listed.slice(0, MOST_LISTED).map(({ id, kind, tier, state }) => (
          <li key={id}>
            <a href={linkTo("map", { region, [kind]: id })}>{id}</a>
            <span class="dim">{kind === "hub" ? tier : "cluster"}</span>
            <Badge state={state} />
          </li>
        ))}
      </ul>
      {more > 0 && <p class="dim">and {more} more</p>}
      {regionLinks.length > 0 && <h3>Round trip to</h3>}
      <ul>
        {regionLinks.map(({ regions, rttMs, tone, trouble }) => (
          <li key={regions.join()}>
            <span>{regions.find((other) => other !== region)}</span>
            <span class="dim">{trouble ?? ""}</span>
            <Badge
              state={rttMs === null ? (tone === "bad" ? "none" : "not measured") : `${Math.round(rttMs)} ms`}
              tone={tone}
            />
          </li>
        ))}
      </ul>
    </div>
  );
}
