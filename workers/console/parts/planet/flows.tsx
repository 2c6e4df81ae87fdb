import type { Layout } from "./layout.ts";
import type { Place } from "./projection.ts";

/** A line of traffic from a place to a cluster. */
export interface Flow {
  readonly key: string;
  readonly from: Place;
  /** The cluster's id. */
  readonly to: string;
  /** Hubs that the line passes through. */
  readonly path?: readonly string[];
  /** Share of the total traffic, from 0 to 1. */
  readonly weight: number;
  readonly isChosen?: boolean;
}

export function Flows({ flows, layout, within }: { flows: readonly Flow[]; layout: Layout; within: string }) {
  return (
    <g class="flows" clip-path={within}>
      {flows.map(({ key, from, to, path = [], weight, isChosen = true }) => {
        const stops = [...path, to].flatMap((id) => layout.marks.get(id) ?? []).map((mark) => layout.endOf(mark));
        const ends = [{ place: from, at: layout.pointOf(from) }, ...stops];
        const d = ends.slice(1).map((end, i) => layout.arc(ends[i] ?? end, end).path);
        return (
          <path
            key={key}
            class={isChosen ? "flow chosen" : "flow"}
            d={d.join("")}
            stroke-width={1 + Math.sqrt(weight) * 3}
          />
        );
      })}
    </g>
  );
}
