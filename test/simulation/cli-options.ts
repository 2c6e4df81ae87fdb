/** The command line of the simulator. */
import { parseArgs } from "node:util";
import type { DurationMs } from "../../hub-core/base/types.ts";
import { parseFaults } from "./faults/plan.ts";
import { HISTORY_FAULTS, type HistoryOptions } from "./histories.ts";
import { PROFILES, type Profile } from "./hub-settings.ts";
import { ALL_ACTIONS } from "./operator/operator.ts";
import { EPISODES, type Episode } from "./outages/outages.ts";
import { federation, flatGroup, type Topology, withLeanHubs } from "./topology.ts";

export interface CliOptions {
  readonly seed: number;
  /** How many, from `seed` on. */
  readonly seeds: number;
  readonly topology: Topology;
  readonly minutes: number;
  readonly faults: ReadonlySet<string>;
  readonly exactly: boolean;
  readonly every: DurationMs | null;
  readonly clusters: number | null;
  readonly stateWrites: number | null;
  readonly clients: number | null;
  readonly demand: number | null;
  readonly operator: readonly string[] | null;
  readonly singleActive: boolean;
  readonly dns: boolean;
  readonly outages: readonly Episode[] | null;
  readonly canaries: boolean;
  readonly kernel: boolean;
  readonly nodes: boolean;
  readonly snapshots: boolean;
  readonly programs: boolean;
  readonly histories: HistoryOptions | null;
  readonly turnover: boolean;
  readonly profile: Profile;
  readonly jobs: number;
  readonly trace: boolean;
  readonly json: boolean;
}

export const USAGE = `npm run simulate -- [options]
  --seed N        the first seed (default 1)
  --seeds N       how many, one after the other (default 1)
  --hubs N        a federation of N hubs, 1 to 211 (default 21)
  --regions N     of the federation, 1 to 10 (default: as fits its hubs)
  --group N       one flat group of N hubs instead, 1 to 200
  --minutes N     virtual minutes of trouble (default 5)
  --faults LIST   all, none, months, or names separated by commas (default all); a seed draws a subset
  --exactly       every named fault, not a subset
  --every N       mean seconds between two faults (default: drawn, 2 to 30)
  --profile P     ${PROFILES.join(" or ")} (default responsive)
  --clusters N    clusters in the federation (default: as many as hubs)
  --state-writes N  writes of eventual state per minute (default 60)
  --clients N     clients of strong keys in each group (default 3)
  --demand N      clients ask for this part of what their region's clusters can carry, as 0.7; regions are lost and come back
  --operator      an operator edits, renames, rolls back, drains, promotes, runs canaries and restores; implies --nodes
  --actions LIST  only these actions of the operator, separated by commas (default: a subset drawn by the seed)
  --single-active  add a service with one active cluster, and edges that are paused, cut off and given wrong clocks
  --dns           the hubs keep DNS records, while servers and the provider fail
  --outages       sites fail or are deployed, and their incidents must match what visitors get
  --canaries      an operator starts and stops canaries of good and broken versions
  --kernel        hubs run without any feature
  --lean          regions have lean hubs, however small they are
  --nodes         hubs find each other through seeds, and their disks are replaced during the other faults
  --snapshots     instead of other faults, disks go back to snapshots and a backup is restored repeatedly; implies --nodes
  --programs      programs use locks and watches through the real client and edges, instead of all other workloads
  --histories     judge the requests about 300 cluster ids (or --clusters) during one minute of faults, on 7 hubs or 11 with --lean
  --slow          with --histories, send the requests through the real edges, and make the hubs slow instead of other faults
  --no-instances  with --histories, send no request with If-Match
  --turnover      like --histories, but 40 new ids a second replace each other for six minutes, while a region is away
  --jobs N        threads for many seeds (default 1)
  --trace         print every event and effect
  --json          the outcome as JSON`;

const OTHER_MODES = [
  "operator",
  "single-active",
  "dns",
  "outages",
  "canaries",
  "snapshots",
  "programs",
  "demand",
] as const;

