import type { ListedHub } from "../../../client/answers.ts";
import { percent, table } from "../table.ts";

const TIERS = ["global", "regional", "local"];

export function hubTable(hubs: readonly ListedHub[]): string {
  const sorted = hubs.toSorted(
    (a, b) =>
      a.region.localeCompare(b.region) ||
      TIERS.indexOf(a.tier) - TIERS.indexOf(b.tier) ||
      a.hub_id.localeCompare(b.hub_id),
  );
  return tableOf(sorted, ({ hub_id }) => hub_id);
}

export function hubTree(hubs: readonly ListedHub[]): string {
  return tableOf(inTreeOrder(hubs), indented);
}

/** Puts each hub below its parent. Regions are in alphabetical order. */
export function inTreeOrder(hubs: readonly ListedHub[]): ListedHub[] {
  const pathOf = ({ tier, region, parent, hub_id }: ListedHub): string =>
    tier === "global" ? "" : `${region} ${tier === "local" ? `${parent} ` : ""}${hub_id}`;
  return hubs.toSorted((a, b) => pathOf(a).localeCompare(pathOf(b), "en", { numeric: true }));
}

/** Indents with spaces only, so that scripts still find the id in the first field. */
export function indented({ tier, hub_id }: ListedHub): string {
  return "  ".repeat(TIERS.indexOf(tier)) + hub_id;
}

export function stateOf({ draining, state }: ListedHub): string {
  return draining && state === "alive" ? "draining" : state;
}

function tableOf(sorted: readonly ListedHub[], nameOf: (hub: ListedHub) => string): string {
  return table(
    [
      { title: "hub", value: nameOf },
      { title: "tier", value: (hub) => hub.tier, spare: 1 },
      { title: "region", value: (hub) => hub.region },
      { title: "state", value: stateOf },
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
  );
}

/**
 * Whether to show a hub's cluster count. That of a failed or departed hub is outdated, because other hubs have adopted
 * its clusters.
 */
function hasFigures({ state, clusters }: ListedHub): boolean {
  return clusters !== null && state !== "failed" && state !== "left";
}
