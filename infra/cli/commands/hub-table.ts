import type { ListedHub } from "../../../client/answers.ts";
import { terminalWidth } from "../output.ts";
import { percent, table } from "../table.ts";

const TIERS = ["global", "regional", "local"];

export function hubTable(hubs: readonly ListedHub[]): string {
  const sorted = hubs.toSorted(
    (a, b) =>
      a.region.localeCompare(b.region) ||
      TIERS.indexOf(a.tier) - TIERS.indexOf(b.tier) ||
      a.hub_id.localeCompare(b.hub_id),
  );
  return table(
    [
      { title: "hub", value: (hub) => hub.hub_id },
      { title: "tier", value: (hub) => hub.tier, spare: 1 },
      { title: "region", value: (hub) => hub.region },
      { title: "state", value: (hub) => (hub.draining && hub.state === "alive" ? "draining" : hub.state) },
      { title: "parent", value: (hub) => hub.parent, spare: 2 },
      {
        title: "clusters",
        value: (hub) => (hasFigures(hub) ? `${hub.clusters}/${hub.capacity}` : null),
        align: "right",
      },
      { title: "load", value: (hub) => (hasFigures(hub) ? percent(hub.load ?? 0) : null), align: "right" },
      { title: "version", value: (hub) => hub.version },
    ],
    sorted,
    terminalWidth(),
  );
}

/**
 * Whether to show a hub's cluster count. That of a failed or departed hub is outdated, because other hubs have adopted
 * its clusters.
 */
function hasFigures({ state, clusters }: ListedHub): boolean {
  return clusters !== null && state !== "failed" && state !== "left";
}
