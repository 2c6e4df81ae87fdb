/** `mpreg clusters`: inspect clusters, and take them out of service. */

import { setTimeout as sleep } from "node:timers/promises";
import { type Command, Option } from "commander";
import type { Cluster } from "../../../../client/answers.ts";
import type { EdgeApi } from "../../../../client/typed.ts";
import { type Absence, hubTimeOf, type LastCopy } from "../../../../lib/last-copy.ts";
import { isInUse, suppositionOfLoss } from "../../../../lib/losses.ts";
import { call, callOk, type InputOf, segment, type Target } from "../../../base/api.ts";
import { EXIT, usageError } from "../../../base/errors.ts";
import { allClusters, nameOf, recordOf } from "../../catalog.ts";
import { type Consent, guard } from "../../guard.ts";
import { print, progress } from "../../output.ts";
import { durationMs, FURTHEST_MS, futureTime } from "../../parse-time.ts";
import { firstOf } from "../../table.ts";
import { resolveTarget, type TargetOptions, withRegionFilter, withTarget } from "../../target.ts";
import { lookUp, orUnknown } from "../look-up.ts";
import { guardChange, type PreviewOptions, printDryRun, withDryRun } from "../preview.ts";
import { clusterDetails, clusterSummary, clusterTable, type Window } from "./cluster-text.ts";
import { drainAndWait, undrainAndWait } from "./cluster-waits.ts";
import { lastCopy, withOpenServices } from "./last-copy.ts";
import { filterLosses } from "./window-losses.ts";

type Write = (cluster: ClusterApi, input: Input) => ReturnType<ClusterApi["drain"]["$post"]>;

interface ListOptions extends TargetOptions {
  readonly service?: string;
  readonly state?: Cluster["state"];
  readonly tag?: string;
  readonly namespace?: string;
}

interface WaitOptions extends PreviewOptions {
  readonly wait?: boolean;
  readonly timeout: string;
}

interface WindowOptions {
  readonly from?: string;
  readonly for?: string;
  readonly until?: string;
  readonly end?: boolean;
  readonly force?: boolean;
  readonly replace?: boolean;
}

type ClusterApi = EdgeApi["api"]["clusters"][":id"];
type Input = InputOf<ClusterApi["$delete"]>;

const STATES = ["passing", "warning", "critical", "draining", "maintenance"];
/**
 * Time to wait beyond the check's timeout. A hub starts a requested check within a second, and the result must then
 * reach other hubs.
 */
const CHECK_DELAY_MS = 1_500;
const POLL_MS = 250;

export function clustersCommand(clusters: Command): Command {
  const verb = (name: string, description: string): Command =>
    withTarget(clusters.command(name).description(description)).argument("<cluster>", "id of the cluster");
  withRegionFilter(
    clusters.command("list", { isDefault: true }).description("List the clusters with their state and load."),
  )
    .option("--service <name>", "only clusters that offer this service")
    .addOption(new Option("--state <state>", "only clusters in this state").choices(STATES))
    .option("--tag <tag>", "only clusters with a service that has this tag")
    .option("--namespace <name>", "only clusters in this namespace")
    .action(list);
  verb("show", "Show one cluster, and why it is in its state.").action(show);
  withDryRun(verb("drain", "Stop sending new clients to a cluster."))
    .option("--wait", "return when it is safe to stop the application")
    .option("--timeout <time>", "how long --wait waits, not counting drain_time and the TTL of DNS", "5m")
    .action(drain);
  verb("undrain", "Send clients to a drained cluster again.")
    .option("--wait", "undrain once the application passes its check, and return when it serves")
    .option("--timeout <time>", "how long --wait waits for the check to pass, and then for the cluster to serve", "5m")
    .action(undrain);
  verb("check", "Check a cluster's health now, and exit with 1 if it is critical.").action(check);
  verb("maintenance", "Take a cluster out of service for a time, if the others can carry its load.")
    .option("--from <when>", "the start, as a time or a duration from now (default: now)")
    .option("--for <time>", "the length, such as 30m")
    .addOption(new Option("--until <when>", "the end, such as 2027-05-01T12:00Z").conflicts("for"))
    .option("--force", "make the window absolute, so that the cluster is not even its service's last resort")
    .option("--replace", "end or cancel the cluster's other windows")
    .addOption(
      new Option("--end", "end the open window, or else cancel the planned ones").conflicts([
        "from",
        "for",
        "until",
        "force",
        "replace",
      ]),
    )
    .action(maintain);
  verb("remove", "Remove a cluster from the catalog.").action(remove);
  return clusters;
}

