/** Describes an incident in sentences, for notifications, the command line and the console. */
import type { DurationMs, Millis } from "../../base/types.ts";
import { missedOf } from "./absence.ts";
import { causesFirst, hurtsVisitors } from "./faults.ts";
import {
  type AffectedService,
  endpointsIn,
  FALLBACK_OF,
  type Fault,
  filtersIn,
  filtersNamedBy,
  type IncidentReport,
  MAX_SERVICES_NAMED,
  NO_FAILOVER,
  NO_RECORDS,
  NONE_FITS,
  type TallyRow,
} from "./records.ts";

const MOST_NAMED = 3;
const UNITS = [
  ["days", 86_400_000],
  ["h", 3_600_000],
  ["min", 60_000],
] as const;
const ENDINGS = {
  recovered: "recovered",
  removed: "was removed",
  drained: "was drained",
  failed_over: "was taken out of service",
  dismissed: "was dismissed",
  merged: "moved to another incident",
} as const;

/** Returns the fault that explains the others. */
export function causeOf({ faults }: Pick<IncidentReport, "faults">): Fault {
  return faults.toSorted(causesFirst)[0] as Fault;
}

export function summaryOf(report: IncidentReport): string {
  const cause = causeOf(report);
  const named = (kind: Fault["kind"]): string[] =>
    report.faults.filter((fault) => fault.kind === kind).map(({ name }) => name);
  const evidence = cause.seen[0] ? ` (${cause.seen[0].detail})` : "";
  const evidenceAt = (id: string | null): string => (id ? evidence.replace("(", () => `(${id}: `) : evidence);
  const clusters = named("cluster");
  const failed =
    clusters.length === 1
      ? `cluster ${clusters[0]}`
      : `${report.unlisted > 0 ? "at least " : ""}${clusters.length} clusters`;
  switch (cause.kind) {
    case "region": {
      const consequences = [
        ...(clusters.length > 0 ? [`${failed} failed`] : []),
        ...named("quorum").map((group) => `the group ${group} lost its quorum`),
      ];
      return `${[`${titled("Region", named("region"))} became unreachable`, ...consequences].join(", and ")}.`;
    }
    case "quorum":
      return `The group ${cause.name} lost its quorum${evidence}.`;
    case "cluster":
      return clusters.length === 1
        ? `Cluster ${cause.name} failed${evidence}.`
        : `${titled("Cluster", clusters)} failed${evidenceAt(cause.name)}.`;
    case "errors": {
      const ids = [...new Set(report.faults.flatMap(({ clusterId }) => clusterId ?? []))];
      const at = ids.length > 0 ? ` at ${titled("cluster", ids)}` : "";
      const down = report.faults.flatMap((each) =>
        each.kind === "service" && filtersIn(each).length === 0 ? each.name : [],
      );
      const event = down.includes(cause.name)
        ? `${titled("Service", down)} went down, with errors`
        : `Errors of ${titled("the service", named("errors"))} rose`;
      return `${event}${at}${ids.length > 1 ? evidenceAt(cause.clusterId) : evidence}.`;
    }
    case "service": {
      const filters = filtersOfAll(report.faults.filter(({ kind }) => kind === "service"));
      const whom = filters.length > 0 ? ` for ${listed(filters)}` : "";
      return `${titled("Service", named("service"))} had no healthy cluster left${whom}${evidence}.`;
    }
    case "endpoint": {
      const ids = named("endpoint");
      const faults = report.faults.filter(({ kind }) => kind === "endpoint");
      const count = faults.reduce((sum, fault) => sum + endpointsIn(fault), 0);
      const endpoints = count === 1 ? "An endpoint" : `${report.unlisted > 0 ? "At least " : ""}${count} endpoints`;
      const reason = ids.length > 1 ? evidenceAt(cause.name) : evidence.replace(`(${count} endpoints: `, "(");
      return `${endpoints} of ${titled("cluster", ids)} lost the visitors of ${listed(faults.flatMap(({ services }) => services))}${reason}.`;
    }
    case "site":
      return `${titled("Site", named("site"))} failed the check from outside${evidence}.`;
    case "address":
      return `${titled("Site", named("address"))} did not answer the check from ${listed(cause.seen.map(({ region }) => region))}${evidence}.`;
    case "certificate":
      return `The certificate of ${listed(named("certificate"))} is about to expire${evidence}.`;
    case "disk":
      return `The disk of ${titled("hub", named("disk"))} is nearly full${evidence}.`;
  }
}

