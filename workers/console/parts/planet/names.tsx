import { placeLabels, type WantedLabel } from "./labels.ts";
import type { Layout, Mark } from "./layout.ts";
import type { Point } from "./projection.ts";
import type { RegionLink } from "./region-link.ts";

/** With more lines than this, only faulty ones and those of the selected region get a label. */
const FEW_LINKS = 8;

interface NamesProps {
  readonly regionLinks: readonly RegionLink[];
  readonly layout: Layout;
  readonly region: string | null;
  /** These regions are labelled first, so they keep their labels where space is short. */
  readonly down: readonly string[];
}

export function Names({ regionLinks, layout, region, down }: NamesProps) {
  const marks = [...layout.marks.values()];
  const regions = [...new Set([...down, ...layout.centres.keys()])].flatMap((name) => {
    const hubs = marks.filter((mark) => mark.node.region === name && mark.node.kind === "hub" && isSeen(mark, layout));
    return hubs.length > 0 ? [regionName(name, hubs)] : [];
  });
  const told = regionLinks.filter(({ regions, trouble }) => {
    return regionLinks.length <= FEW_LINKS || trouble !== null || regions.includes(region ?? "");
  });
  const distances = told.flatMap((regionLink) => distance(regionLink, layout));
  const taken = marks.map(({ at: [x, y], radius }) => [x - radius, y - radius, x + radius, y + radius] as const);
  const labels = placeLabels([...regions, ...distances], taken, layout.size);
  return (
    <g class="names">
      {labels.map(({ key, kind, text, at: [x, y] }) => (
        <text key={key} x={x} y={y} class={down.includes(key) ? `${kind} down` : kind}>
          {text}
        </text>
      ))}
    </g>
  );
}

/** Whether the marker is inside the viewport. Zooming to a region can hide the others. */
function isSeen({ at: [x, y] }: Mark, { size }: Layout): boolean {
  return x >= 0 && x <= size.width && y >= 0 && y <= size.height;
}

function regionName(text: string, hubs: readonly Mark[]): WantedLabel {
  const xs = hubs.map(({ at }) => at[0]);
  const middle = (Math.min(...xs) + Math.max(...xs)) / 2;
  const top = Math.min(...hubs.map(({ at, radius }) => at[1] - radius));
  const bottom = Math.max(...hubs.map(({ at, radius }) => at[1] + radius));
  const aside = text.length * 3.8 + 14;
  const places: Point[] = [
    [middle, bottom + 11],
    [middle, top - 11],
    [Math.max(...xs) + aside, (top + bottom) / 2],
    [Math.min(...xs) - aside, (top + bottom) / 2],
    [middle, bottom + 24],
    [middle, top - 24],
    [middle, bottom + 38],
    [middle, top - 38],
  ];
  return { key: text, kind: "region", text, places, isOptional: false };
}

const ALONG = [0.5, 0.42, 0.58, 0.34, 0.66];

function distance(regionLink: RegionLink, layout: Layout): WantedLabel[] {
  const [from, to] = regionLink.regions.map((name) => layout.centres.get(name));
  const isLost = regionLink.tone === "bad";
  const text = isLost ? "lost" : regionLink.rttMs === null ? "" : `${Math.round(regionLink.rttMs)} ms`;
  if (!from || !to || text === "") return [];
  const arc = layout.arc(layout.endOf(from), layout.endOf(to));
  // Skip label positions beyond the world's edge, where a wrapping line continues.
  const places = ALONG.map((part) => arc.pointAt(part)).filter(([x]) => x > layout.world[0] && x < layout.world[1]);
  return [{ key: regionLink.regions.join(), kind: isLost ? "lost" : "distance", text, places, isOptional: true }];
}
