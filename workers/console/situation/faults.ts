/** Lists what is broken, since when, and what an operator should do about it. */
import { type Count, clusterCounts, totalOf } from "../cluster-counts.ts";
import { downRegions, isGone } from "../hub-state.ts";
import { type Tone, toneOf } from "../parts/badge.tsx";
import type { RegionLink } from "../parts/planet/region-link.ts";
import { counted, listed } from "../parts/wording.ts";
import type { Planet, PlanetNode, Since } from "../planet.ts";
import type { GroupWrites } from "./writes.ts";

export interface Fault {
  readonly tone: Tone;
  readonly title: string;
  readonly since?: Since | undefined;
  readonly reason?: string | undefined;
  readonly advice: string;
  /** A heading of docs/operation/RUNBOOKS.md. */
  readonly runbook?: string;
  /** The view that shows more, and its query. */
  readonly link: readonly [view: string, query: Readonly<Record<string, string>>];
}

type Remedy = Pick<Fault, "advice" | "runbook">;

/** Advice for each faulty hub state. */
const HUB_REMEDIES: Readonly<Record<string, Remedy>> = {
  failed: { advice: "Read the hub's log and start it again. Other hubs adopt its clusters.", runbook: "HubFailed" },
  unhealthy: { advice: "Drain the hub until its health checks pass.", runbook: "HubUnhealthy" },
  degraded: { advice: "The hub still answers. Fix the cause that it reports.", runbook: "HubDegraded" },
  unreachable: {
    advice: "The hub does not answer status requests. Check its load and its network.",
    runbook: "EdgeDown",
  },
  suspect: { advice: "The hub has missed probes. Wait until it answers or is declared failed." },
  draining: { advice: "Undrain the hub when its maintenance is over.", runbook: "HubLeftDrained" },
};

export function faultsOf(
  nodes: readonly PlanetNode[],
  writes: readonly GroupWrites[],
  regionLinks: readonly RegionLink[],
  omitted?: Planet["omitted"],
): Fault[] {
  const hubs = nodes.filter(({ kind }) => kind === "hub");
  const down = downRegions(nodes);
  const running = new Set(hubs.filter(({ state }) => !isGone(state)).map(({ region }) => region));
  const runs = (region: string): boolean => running.has(region);
  const faults = [
    ...(down.length > running.size ? [isolationFault(down, hubs)] : down.map((region) => regionFault(region, hubs))),
    ...writes.filter(({ state }) => state === "no quorum" || state === "no leader").map(groupFault),
    ...hubFaults(hubs.filter(({ region }) => runs(region))),
    ...clusterFaults(
      nodes.filter(({ kind }) => kind === "cluster"),
      clusterCounts({ nodes, omitted }),
    ),
    ...linkFaults(regionLinks.filter(({ trouble, regions }) => trouble && regions.every(runs))),
  ];
  return worstFirst(faults);
}

export function worstFirst(faults: readonly Fault[]): Fault[] {
  return ["bad", "doubtful", "resting"].flatMap((tone) => faults.filter((fault) => fault.tone === tone));
}

/** Follows the severity of incidents, where even a lost region or quorum is a warning until clients are harmed. */
export function bannerTone({ tone }: Fault, areClientsHarmed: boolean): Tone {
  if (areClientsHarmed) return "bad";
  return tone === "bad" ? "doubtful" : tone;
}

function regionFault(region: string, hubs: readonly PlanetNode[]): Fault {
  return {
    tone: "bad",
    title: `${region} is down`,
    since: earliest(hubs.filter((hub) => hub.region === region && hub.state === "failed")),
    advice:
      "If its own edge still answers, check the network between the regions. Otherwise point its clients to another edge, then restart the region or roll back its last deployment.",
    runbook: "EdgeDown",
    link: ["map", { region }],
  };
}

/**
 * The fault to show when most regions seem down. This region is then probably cut off itself, so it does not advise
 * moving their clients here.
 */
function isolationFault(down: readonly string[], hubs: readonly PlanetNode[]): Fault {
  return {
    tone: "bad",
    title: `${counted(down.length, "region")} cannot be reached from here`,
    since: earliest(hubs.filter(({ region, state }) => down.includes(region) && state === "failed")),
    reason: down.join(", "),
    advice:
      "This region may be the one that is cut off. Open the console at another region's edge before you move clients or restart anything.",
    runbook: "EdgeDown",
    link: ["membership", {}],
  };
}

function groupFault({ group, state }: GroupWrites): Fault {
  return {
    tone: "bad",
    title: `Group ${group} has ${state}`,
    advice:
      state === "no quorum"
        ? "Bring the missing voters back. Routing continues, and no acknowledged write is lost."
        : "Wait for the election. If it does not end, check the links between the voters.",
    runbook: "GroupWithoutQuorum",
    link: ["consensus", { group }],
  };
}

function hubFaults(hubs: readonly PlanetNode[]): Fault[] {
  return Object.entries(HUB_REMEDIES).flatMap(([state, remedy]): Fault[] => {
    const affected = hubs.filter((hub) => hub.state === state);
    const [first] = affected;
    if (!first) return [];
    const subject = affected.length === 1 ? `${first.id} is` : `${affected.length} hubs are`;
    const title = `${subject} ${state === "failed" ? "down" : state}`;
    return [{ tone: toneOf(state), title, ...evidence(affected), ...remedy, link: ["map", { hub: first.id }] }];
  });
}

function clusterFaults(clusters: readonly PlanetNode[], counts: readonly Count[]): Fault[] {
  const count = totalOf(counts, "critical");
  const critical = clusters.filter(({ state }) => state === "critical");
  const [first] = critical;
  if (!first) return [];
  return [
    {
      tone: "bad",
      title: `${count.toLocaleString("en")} of ${counted(totalOf(counts), "cluster")} ${count === 1 ? "is" : "are"} down`,
      ...evidence(critical, count),
      advice: "Notify the teams that run them. A cluster gets traffic again when its checks pass.",
      link: ["cluster", { id: first.id }],
    },
  ];
}

function linkFaults(regionLinks: readonly RegionLink[]): Fault[] {
  const [first] = regionLinks;
  if (!first) return [];
  return [
    {
      tone: "doubtful",
      title: `${counted(regionLinks.length, "link")} between regions ${regionLinks.length === 1 ? "is" : "are"} impaired`,
      reason: listed(regionLinks.map(({ regions, trouble }) => `${regions.join(" – ")} (${trouble})`)),
      advice: "Check the network between these regions.",
      link: ["map", { region: first.regions[0] }],
    },
  ];
}

function evidence(nodes: readonly PlanetNode[], total?: number): Pick<Fault, "since" | "reason"> {
  return {
    since: earliest(nodes),
    reason: listed(
      nodes.map(({ id, reason }) => (reason ? `${id} (${reason})` : id)),
      total,
    ),
  };
}

function earliest(nodes: readonly PlanetNode[]): Since | undefined {
  return nodes.flatMap(({ since }) => since ?? []).sort((a, b) => a.at - b.at)[0];
}