/** Describes what visitors notice now, or for an ended incident what they have noticed. */
export function impactOf(
  { faults, services, endedAt, onOwnServers }: IncidentReport,
  tally: readonly TallyRow[],
): string {
  if (endedAt !== null) {
    if (faults.some(isDismissed)) return "MPREG has not seen it recover.";
    const merged = faults.filter(isMerged).map(({ name }) => name);
    if (merged.length > 0) return `The failure of ${listed(merged)} goes on in another incident.`;
    if (faults.every(({ kind }) => kind === "certificate" || kind === "disk")) return "Nothing is left to do.";
    if (faults.some(({ hasVanished }) => hasVanished))
      return "Visitors got errors while the service had no cluster. Their requests were not counted.";
    // No count is ever known to be whole. Reports arrive late, and a process that stops loses its latest ones (INC-9).
    const { requests, failed } = totalOf(tally);
    const [some, all] = [failed, Math.max(failed, requests)].map((count) => count.toLocaleString("en"));
    const counted =
      failed > 0
        ? `At least ${some} of ${all} counted requests failed.`
        : `${requests > 0 ? `None of ${all} counted requests failed` : "No requests were counted"}, but the count may be incomplete.`;
    return `${counted} Slow responses and visitors who could not reach MPREG are not counted as failures.`;
  }
  const current = (kind: Fault["kind"]): string[] =>
    faults.filter((fault) => fault.kind === kind && !fault.end).map(({ name }) => name);
  const names = (list: readonly AffectedService[]): string => listed(list.map(({ name }) => name));
  if (current("service").length > 0) {
    const hasVanished = faults.some((fault) => fault.hasVanished && !fault.end);
    const details = faults.flatMap(({ end, seen }) => (end ? [] : seen.map(({ detail }) => detail)));
    const retired = hasVanished ? "service" : details.includes(NONE_FITS) && "filter";
    const remedy = retired ? ` If the ${retired} was retired on purpose, end this incident.` : "";
    const reasons = details.filter((detail) => detail.startsWith(NO_FAILOVER)).slice(0, MOST_NAMED);
    const outages = faults.filter(({ kind, end }) => kind === "service" && !end);
    const harmed = Array.from(
      Map.groupBy(outages, ({ name }) => name),
      ([name, own]) => visitorsOf(name, filtersOfAll(own)),
    );
    const outage = `Visitors of ${listed(harmed)} get errors${untilFallback(current("service"), services)}, because no ${reasons.length > 0 ? "cluster with the current data" : "healthy cluster"} is left to serve them.${remedy}`;
    return [outage, ...reasons].join(" ");
  }
  const stranded = services.filter(lacksClusters);
  const failing = strandedOf({ faults, services });
  if (failing.length > 0)
    return `Visitors of ${strandedVisitors(failing)} get errors, and no other cluster can take over.`;
  if (current("errors").length > 0) return `Some visitors of ${listed(current("errors"))} get errors.`;
  const unreached = faults.find(({ kind, end }) => kind === "site" && !end);
  if (unreached) {
    const evidence = unreached === causeOf({ faults }) ? "" : ` (${unreached.seen[0]?.detail})`;
    const isAlone = unreached.seen.length === 1 && current("region").length > 0;
    const unless = isAlone ? `, unless only the connection from ${unreached.seen[0]?.region} has failed` : "";
    return `Visitors of ${listed(current("site"))} ${onOwnServers ? "whom DNS sends to a failing address " : ""}do not get through${evidence}${unless}.`;
  }
  if (current("address").length > 0) return "MPREG cannot tell whether visitors get through.";
  if (current("certificate").length > 0) return "Connections fail from then on, unless it is renewed.";
  if (current("disk").length > 0) return "A hub with a full disk refuses changes.";
  const lacksQuorum = current("quorum").length > 0;
  if (stranded.length > 0)
    return `Visitors of ${strandedVisitors(stranded)} may get errors${untilFallback(
      stranded.map(({ name }) => name),
      stranded,
    )}, because no other cluster can take over${lacksQuorum ? ", or be active without a quorum" : ""}.`;
  const refusal = lacksQuorum ? ", but changes that need a quorum are refused" : "";
  const hasDeadServer = onOwnServers && (lacksQuorum || current("region").length > 0);
  const reservation = hasDeadServer ? " Visitors whom DNS sends to a dead server do not get through." : "";
  if (faults.some(lacksRecords))
    return `MPREG cannot tell which clusters are affected${refusal}. It lacks the records of a hub that does not answer.${reservation}`;
  if (services.length === 0) return `No cluster is affected${refusal}.${reservation}`;
  const others = services.length === 1 ? listed(services[0]?.remaining ?? [], "or") : "other clusters";
  return `Visitors of ${names(services)} can be served by ${others}${refusal}.${reservation}`;
}

