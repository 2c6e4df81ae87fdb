import type { Layout } from "./layout.ts";
import type { Road } from "./road.ts";

export function Roads({ roads, layout, within }: { roads: readonly Road[]; layout: Layout; within: string }) {
  return (
    <g class="roads" clip-path={within}>
      {roads.map((road) => {
        const [from, to] = road.regions.map((region) => layout.centres.get(region));
        if (!from || !to) return null;
        const { path } = layout.arc(layout.endOf(from), layout.endOf(to));
        return (
          <path
            key={road.regions.join()}
            class={road.rttMs === null && road.tone === "good" ? "link good guessed" : `link ${road.tone}`}
            d={path}
          />
        );
      })}
    </g>
  );
}
