/** Describes a canary for the API, and in the sentences of notifications, the command line and the console. */

import { hasVersion } from "../../base/input/version-range.ts";
import type { Announcement } from "../../base/machine/announcement.ts";
import { isoTime } from "../../base/time/iso-time.ts";
import type { Millis } from "../../base/types.ts";
import type { Server } from "../serving/serving.ts";
import type { Compared, Run } from "./records.ts";
import { percentOf } from "./run.ts";
import type { Wait } from "./verdict.ts";

export const STOP_EFFECTS = ["no_clients", "last_resort", "unmatched"] as const;
type StopEffect = (typeof STOP_EFFECTS)[number];

const MAX_NAMED_VERSIONS = 8;

export interface Canary {
  readonly namespace: string;
  readonly service: string;
  readonly version: string;
  readonly state: Run["state"];
  readonly percent: number;
  readonly steps: readonly number[];
  readonly every_ms: number;
  readonly min_requests: number;
  readonly slow_ms: number | null;
  readonly barred_versions: readonly string[];
  readonly started_at: string;
  readonly changed_at: string;
  readonly next_step_at: string | null;
  readonly waiting: Wait | null;
  readonly stopped_by: Run["cause"];
  readonly compared: Compared;
  readonly summary: string;
  /** Only for a stopped run. */
  readonly stop_effect?: StopEffect | undefined;
}

/** The state of a running canary's current step. */
export interface Progress {
  readonly compared: Compared;
  readonly waiting: Wait | null;
  readonly endsAt: Millis | null;
}

export function canaryOf(run: Run, { compared, waiting, endsAt }: Progress, servers: readonly Server[]): Canary {
  const mismatch = describeMismatch(run, servers);
  const summary = exceptionOf(run, compared, servers) ?? summaryOf(run, compared, waiting);
  const effect = isLastResort(servers) ? "last_resort" : "no_clients";
  return {
    namespace: run.namespace,
    service: run.service,
    version: run.version,
    state: run.state,
    percent: percentOf(run),
    steps: run.steps,
    every_ms: run.everyMs,
    min_requests: run.minRequests,
    slow_ms: run.slowMs,
    barred_versions: run.barred,
    started_at: isoTime(run.startedAt),
    changed_at: isoTime(run.changedAt),
    next_step_at: endsAt === null ? null : isoTime(endsAt),
    waiting,
    stopped_by: run.cause,
    compared,
    summary: mismatch ? `${summary} ${mismatch}` : summary,
    ...(run.state === "stopped" && { stop_effect: mismatch ? "unmatched" : effect }),
  };
}

export function announcementOf(run: Run, compared: Compared): Announcement {
  const { namespace, service, version } = run;
  return {
    id: `canary-${service}-${run.number}-${run.id}`,
    namespace,
    phase: "notice",
    subject: `canary/${service}`,
    severity: "warning",
    summary: summaryOf(run, compared, null),
    impact: `Clients have returned to the old version, and version ${version} gets none until you start a canary again.`,
    path: "/console/",
  };
}

export function describeNoMatch({ service, version }: Run, servers: readonly Server[]): string {
  const others = servers.length > 0 ? ` Their versions are ${listVersions(servers)}.` : "";
  return `No cluster of ${service} has version ${version}.${others}`;
}

/** Returns null unless the run seems to miss the clusters that the operator means. */
function describeMismatch(run: Run, servers: readonly Server[]): string | null {
  if (run.state !== "running" && run.state !== "stopped") return null;
  const others = servers.filter(({ version }) => !hasVersion(run.version, version));
  // If clusters have exactly the run's version, its pre-releases are the old version.
  const isExact = servers.some(({ version }) => version === run.version);
  const suffixed = others.filter(
    ({ version, hold }) => !isExact && hold === null && hasVersion(run.version, version?.split("-")[0] ?? null),
  );
  const notes: string[] = [];
  if (run.state === "stopped" && others.length === servers.length) notes.push(describeNoMatch(run, servers));
  if (suffixed.length > 0)
    notes.push(
      `${run.version} does not cover ${listVersions(suffixed)}, because a hyphen marks a pre-release. Such clusters get clients like the old version.`,
    );
  return notes.join(" ") || null;
}

function listVersions(servers: readonly Server[]): string {
  const versions = [...new Set(servers.map(({ version }) => version ?? "none"))].sort();
  const more = versions.length - MAX_NAMED_VERSIONS;
  return versions.slice(-MAX_NAMED_VERSIONS).join(", ") + (more > 0 ? ` and ${more} more` : "");
}

function isLastResort(servers: readonly Server[]): boolean {
  return servers.some(({ serves, hold }) => serves && hold === "stopped");
}

/** Returns null if the clients of an ended run are where it has sent them. */
function exceptionOf(run: Run, compared: Compared, servers: readonly Server[]): string | null {
  const serving = servers.filter(({ serves }) => serves);
  if (run.state === "stopped" && isLastResort(servers))
    return `${summaryOf(run, compared, null)} A stopped version gets the clients anyway, because no cluster has another version.`;
  if (
    run.state === "stopped" &&
    serving.length === 0 &&
    servers.some(({ isWithheld, isHealthy }) => isWithheld && isHealthy)
  )
    return `${summaryOf(run, compared, null)} Clients get errors, because no cluster of another version can serve them.`;
  const back = [...run.barred, ...run.replaced].filter((lost) => serving.some(({ version }) => version === lost));
  if (run.state === "cleared" && back.length > 0)
    return `${summaryOf(run, compared, null)} So do those of version ${back.join(" and ")}.`;
  if (run.state !== "promoted" || serving.every(({ canary }) => canary !== null)) return null;
  const versions = new Set(serving.map(({ version }) => (version === null ? "clusters without a version" : version)));
  return `Version ${run.version} of ${run.service} has passed its canary, but no healthy cluster has it. Clients get ${[...versions].sort().join(" and ")}.`;
}

function summaryOf(run: Run, compared: Compared, waiting: Wait | null): string {
  const subject = `Version ${run.version} of ${run.service}`;
  if (run.state === "cleared") return `${subject} has no canary any more. Its clusters get clients like all others.`;
  if (run.state === "promoted") return `${subject} has passed its canary, and gets all new clients.`;
  if (run.state === "running") {
    const why = waiting && waiting.reason !== "time" ? ` It waits: ${waiting.detail}.` : "";
    return `${subject} gets ${percentOf(run)} % of the clients.${why}`;
  }
  if (run.cause === "operator") return `${subject} was stopped by an operator.`;
  const [kind, verb] = run.cause === "errors" ? (["failed", "failed"] as const) : (["slow", "were slow"] as const);
  const part = (side: keyof Compared): string => `${compared[side][kind]} of ${compared[side].requests}`;
  return `${subject} was stopped at ${run.steps[run.step]} %: ${part("new")} compared requests ${verb}, against ${part("old")} of the old version.`;
}