/** The services that have errors, and for which no other cluster can take over. */
export function strandedOf({ faults, services }: Pick<IncidentReport, "faults" | "services">): AffectedService[] {
  const failing = new Set(faults.flatMap(({ kind, end, name }) => (kind === "errors" && !end ? name : [])));
  return services.filter((service) => failing.has(service.name) && lacksClusters(service));
}

function lacksClusters({ remaining }: AffectedService): boolean {
  return remaining.every(isFallback) || filtersNamedBy(remaining[0]).length > 0;
}

function strandedVisitors(services: readonly AffectedService[]): string {
  return listed(services.map(({ name, remaining }) => visitorsOf(name, filtersNamedBy(remaining[0]))));
}

/** The list is empty if one of the outages concerns all visitors. */
function filtersOfAll(outages: readonly Fault[]): string[] {
  return outages.every((each) => filtersIn(each).length > 0) ? outages.flatMap(filtersIn) : [];
}

/** Such as `api with jurisdiction eu`. */
function visitorsOf(service: string, filters: readonly string[]): string {
  return filters.length > 0 ? `${service} with ${listed(filters, "or")}` : service;
}

function lacksRecords({ namespace, end, seen }: Fault): boolean {
  return namespace === null && !end && seen.some(({ detail }) => detail.includes(NO_RECORDS));
}

const isFallback = (server: string): boolean => server.startsWith(FALLBACK_OF);

function untilFallback(harmed: readonly string[], services: readonly AffectedService[]): string {
  const saved = services.filter(({ name, remaining }) => harmed.includes(name) && remaining.some(isFallback));
  if (saved.length === 0) return "";
  const some = saved.length < harmed.length ? `, those of ${listed(saved.map(({ name }) => name))} only` : "";
  return `${some} until DNS leads them to ${listed(
    saved.flatMap(({ remaining }) => remaining),
    "or",
  )}`;
}

