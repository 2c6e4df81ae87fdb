/** `mpreg status`: the federation at a glance. */

import type { Command } from "commander";
import type { Cluster, HubStatus, RegistryStatus, WeakSpots } from "../../../../client/answers.ts";
import { call, callOk, type Target } from "../../../base/api.ts";
import { EXIT } from "../../../base/errors.ts";
import { counted } from "../../../base/plural.ts";
import { keptDamaged } from "../../../base/runtime/hub-databases.ts";
import { isAlive } from "../../../base/runtime/processes.ts";
import { type FederationState, readFederationState } from "../../../local/federation-state.ts";
import { hubAt } from "../../hubs-named.ts";
import { print, withProgress } from "../../output.ts";
import { table, wrapped } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { activeParagraph, activeServices } from "../active-clusters.ts";
import { unservedServices } from "../catalog/last-copy.ts";
import { decidedStates, stayingHubs } from "../catalog/regions.ts";
import { hubTree } from "../hub-table.ts";
import { incidentLines, type OpenIncidents, openIncidents } from "../open-incidents.ts";
import { canaryLines } from "../sites/canary.ts";
import { type Agreement, agreementOf, groupTable, regionalStatuses } from "../status-groups.ts";
import {
  answeringHub,
  blockedGroupLines,
  damagedLines,
  expiringTokens,
  faultLines,
  faultsOf,
  hubFaultLines,
  nearlyFull,
  nearlyFullLines,
  otherNodes,
  placementLines,
  type ReportedHealth,
  sheddingLines,
  sheddingOf,
  sickClusterLines,
  sickClusters,
  storedCopies,
  storedCopyLines,
  tokenLines,
  unservedLines,
} from "./status-faults.ts";
import { foldedTree } from "./status-tree.ts";

const MOST_SHOWN = 5;
/** More hubs than these do not fit on a screen with their regions and groups. */
const MOST_HUBS = 12;
const TIMEOUT_MS = 5_000;
const MS_PER_CLUSTER = 1;

type Summary = RegistryStatus["summaries"][number];

type CriticalCluster = Pick<Cluster, "cluster_id" | "region" | "reason">;

interface RegionLine {
  readonly region: string;
  readonly url: string;
  /** Null if the process has exited. */
  readonly pid: number | null;
  readonly backend_pid: number | null;
  readonly process: string;
  readonly health: string;
  readonly faults: readonly string[];
  /** Estimated memory of all hubs in the region. Null if unknown. */
  readonly memory: Memory | null;
}

type Memory = NonNullable<HubStatus["region_memory"]>;

export function statusCommand(command: Command): Command {
  return withTarget(command)
    .option("--hub <id>", "print the full status of one hub")
    .option("--all", `list every hub, region and group, even beyond ${MOST_HUBS} hubs`)
    .action(async (options: TargetOptions & { hub?: string; all?: boolean }) => {
      const target = await resolveTarget(options, "viewer");
      if (options.hub !== undefined) {
        const one = await callOk(target, ({ api }) => api.status.$get(), { hub: await hubAt(target, options.hub) });
        print(options.json, one, () => JSON.stringify(one, null, 2));
        return;
      }
      const registry = await registryAt(target);
      const askedWeakSpots = weakSpotsAt(target, registry.clusters.total);
      const state = options.url === undefined ? await readFederationState(options.stateDir) : null;
      const regions = state ? await regionLines(state, target) : [];
      const statuses = await regionalStatuses(target, registry.hubs);
      const consensus = agreementOf(statuses);
      const here = await call(target, ({ api }) => api.status.$get()).catch(() => null);
      const answered = here?.ok ? [...statuses, here.body] : statuses;
      const shedding = sheddingOf(answered);
      const full = nearlyFull(answered);
      const stored = storedCopies(answered);
      const critical = await criticalClusters(registry, target);
      const [tokens, sick] = await Promise.all([expiringTokens(target), sickClusters(target)]);
      const damaged = state ? await keptDamaged(options.stateDir) : [];
      // Skip this for a planet, whose faults are already listed by region.
      const health = state ? null : await answeringHub(target);
      const others = state || options.url !== undefined ? [] : await otherNodes(options, target);
      const [canaries, active, incidents, unserved] = await Promise.all([
        options.json ? [] : canaryLines(target),
        options.json ? [] : activeServices(target),
        openIncidents(target),
        registry.clusters.healthy < registry.clusters.total ? unservedServices(target) : [],
      ]);

      const weak = await withProgress(() => "looking for weak spots", askedWeakSpots);
      const found = {
        regions,
        consensus,
        shedding,
        nearly_full: full,
        stored_copies: stored,
        critical,
        sick: sick.map(({ cluster_id, region, sick_endpoints }) => ({ cluster_id, region, sick_endpoints })),
        damaged,
        health,
        other_nodes: others,
        expiring_tokens: tokens,
        unserved_services: unserved,
        open_incidents: incidents?.incidents.map(({ id, severity, summary }) => ({ id, severity, summary })) ?? null,
      };
      print(options.json, { ...registry, ...found, weak_spots: weak?.weak_spots ?? null }, () =>
        [
          summary(
            registry,
            { sick: sick.length, unserved: unserved.length, incidents },
            regions,
            consensus,
            target,
            !options.all && registry.hubs.length > MOST_HUBS,
          ),
          ...faultLines(regions),
          ...hubFaultLines(health ? [health, ...others] : others),
          ...blockedGroupLines(consensus, [
            ...regions.flatMap(({ faults }) => faults),
            ...[health ?? {}, ...others].flatMap(faultsOf),
          ]),
          ...sheddingLines(shedding),
          ...nearlyFullLines(full),
          ...storedCopyLines(stored),
          ...placementLines(registry.hubs),
          ...damagedLines(damaged),
          ...unservedLines(unserved),
          ...reasons(critical),
          ...sickClusterLines(sick),
          ...tokenLines(tokens),
          ...canaries,
          ...activeParagraph(active),
          ...incidentLines(incidents),
          ...weakSpotLines(weak),
        ].join("\n\n"),
      );
      const hubs = await stayingHubs(target, registry.hubs);
      // After a restart, the hubs that have not returned are not listed yet.
      const lacksVoters = Object.values(consensus).some(
        ({ voters, quorum }) => voters.length > 0 && quorum?.have < quorum?.need,
      );
      if (lacksVoters || hubs.some((hub) => hub.state !== "alive") || health?.status === "unhealthy")
        process.exitCode = EXIT.failed;
    });
}