async function list({ region: typedRegion, ...options }: ListOptions): Promise<void> {
  const { state, tag, namespace, stateDir } = options;
  const target = await resolveTarget(options, "viewer");
  const region = typedRegion && (await nameOf(target, "region", typedRegion, stateDir));
  const service = options.service && (await nameOf(target, "service", options.service, stateDir));
  const clusters = await allClusters(target, { service, region, state, tag, namespace });
  print(options.json, { clusters }, () => (clusters.length === 0 ? "no clusters found" : clusterTable(clusters)));
  if (clusters.length > 0 || namespace === undefined) return;
  const page = await lookUp(target, ({ api }) => api.clusters.$get({ query: {} }));
  const used = [...new Set(page?.clusters.map((cluster) => cluster.namespace))];
  if (used.length > 0 && !used.includes(namespace) && page?.next_cursor === null)
    progress(`note: the namespace ${namespace} has no clusters. These have some: ${firstOf(used, 5, "").join(", ")}`);
}

async function show(id: string, options: TargetOptions): Promise<void> {
  const cluster = await clusterNamed(await resolveTarget(options, "viewer"), id, options);
  print(options.json, cluster, () => clusterDetails(cluster));
}

function clusterNamed(target: Target, typed: string, { stateDir }: TargetOptions): Promise<Cluster> {
  return recordOf(
    target,
    "cluster",
    typed,
    stateDir,
    (id) => (edge) => edge.api.clusters[":id"].$get({ param: { id } }),
  );
}

async function find(id: string, options: TargetOptions): Promise<{ target: Target; cluster: Cluster; input: Input }> {
  const target = await resolveTarget(options, "operator");
  const cluster = await clusterNamed(target, id, options);
  return { target, cluster, input: { param: { id: segment(cluster.cluster_id) }, header: {} } };
}

/** A cluster whose instance has left is not in the catalog, but its drain and window wait for the next instance. */
async function changesWhileAbsent(
  id: string,
  options: TargetOptions,
  write: (
    cluster: ClusterApi,
    input: Input,
  ) => ReturnType<ClusterApi["drain"]["$post"]> | ReturnType<ClusterApi["$delete"]>,
  outcome = "What you have ended will not apply to the next one.",
): Promise<boolean> {
  if (/^\.{0,2}$/.test(id)) return false;
  const target = await resolveTarget(options, "operator");
  const input = { param: { id: segment(id) }, header: {} };
  const found = await call(target, ({ api }) => api.clusters[":id"].$get(input));
  if (found.ok || (found.body as { decisions_kept?: unknown } | null)?.decisions_kept !== true) return false;
  const { ok } = await call<unknown>(target, ({ api }) => write(api.clusters[":id"], input));
  if (ok) print(options.json, { cluster_id: id, registered: false }, () => `${id} has no instance now. ${outcome}`);
  return ok;
}

async function change(id: string, options: TargetOptions, write: Write): Promise<void> {
  const { target, input } = await find(id, options);
  const changed = await callOk(target, ({ api }) => write(api.clusters[":id"], input));
  for (const warning of changed.warnings ?? []) progress(`warning: ${warning}`);
  if (changed.state === "draining")
    progress(
      `note: ${changed.cluster_id} stays drained. To end that, run mpreg clusters undrain ${changed.cluster_id}`,
    );
  print(options.json, changed, () => clusterSummary(changed));
}

