/** Finds what is lost when hubs stop or are given up. The functions throw if a look-up fails. */

import type { RegistryStatus } from "../../../client/answers.ts";
import type { Target } from "../../base/api.ts";
import { counted } from "../../base/plural.ts";
import { someOf } from "../table.ts";
import { saveArchives } from "./audit-archives.ts";
import { lookUp, mustRead } from "./look-up.ts";

type Hubs = RegistryStatus["hubs"];

const MOST_KEYS = 1_000;

const isRunning = ({ state }: Hubs[number]): boolean => state === "alive" || state === "suspect";

function statusOf(target: Target): Promise<RegistryStatus> {
  return mustRead(target, ({ api }) => api.registry.status.$get());
}

/** Counts and names the keys in a region's own scope. Null if it has none, and undefined if it does not answer. */
async function keysOf(target: Target, region: string): Promise<string | null | undefined> {
  const query = { scope: `region:${region}`, consistency: "stale", limit: String(MOST_KEYS) } as const;
  const page = await lookUp(target, ({ api }) => api.state.$get({ query }));
  if (!page?.keys) return undefined;
  const names = page.keys.map(({ key }) => key).filter((key) => !key.startsWith("mpreg/"));
  const count = `${page.next_cursor ? "more than " : ""}${counted(names.length, "key")}`;
  return names.length > 0 ? `${count} in the scope ${region} (${someOf(names)})` : null;
}

function anyKeys(region: string | undefined): string {
  return `any keys in the scope ${region} (which does not answer)`;
}

export async function shutdownLosses(target: Target, leaving: readonly string[]): Promise<string[]> {
  const { hubs, clusters } = await statusOf(target);
  const [going, staying] = [true, false].map((goes) =>
    hubs.filter((hub) => isRunning(hub) && leaving.includes(hub.hub_id) === goes),
  ) as [Hubs, Hubs];
  if (going.length === 0) return [];
  if (staying.length === 0) {
    const listed = await lookUp(target, ({ api }) => api.services.$get({ query: {} }));
    const names = listed?.services?.map(({ name }) => name) ?? [];
    const served = clusters?.total
      ? `${counted(clusters.total, "cluster")}${names.length > 0 ? ` of ${someOf(names)}` : ""}`
      : null;
    return [
      `no hub would be left running, so no key could be read or written${served ? `, and nothing would check ${served}` : ""}`,
    ];
  }
  // The global hub does not hold the keys of its region.
  const regionsOf = (all: Hubs): string[] => all.flatMap(({ tier, region }) => (tier === "global" ? [] : region));
  const deserted = [...new Set(regionsOf(going))].filter((region) => !regionsOf(staying).includes(region));
  const keys = await Promise.all(deserted.map((region) => keysOf(target, region)));
  const left = new Set(regionsOf(staying));
  const down = new Set(regionsOf(hubs.filter(({ state }) => state === "failed")).filter((region) => !left.has(region)));
  return [
    ...(deserted.length > 0 && down.size > 0 && left.size === 1
      ? [`only the region ${[...left]} would be left, because the hubs of ${someOf([...down])} have failed`]
      : []),
    ...keys.flatMap((text, i) =>
      text === null ? [] : `${text ?? anyKeys(deserted[i])} could not be read or written until a hub returns there`,
    ),
  ];
}

/** Also saves the audit archives of the region's hubs. */
export async function regionLosses(target: Target, region: string, stateDir: string): Promise<string[]> {
  const status = await statusOf(target);
  const hubs = status.hubs.filter((hub) => hub.region === region);
  if (hubs.length === 0 || status.removed_regions.includes(region)) return [];
  const running = hubs.filter(isRunning).map(({ hub_id }) => hub_id);
  const ids = hubs.map(({ hub_id }) => hub_id);
  const [unsaved, keys, page] = await Promise.all([
    saveArchives(target, ids, stateDir),
    running.length > 0 ? keysOf(target, region) : undefined,
    mustRead(target, ({ api }) => api.clusters.$get({ query: { region } })),
  ]);
  const reporting = page.clusters.flatMap(({ cluster_id, ttl_ms }) => (ttl_ms ? cluster_id : []));
  return [
    ...(running.length > 0
      ? [
          `${counted(running.length, "running hub")} (${someOf(running)}) would leave, and ${region} would refuse the registrations and heartbeats of Workers and agents`,
        ]
      : []),
    ...(keys === null ? [] : [`the federation and its backups would lose ${keys ?? anyKeys(region)}`]),
    ...(reporting.length > 0 ? [`${someOf(reporting)} would expire without heartbeats to another region`] : []),
    ...unsaved,
  ];
}

/** A hub that was shut down has handed everything over, and the hubs refuse to remove one that runs. */
export async function hubLosses(target: Target, id: string): Promise<string[]> {
  const { hubs, missing_hubs: missing = [] } = await statusOf(target);
  const hub = hubs.find(({ hub_id }) => hub_id === id);
  const isLast =
    hub?.state === "failed" &&
    hub.tier !== "global" &&
    !hubs.some(
      (other) => other !== hub && other.region === hub.region && other.tier !== "global" && other.state !== "left",
    );
  return [
    ...(missing.includes(id)
      ? [`the other hubs lack records of ${id}, so the clusters and eventual keys that only it has would be given up`]
      : []),
    ...(isLast ? [`${id} is the last hub of ${hub.region}, so no other hub has the keys in that scope`] : []),
  ];
}