/** Leaves out removed servers, which the catalog still lists. */
async function registryAt(target: Target): Promise<RegistryStatus> {
  const registry = await callOk(target, ({ api }) => api.registry.status.$get());
  const states = target.servers && (await decidedStates(target).catch(() => null));
  if (!states) return registry;
  const stays = ({ region }: { readonly region: string }): boolean => states.get(region) !== "removed";
  return { ...registry, hubs: registry.hubs.filter(stays), summaries: registry.summaries.filter(stays) };
}

const MOST_CRITICAL = 10;

/** The first few critical clusters, with the reason for their state. */
async function criticalClusters({ clusters }: RegistryStatus, target: Target): Promise<readonly CriticalCluster[]> {
  if (clusters.total === clusters.healthy) return [];
  const query = { state: "critical", limit: String(MOST_CRITICAL) } as const;
  const page = await call(target, ({ api }) => api.clusters.$get({ query }));
  return (page.ok ? page.body.clusters : []).map(({ cluster_id, region, reason }) => ({ cluster_id, region, reason }));
}

function reasons(critical: readonly CriticalCluster[]): string[] {
  const lines = critical.map(
    ({ cluster_id, region, reason }) => `${cluster_id} in ${region}${reason ? `: ${reason}` : ""}`,
  );
  const printable = lines.map((line) => wrapped(line.replace(/\p{Cc}/gu, "?"), "  "));
  return printable.length === 0 ? [] : [["critical clusters", ...printable].join("\n")];
}

function regionLines(state: FederationState, { token }: Target): Promise<RegionLine[]> {
  return Promise.all(
    state.regions.map(async ({ region, url, pid, backend_pid, state: running }) => {
      const pids = { pid: living(pid), backend_pid: living(backend_pid) };
      const line = { region, url, ...pids, process: running, faults: [], memory: null };
      if (running === "stopped") return { ...line, health: "-" };
      try {
        const [{ body }, status] = await Promise.all([
          call({ url, token }, ({ health }) => health.$get()),
          call({ url, token }, ({ api }) => api.status.$get()),
        ]);
        const told = body as ReportedHealth;
        const memory = (status.ok && status.body.region_memory) || null;
        return { ...line, health: told.status ?? "?", faults: faultsOf(told), memory };
      } catch {
        // An unreachable region is a result to show, not an error.
        return { ...line, health: "no answer" };
      }
    }),
  );
}

/** `/health` describes only the hub that answered, so add how many of the region's hubs are alive. */
function healthOf({ region, health }: RegionLine, registry: RegistryStatus): string {
  const total = hubsIn(region, registry);
  const alive = aliveIn(region, registry);
  const told = health === "no answer" || health === "-" || alive === total;
  return told ? health : `${health}, ${alive} of ${total} hubs alive`;
}

