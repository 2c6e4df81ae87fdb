import { changes } from "../../event-history.ts";
import { isGone } from "../../hub-state.ts";
import { now } from "../../live.ts";
import { linksOf, type Planet } from "../../planet.ts";
import { toneOf } from "../badge.tsx";
import type { Layout, Mark } from "./layout.ts";

/** How long a state change stays highlighted. */
const HIGHLIGHT_MS = 20_000;

export function Nodes({ planet, layout, selected }: { planet: Planet; layout: Layout; selected: string | null }) {
  const states = new Map(planet.nodes.map(({ id, state }) => [id, state]));
  const regionOf = (id: string): string | undefined => layout.marks.get(id)?.node.region;
  const near = linksOf(planet).filter(({ from, to }) => regionOf(from) === regionOf(to));
  const chosen = selected === null ? undefined : layout.marks.get(selected);
  const news = new Set(
    changes.value
      .filter(
        ({ at, was, now: state }) =>
          was !== null && now.value - at < HIGHLIGHT_MS && toneOf(state ?? "left") !== "good",
      )
      .map(({ name }) => name),
  );
  const marks = [...layout.marks.values()];
  const clusters = marks.filter(({ node }) => node.kind === "cluster");
  const hubs = marks.filter(({ node }) => node.kind === "hub");
  return (
    <>
      <g class="near">
        {near.map(({ from, to, isLost }) => (
          <Line key={`${from} ${to}`} from={layout.marks.get(from)} to={layout.marks.get(to)} isLost={isLost} />
        ))}
        {clusters
          .filter(({ node }) => chosen && (node.hub_id === chosen.node.id || node === chosen.node))
          .map((cluster) => (
            <Line
              key={cluster.node.id}
              from={layout.marks.get(cluster.node.hub_id ?? "")}
              to={cluster}
              isLost={false}
            />
          ))}
      </g>
      {[...clusters, ...hubs].map(({ node, at: [x, y], radius }) => {
        const state = states.get(node.id) ?? node.state;
        const kind = node.kind === "cluster" ? "cluster" : `hub ${node.tier}`;
        return (
          <g key={node.id} data-id={node.id} class={`node ${kind} ${toneOf(state)}`} transform={`translate(${x} ${y})`}>
            <title>{`${node.id}: ${state}`}</title>
            {news.has(node.id) && <circle class="news" r={radius} />}
            {node.id === selected && <circle class="halo" r={radius + 4} />}
            <circle class="touch" r={Math.max(radius, 11)} />
            {node.kind === "cluster" ? (
              <rect x={-radius} y={-radius} width={radius * 2} height={radius * 2} rx={1.5} />
            ) : (
              <circle class="body" r={radius} />
            )}
            {node.tier === "global" && <circle class="eye" r={radius * 0.4} />}
            {toneOf(state) === "doubtful" && <circle class="warning" r={radius + 2} />}
            {isGone(state) && (
              <path
                class="cross"
                d={`M${-radius / 2} ${-radius / 2}l${radius} ${radius}m0 ${-radius}l${-radius} ${radius}`}
              />
            )}
          </g>
        );
      })}
    </>
  );
}

function Line({ from, to, isLost }: { from: Mark | undefined; to: Mark | undefined; isLost: boolean }) {
  if (!from || !to) return null;
  const [x1, y1] = from.at;
  const [x2, y2] = to.at;
  return <line class={isLost ? "link bad" : "link good"} x1={x1} y1={y1} x2={x2} y2={y2} />;
}
