import type { Layout } from "./layout.ts";
import type { RegionLink } from "./region-link.ts";

export function RegionLinks({
  regionLinks,
  layout,
  within,
}: {
  regionLinks: readonly RegionLink[];
  layout: Layout;
  within: string;
}) {
  return (
    <g class="roads" clip-path={within}>
      {regionLinks.map((regionLink) => {
        const [from, to] = regionLink.regions.map((region) => layout.centres.get(region));
        if (!from || !to) return null;
        const { path } = layout.arc(layout.endOf(from), layout.endOf(to));
        return (
          <path
            key={regionLink.regions.join()}
            class={
              regionLink.rttMs === null && regionLink.tone === "good" ? "link good guessed" : `link ${regionLink.tone}`
            }
            d={path}
          />
        );
      })}
    </g>
  );
}