export function resolutionOf(report: IncidentReport): string | null {
  if (report.endedAt === null) return null;
  // A removal or an ejection does not end an incident. The return of the service or endpoint does.
  const cause = causeOf(report);
  const returned = report.faults.find(
    ({ kind, end }) => (kind === "service" || kind === "endpoint") && end?.outcome === "recovered",
  );
  const { kind, name, clusterId, services, end } = (cause.end?.outcome !== "recovered" && returned) || cause;
  const after = `after ${durationOf(report, report.endedAt)}`;
  const outcome = end?.outcome ?? "recovered";
  const peers = report.faults.filter((fault) => fault.kind === kind);
  if (report.faults.some(isDismissed)) return `An operator ended the incident about ${name} ${after}.`;
  if (peers.some(isMerged)) return `Two hubs had opened an incident about ${name}, so this one is closed.`;
  if (kind === "certificate" || kind === "disk") {
    const remedy = outcome === "removed" ? "is no longer checked" : kind === "disk" ? "has room again" : "was renewed";
    return `The ${kind} of ${listed(peers.map((fault) => fault.name))} ${remedy}.`;
  }
  if (kind === "quorum") return `The group ${name} regained its quorum ${after}.`;
  if (kind === "errors") {
    const isAlone = peers.every((fault) => (fault.clusterId ?? clusterId) === clusterId);
    const reason =
      outcome !== "recovered" && clusterId && isAlone ? `, when cluster ${clusterId} ${ENDINGS[outcome]}` : "";
    const all = titled(
      "the service",
      peers.map((fault) => fault.name),
    );
    return `The errors of ${all} ended ${after}${reason}.`;
  }
  const noun = {
    region: "Region",
    cluster: "Cluster",
    service: "Service",
    endpoint: "Cluster",
    site: "Site",
    address: "Site",
  }[kind];
  const from = kind === "endpoint" && outcome === "removed" && services.length > 0 ? ` from ${listed(services)}` : "";
  if (peers.length === 1) return `${noun} ${name} ${ENDINGS[outcome]}${from} ${after}.`;
  const haveRecovered = peers.every((fault) => fault.end?.outcome === "recovered");
  const all = titled(
    noun,
    peers.map((fault) => fault.name),
  );
  return `${all} ${haveRecovered ? "recovered" : "recovered or were taken out of service"} ${after}.`;
}

function durationOf(report: IncidentReport, endedAt: Millis): string {
  const missed = missedOf(report);
  const seen = spoken(endedAt - report.beganAt);
  if (!missed) return seen;
  return missed.part === "start"
    ? `at least ${seen} (hub ${missed.hubId} was not running shortly before)`
    : `an unknown time (hub ${missed.hubId} was not running for part of it)`;
}

/** An open incident is critical while visitors are harmed. An ended one is critical if they ever were. */
export function severityOf({ faults, endedAt }: Pick<IncidentReport, "faults" | "endedAt">): "critical" | "warning" {
  // In the moment before its end, an incident keeps the severity of its last faults.
  const endOf = ({ end }: Fault): number => end?.at ?? Number.POSITIVE_INFINITY;
  const last = Math.max(...faults.map(endOf));
  return faults.some((fault) => hurtsVisitors(fault) && (endedAt !== null || endOf(fault) === last))
    ? "critical"
    : "warning";
}

export function isMerged({ end }: Fault): boolean {
  return end?.outcome === "merged";
}

function isDismissed({ end }: Fault): boolean {
  return end?.outcome === "dismissed";
}

export function totalOf(rows: readonly TallyRow[]): Pick<TallyRow, "requests" | "failed" | "failovers"> {
  const sum = (field: "requests" | "failed" | "failovers"): number =>
    rows.reduce((total, row) => total + row[field], 0);
  return { requests: sum("requests"), failed: sum("failed"), failovers: sum("failovers") };
}

function titled(noun: string, names: readonly string[]): string {
  return `${noun}${new Set(names).size > 1 ? "s" : ""} ${listed(names)}`;
}

/** `a, b and c`, or `a, b, c and 4 more`. A longer list may have been cut to fit into its record. */
function listed(names: readonly string[], conjunction = "and"): string {
  const distinct = [...new Set(names)];
  const more = distinct.length - MOST_NAMED;
  const least = distinct.length >= MAX_SERVICES_NAMED ? "at least " : "";
  const parts = more > 0 ? [...distinct.slice(0, MOST_NAMED), `${least}${more} more`] : distinct;
  return parts.length > 1 ? `${parts.slice(0, -1).join(", ")} ${conjunction} ${parts.at(-1)}` : parts.join("");
}

function spoken(ms: DurationMs): string {
  const [unit, size] = UNITS.find(([, each]) => ms >= 2 * each) ?? ["s", 1_000];
  return `${Math.round(ms / size)} ${unit}`;
}