/** The options, or what is wrong with them. */
export function parseCli(args: readonly string[]): CliOptions | string {
  const { values } = parseArgs({
    args: [...args],
    options: {
      seed: { type: "string", default: "1" },
      seeds: { type: "string", default: "1" },
      hubs: { type: "string" },
      regions: { type: "string" },
      group: { type: "string" },
      minutes: { type: "string" },
      faults: { type: "string", default: "all" },
      exactly: { type: "boolean", default: false },
      every: { type: "string" },
      profile: { type: "string", default: "responsive" },
      clusters: { type: "string" },
      "state-writes": { type: "string" },
      clients: { type: "string" },
      demand: { type: "string" },
      operator: { type: "boolean", default: false },
      actions: { type: "string" },
      "single-active": { type: "boolean", default: false },
      dns: { type: "boolean", default: false },
      outages: { type: "boolean", default: false },
      canaries: { type: "boolean", default: false },
      kernel: { type: "boolean", default: false },
      lean: { type: "boolean", default: false },
      nodes: { type: "boolean", default: false },
      snapshots: { type: "boolean", default: false },
      programs: { type: "boolean", default: false },
      turnover: { type: "boolean", default: false },
      histories: { type: "boolean", default: false },
      slow: { type: "boolean", default: false },
      "no-instances": { type: "boolean", default: false },
      jobs: { type: "string", default: "1" },
      trace: { type: "boolean", default: false },
      json: { type: "boolean", default: false },
    },
  });
  const profile = PROFILES.find((name) => name === values.profile);
  if (!profile) return `--profile ${values.profile}: one of ${PROFILES.join(", ")}`;
  if (values.operator && (values["single-active"] || values.group))
    return "--operator needs a federation and its own sites file, so leave out --group and --single-active";
  if (values.dns && (values.outages || values.operator || values["single-active"] || values.group))
    return "--dns needs a federation and its own sites file, so leave out --group, --operator, --outages and --single-active";
  if (values.outages && (values.operator || values["single-active"] || values.group))
    return "--outages needs a federation and its own sites file, so leave out --group, --operator and --single-active";
  if (values.kernel && (values.canaries || values.dns || values.outages || values.operator || values["single-active"]))
    return "--kernel has no sites, so leave out --canaries, --dns, --operator, --outages and --single-active";
  if (values.lean && (values.nodes || values.operator || values.snapshots || values.group))
    return "--lean needs regions of Durable Objects, so leave out --group, --nodes, --operator and --snapshots";
  if (values.programs && values.group) return "--programs needs a federation, so leave out --group";
  const actions = values.actions?.split(",").map((name) => name.trim()) ?? ALL_ACTIONS;
  if (actions.some((name) => !ALL_ACTIONS.includes(name)))
    return `--actions ${values.actions}: some of ${ALL_ACTIONS.join(", ")}`;
  const { turnover, slow } = values;
  if (slow && (!values.histories || turnover || values.nodes || values.group))
    return "--slow needs --histories and regions of Durable Objects, so leave out --group, --nodes and --turnover";
  const histories = values.histories || turnover;
  const mode = turnover ? "--turnover" : "--histories";
  const other = OTHER_MODES.find((name) => values[name]);
  if (histories && other) return `${mode} has its own workload, so leave out --${other}`;
  const faults = parseFaults(histories && values.faults === "all" ? HISTORY_FAULTS.join() : values.faults);
  if ("unknown" in faults) return `--faults ${faults.unknown}: no fault of that name`;
  const unfit = histories && [...faults.names].find((name) => !HISTORY_FAULTS.includes(name));
  if (unfit) return `--faults ${unfit}: with ${mode}, some of ${HISTORY_FAULTS.join(", ")}`;
  const defaults = histories ? { hubs: values.lean ? 11 : 7, minutes: turnover ? 6 : 1 } : { hubs: 21, minutes: 5 };
  const numbers = {
    seed: Number(values.seed),
    seeds: Number(values.seeds),
    hubs: Number(values.group ?? values.hubs ?? defaults.hubs),
    minutes: Number(values.minutes ?? defaults.minutes),
    clusters: values.clusters === undefined ? null : Number(values.clusters),
    every: values.every === undefined ? null : 1_000 * Number(values.every),
    stateWrites: values["state-writes"] === undefined ? null : Number(values["state-writes"]),
    clients: values.clients === undefined ? null : Number(values.clients),
    demand: values.demand === undefined ? null : Number(values.demand),
    regions: values.regions === undefined ? null : Number(values.regions),
    jobs: Number(values.jobs),
  };
  const wrong = Object.entries(numbers).find(([, value]) => value !== null && !(value >= 0));
  if (wrong) return `--${wrong[0]}: not a number`;
  const shape = values.group === undefined ? "federation" : "group";
  const regions = numbers.regions ?? (histories && !values.lean && !values.hubs ? 3 : null);
  const topology = topologyOf(shape, numbers.hubs, profile, regions);
  if (typeof topology === "string") return topology;
  const { seed, seeds, minutes, every, clusters, stateWrites, clients, demand, jobs } = numbers;
  const { exactly, canaries, trace, json } = values;
  return {
    seed,
    seeds,
    topology: values.lean ? withLeanHubs(topology) : topology,
    minutes,
    faults: faults.names,
    exactly,
    every,
    clusters,
    stateWrites,
    clients,
    demand,
    operator: values.operator ? actions : null,
    singleActive: values["single-active"],
    canaries,
    dns: values.dns,
    outages: values.outages ? EPISODES : null,
    kernel: values.kernel,
    nodes: values.nodes || values.operator || values.snapshots,
    snapshots: values.snapshots,
    programs: values.programs,
    turnover,
    histories: histories && !turnover ? { ids: clusters ?? 300, instances: !values["no-instances"], slow } : null,
    profile,
    jobs,
    trace,
    json,
  };
}

function topologyOf(
  shape: "federation" | "group",
  hubs: number,
  profile: Profile,
  regions: number | null,
): Topology | string {
  try {
    return shape === "group" ? flatGroup(hubs, profile) : federation(hubs, profile, regions);
  } catch (error) {
    if (error instanceof RangeError) return error.message;
    throw error;
  }
}