const timeoutOf = ({ timeout }: WaitOptions): number => durationMs(timeout, "--timeout", { mostMs: FURTHEST_MS });

async function undrain(id: string, options: WaitOptions): Promise<void> {
  const write: Write = (cluster, input) => cluster.undrain.$post(input);
  if (await changesWhileAbsent(id, options, write)) return;
  const { target, cluster, input } = await find(id, options);
  if (!options.wait) {
    const changed = await callOk(target, ({ api }) => write(api.clusters[":id"], input));
    if (changed.state === "maintenance")
      progress(
        `warning: ${changed.cluster_id} stays out of service. To end its window, run mpreg clusters maintenance ${changed.cluster_id} --end`,
      );
    return print(options.json, changed, () => clusterSummary(changed));
  }
  const undrained = await undrainAndWait(target, cluster, timeoutOf(options));
  print(options.json, undrained, () => `${cluster.cluster_id} is in service again`);
}

async function drain(id: string, options: WaitOptions): Promise<void> {
  const target = await resolveTarget(options, options.dryRun ? "viewer" : "operator");
  const cluster = await clusterNamed(target, id, options);
  const { cluster_id } = cluster;
  if (options.dryRun) return printDryRun(target, suppositionOfLoss(cluster), options);
  if (options.wait) return drainToStop(target, cluster, options);
  if (isInUse(cluster)) await guardLoss(target, cluster, options);
  const input = { param: { id: segment(cluster_id) }, header: {} };
  const drained = await callOk(target, ({ api }) => api.clusters[":id"].drain.$post(input));
  print(options.json, drained, () => clusterSummary(drained));
}

/** Another cluster may fail during the wait, so the guard is asked again before the application may stop. */
async function drainToStop(target: Target, cluster: Cluster, options: WaitOptions): Promise<void> {
  const { cluster_id: id } = cluster;
  let accepted: readonly string[] = [];
  const idle = await drainAndWait(target, cluster, timeoutOf(options), async () => {
    const found = await guardLoss(target, cluster, options);
    accepted = [...found.losses, ...found.unknown];
    return found.losses.length > 0;
  });
  const { losses, unknown } = await lastCopy(target, await withOpenServices(target, cluster));
  const further = [...losses, ...unknown].filter((loss) => !accepted.includes(loss));
  await guard(further, options, `To serve from it again, run mpreg clusters undrain ${id}`, `${id} stays drained`);
  const lack = losses.length > 0 ? "no healthy cluster takes" : "it is unknown whether a healthy cluster takes";
  print(options.json, idle, () =>
    losses.length + unknown.length > 0
      ? `${id} is drained, and ${lack} its clients. To serve them again, run mpreg clusters undrain ${id}`
      : `${id} is drained, and it is safe to stop its application, which should first finish its open requests`,
  );
}

async function guardLoss(target: Target, cluster: Cluster, consent: Consent, absence?: Absence): Promise<LastCopy> {
  const open = await withOpenServices(target, cluster);
  const found = await lastCopy(target, open, absence);
  const losses = [...found.losses, ...found.unknown];
  await guardChange(target, suppositionOfLoss(open), consent, losses, "Start or repair another copy first");
  return found;
}