function memoryText({ used, max }: Memory): string {
  return `${Math.round(used / 2 ** 20)} of ${Math.round(max / 2 ** 20)} MiB`;
}

/** Healthy clusters according to the region's last summary. Unknown if none of its hubs is alive. */
function healthyOf({ region, healthy, clusters }: Summary, registry: RegistryStatus): string {
  return aliveIn(region, registry) > 0 ? `${healthy}/${clusters}` : "unknown";
}

function hubsIn(region: string, { hubs }: RegistryStatus): number {
  return hubs.filter((hub) => hub.region === region).length;
}

function aliveIn(region: string, { hubs }: RegistryStatus): number {
  return hubs.filter((hub) => hub.region === region && hub.state === "alive").length;
}

function living(pid: number): number | null {
  return pid > 0 && isAlive(pid) ? pid : null;
}

/** The findings that the first line counts, because the catalog's totals can look well in spite of them. */
interface Troubles {
  readonly sick: number;
  readonly unserved: number;
  readonly incidents: OpenIncidents | null;
}

function summary(
  registry: RegistryStatus,
  { sick, unserved, incidents }: Troubles,
  regions: readonly RegionLine[],
  consensus: Agreement,
  target: Target,
  isFolded: boolean,
): string {
  const alive = registry.hubs.filter((hub) => hub.state === "alive").length;
  const { total, healthy, draining } = registry.clusters;
  const open = incidents?.incidents.length ?? 0;
  const told = [
    `${alive}/${registry.hubs.length} hubs alive`,
    `${healthy}/${total} clusters healthy`,
    ...(sick > 0 ? [`${sick} with sick endpoints`] : []),
    ...(draining > 0 ? [`${draining} draining`] : []),
    counted(registry.services, "service"),
    ...(unserved > 0 ? [`${unserved} without a healthy cluster`] : []),
    ...(open > 0 ? [`${incidents?.next_cursor ? "more than " : ""}${counted(open, "open incident")}`] : []),
  ];
  const parts = [wrapped(`${target.url}: ${told.join(", ")}`, "  ")];
  if (regions.length > 0) {
    parts.push(
      "",
      table(
        [
          { title: "region", value: (line) => line.region },
          { title: "edge", value: (line) => line.url },
          { title: "process", value: (line) => line.process },
          { title: "health", value: (line) => healthOf(line, registry) },
          { title: "hubs' memory", value: ({ memory }) => memory && memoryText(memory), align: "right", spare: 3 },
          { title: "pid", value: (line) => line.pid, align: "right", spare: 1 },
          { title: "clusters' pid", value: (line) => line.backend_pid, align: "right", spare: 2 },
        ],
        regions,
      ),
    );
  }
  if (isFolded) return [...parts, "", foldedTree(registry, consensus)].join("\n");
  parts.push("", hubTree(registry.hubs));
  const { summaries = [] } = registry;
  if (summaries.length > 0) {
    parts.push(
      "",
      table(
        [
          { title: "region", value: (one) => one.region },
          {
            title: "hubs alive",
            value: (one) => `${aliveIn(one.region, registry)}/${hubsIn(one.region, registry)}`,
            align: "right",
          },
          { title: "healthy", value: (one) => healthyOf(one, registry), align: "right" },
          { title: "services", value: (one) => one.services.length, align: "right" },
          { title: "as of", value: (one) => one.updated_at, spare: 1 },
        ],
        summaries,
      ),
    );
  }
  if (Object.keys(consensus).length > 0) parts.push("", groupTable(consensus, registry.hubs));
  return parts.join("\n");
}

/**
 * The services that would not survive a loss, as `mpreg status` shows them. Null if the edge refuses or is too slow, or
 * the catalog too large.
 */
function weakSpotsAt(target: Target, clusters: number): Promise<WeakSpots | null> {
  return callOk(target, ({ api }) => api["weak-spots"].$get({ query: {} }), {
    timeoutMs: TIMEOUT_MS + clusters * MS_PER_CLUSTER,
  }).catch(() => null);
}

/** Returns one paragraph, or none. */
function weakSpotLines(found: WeakSpots | null): string[] {
  if (!found) return ["weak spots are unknown, because the edge did not answer or this token may not read them"];
  const { weak_spots: spots = [], total, unsimulated } = found;
  const lines = [
    ...spots.slice(0, MOST_SHOWN).map(({ message }) => wrapped(message, "  ")),
    ...(total > MOST_SHOWN ? [`and ${total - MOST_SHOWN} more, which --json lists`] : []),
    ...(unsimulated > 0 ? [`the loads of ${counted(unsimulated, "service")} were not simulated`] : []),
  ];
  return lines.length === 0 ? [] : [["weak spots", ...lines].join("\n")];
}