async function maintain(id: string, options: TargetOptions & WindowOptions & Consent): Promise<void> {
  const end: Write = (cluster, input) => cluster.maintenance.$delete(input);
  const ended = "Its open window has ended. If none was open, all its planned windows are cancelled.";
  if (options.end) return (await changesWhileAbsent(id, options, end, ended)) ? undefined : change(id, options, end);
  const { force, replace } = options;
  const json = { ...windowOf(options, Date.now()), ...(force && { force }), ...(replace && { replace }) };
  const plan: Write = (cluster, input) => cluster.maintenance.$post({ ...input, json });
  const outcome = `It has a window from ${json.starts_at} to ${json.ends_at}.`;
  if (await changesWhileAbsent(id, options, plan, outcome)) return;
  const { target, cluster, input } = await find(id, options);
  const reduced = replace ? [] : reducedWindows(cluster, json);
  const losses = [...reduced, ...(await orUnknown(filterLosses(target, cluster, json)))];
  // Here `--force` describes the window, so it gives no consent.
  await guard(losses, { yes: options.yes }, reduced.length > 0 ? "To replace it on purpose, add --replace" : undefined);
  const changed = await callOk(target, ({ api }) => plan(api.clusters[":id"], input));
  for (const warning of changed.warnings ?? []) progress(`warning: ${warning}`);
  print(options.json, changed, () => clusterSummary(changed));
}

/** A window replaces an overlapping one if both are open, or both are planned. Names those that it would not cover. */
function reducedWindows(cluster: Cluster, wanted: Window & { readonly force?: boolean }): string[] {
  const start = Date.parse(wanted.starts_at);
  const end = Date.parse(wanted.ends_at);
  const isPlanned = start > Date.now();
  return (cluster.windows ?? []).flatMap(({ starts_at, ends_at, force }) => {
    const from = Date.parse(starts_at);
    const until = Date.parse(ends_at);
    const isReplaced = from < end && start < until && from > hubTimeOf(cluster) === isPlanned;
    const isCovered = (!isPlanned || start <= from) && until <= end && (wanted.force || !force);
    return isReplaced && !isCovered
      ? `${cluster.cluster_id} would lose its ${force ? "absolute " : ""}window from ${starts_at} until ${ends_at}`
      : [];
  });
}

export function windowOf({ from = "now", for: length, until }: WindowOptions, now: number): Window {
  const starts_at = futureTime(from, "--from", now);
  if (length !== undefined) {
    const ms = durationMs(length, "--for", { leastMs: 1_000, mostMs: FURTHEST_MS });
    return { starts_at, ends_at: new Date(Date.parse(starts_at) + ms).toISOString() };
  }
  if (until === undefined)
    throw usageError("the window needs an end: add --for 30m or --until TIME, or --end to end it now");
  const ends_at = futureTime(until, "--until", now);
  if (ends_at <= starts_at) throw usageError(`--until ${until} must be after the start, which is ${starts_at}`);
  return { starts_at, ends_at };
}

/** Waits for a new state or for the check's timeout, because an unchanged result does not update the record. */
async function check(id: string, options: TargetOptions): Promise<void> {
  const { target, cluster: before, input } = await find(id, options);
  await callOk(target, ({ api }) => api.clusters[":id"].check.$post(input));
  const until = Date.now() + CHECK_DELAY_MS + (before.health_check?.timeout_ms ?? 0);
  let cluster = before;
  while (cluster.state === before.state && Date.now() < until) {
    await sleep(POLL_MS);
    cluster = await callOk(target, ({ api }) => api.clusters[":id"].$get(input));
  }
  print(options.json, cluster, () => clusterSummary(cluster));
  if (cluster.state === "critical") process.exitCode = EXIT.failed;
}

async function remove(id: string, options: TargetOptions & Consent): Promise<void> {
  if (await changesWhileAbsent(id, options, (cluster, input) => cluster.$delete(input))) return;
  const { target, cluster, input } = await find(id, options);
  // The edge refuses to remove a declared cluster.
  if (isInUse(cluster) && !cluster.declared) await guardLoss(target, cluster, options, "for-good");
  await callOk(target, ({ api }) => api.clusters[":id"].$delete(input));
  const { cluster_id } = cluster;
  print(
    options.json,
    { cluster_id, removed: true },
    () => `${cluster_id} is removed. An agent that still runs can register it again.`,
  );
}
