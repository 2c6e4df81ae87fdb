/** Probes the health and load of the local services. */
import { checkedUrls, type FailingEndpoint } from "../../hub-core/base/checks/endpoints.ts";
import { type HttpCheck, UNHEALTHY_THRESHOLD } from "../../hub-core/base/checks/outcome.ts";
import { parseJson } from "../../hub-core/base/json/parse-json.ts";
import { NEARLY_FULL } from "../../hub-core/base/load/nearly-full.ts";
import type { Registration } from "../../hub-core/services/declaration/registrations.ts";
import { type ServiceHosts, visitorOf } from "../../hub-core/services/declaration/service-hosts.ts";
import type { ClusterFile, OfferedService } from "../../hub-core/services/files/cluster-file.ts";
import { check, checkConnection } from "./check.ts";
import type { Listeners } from "./listeners.ts";
import { type CheckRules, RepeatedCheck } from "./repeated-check.ts";

export interface Probe {
  readonly name: string;
  /** False if the service is merely assumed to be healthy. */
  readonly isChecked: boolean;
  readonly healthy: boolean;
  /** Why the service is unhealthy. Null if it is healthy. */
  readonly reason: string | null;
  /** The load that the service reports, or else requests in flight divided by capacity. Null if unknown. */
  readonly load: number | null;
  /** True if the service itself states `load`. */
  readonly isExplicit?: boolean;
  readonly inFlight: number | null;
  /** True if a check has timed out since the service reported `load` and `inFlight`. */
  readonly isOverdue?: boolean;
  /** The endpoints that fail although the service is healthy, under their registered URLs. */
  readonly failing: readonly FailingEndpoint[];
}

/** The body of a heartbeat. */
export interface HeartbeatBody {
  readonly load?: number;
  readonly in_flight?: number;
  readonly services: Readonly<Record<string, { readonly healthy: boolean; readonly load?: number }>>;
  readonly failing_endpoints?: readonly string[];
}

const MAX_ANSWER_CHARS = 65_536;
/** Smallest load change that triggers a heartbeat. Hubs use the same threshold for gossip. */
const LOAD_STEP = 0.05;

interface HealthUrl {
  readonly url: string;
  /** The endpoints whose health this URL shows. */
  readonly decided: readonly string[];
  readonly checks: RepeatedCheck;
}

interface Endpoints extends Pick<ClusterFile, "tunnel"> {
  readonly registration: Pick<Registration, "endpoints">;
}

/**
 * A service is healthy while one endpoint passes. Hubs cannot see the endpoints of a tunnel, so those must at least accept
 * connections. Other endpoints without a health check pass until they stop listening.
 */
export class ServiceProber {
  readonly #service: OfferedService;
  readonly #isTunnelled: boolean;
  readonly #registered: readonly string[];
  readonly #addresses: readonly string[];
  readonly #health: readonly HealthUrl[];
  /** Set if the load has a URL of its own. */
  readonly #load: RepeatedCheck | null;
  /** Set if nothing else checks the service. */
  readonly #listeners: Listeners | undefined;

  constructor(
    service: OfferedService,
    file: Endpoints | undefined,
    rules: Omit<CheckRules, "hasQueue">,
    listeners?: Listeners,
  ) {
    const { capacity, check: health, load } = service;
    this.#service = service;
    this.#isTunnelled = Boolean(file?.tunnel);
    this.#registered = file?.registration.endpoints.map(({ url }) => url) ?? [];
    this.#addresses = file?.tunnel ?? this.#registered;
    const repeated = (): RepeatedCheck => {
      const hasQueue = (): boolean =>
        (loadIn((this.#load ?? checks).text, capacity).inFlight ?? 0) >= (capacity ?? Infinity);
      const checks: RepeatedCheck = new RepeatedCheck({ ...rules, hasQueue });
      return checks;
    };
    const urls = health ? checkedUrls(health.url, this.#addresses) : new Map(file?.tunnel?.map((url) => [url, [url]]));
    this.#health = Array.from(urls, ([url, decided]) => ({ url, decided, checks: repeated() }));
    this.#load = load === null || load === health?.url ? null : repeated();
    this.#listeners = urls.size === 0 ? listeners : undefined;
  }

  /** Checks every URL once. */
  async run(hosts: ServiceHosts = new Map()): Promise<void> {
    const { check: health, load } = this.#service;
    const endpoints = this.#addresses.map((url) => ({ url }));
    const cluster = { services: [this.#service], endpoints, isTunnelled: this.#isTunnelled };
    const visitorAt = (url: string): HttpCheck["visitor"] => visitorOf(url, health?.host, cluster, hosts);
    for (const url of this.#addresses) this.#listeners?.test(url);
    await Promise.all([
      load !== null && this.#load?.run((patience) => check(load, { visitor: visitorAt(load), patience })),
      ...this.#health.map(({ url, checks }) =>
        checks.run((patience) =>
          health ? check(url, { ...health, visitor: visitorAt(url), patience }) : checkConnection(url, visitorAt(url)),
        ),
      ),
    ]);
  }

  /** True while an endpoint passes only because its time-out is tolerated. */
  get isInDoubt(): boolean {
    return this.#health.some(({ checks }) => checks.isOverdue && checks.problem === null);
  }

  get probe(): Probe {
    const { name, capacity, load } = this.#service;
    const all = this.#health.map(({ checks }) => checks);
    const passed = all.find(({ problem }) => problem === null);
    const told = load === null ? null : (this.#load ?? passed ?? all[0]);
    const listeners = this.#listeners;
    const problemAt = (address: string): string | null | undefined =>
      listeners
        ? listeners.problemAt(address)
        : this.#health.find(({ decided }) => decided.includes(address))?.checks.problem;
    const problems = listeners ? this.#addresses.map(problemAt) : all.map(({ problem }) => problem);
    const reason = problems.includes(null) ? null : problems.join("; ") || null;
    const failing = this.#registered.flatMap((url, index) => {
      const problem = problemAt(this.#addresses[index] as string);
      return !reason && problem ? [{ url, reason: problem }] : [];
    });
    return {
      name,
      isChecked: all.length > 0,
      healthy: !reason,
      reason,
      failing,
      isOverdue: told?.isOverdue ?? false,
      ...loadIn(told?.text ?? "", capacity),
    };
  }

  close(): void {
    this.#load?.close();
    for (const { checks } of this.#health) checks.close();
  }
}

/** Checks a service once. */
export async function probeService(service: OfferedService, file?: Endpoints): Promise<Probe> {
  const prober = new ServiceProber(service, file, { threshold: () => 1, onLateAnswer: () => undefined });
  await prober.run();
  prober.close();
  return prober.probe;
}

export function reportOf(probes: readonly Probe[]): HeartbeatBody {
  const explicit = probes.map(({ load, isExplicit }) => (isExplicit ? (load ?? 0) : 0));
  const lowest = Math.min(...probes.map(({ load }) => load ?? 0));
  const inFlight = inFlightOf(probes);
  const failing = new Set(probes.flatMap((probe) => probe.failing.map(({ url }) => url)));
  const services = probes.map(
    ({ name, healthy, load }) => [name, { healthy, ...(load !== null && { load }) }] as const,
  );
  return {
    // Routing applies the cluster's load to every service, so the queue of one service must not raise it.
    ...(probes.some(({ load }) => load !== null) && { load: Math.max(lowest, ...explicit) }),
    ...(inFlight !== null && { in_flight: inFlight }),
    services: Object.fromEntries(services),
    ...(failing.size > 0 && { failing_endpoints: [...failing] }),
  };
}

/** Marks the unhealthy services in the body of a registration. */
export function withHealth(registration: Registration, { services }: HeartbeatBody): object {
  const offered = registration.services;
  const marked = offered.map((offer) =>
    services[offer.name]?.healthy === false ? { ...offer, healthy: false } : offer,
  );
  return { ...registration, services: marked };
}

/** Total requests in flight, or null if no service reports them. */
function inFlightOf(probes: readonly Probe[]): number | null {
  const known = probes.flatMap(({ inFlight }) => (inFlight === null ? [] : [inFlight]));
  return known.length === 0 ? null : known.reduce((sum, each) => sum + each, 0);
}

/** The requests that a drain waits for. A failed service has none, and systemd restarts it only after the agent has ended. */
export function awaitedOf(probes: readonly Probe[]): number | null {
  const total = inFlightOf(probes);
  // A service that is too busy to answer may have got requests since its last report.
  const overdue = probes.filter(({ healthy, isOverdue }) => healthy && isOverdue);
  if (total === 0 && overdue.length > 0) return overdue.some(({ inFlight }) => inFlight !== null) ? 1 : null;
  return total ?? (probes.some(({ healthy }) => healthy) ? null : 0);
}

/** Reads `registry.unhealthy_threshold` from the answer to a heartbeat. */
export function thresholdIn(answer: unknown): number {
  return numberOr((answer as { unhealthy_threshold?: unknown } | null)?.unhealthy_threshold) ?? UNHEALTHY_THRESHOLD;
}

export function hasChanged(report: HeartbeatBody, told: HeartbeatBody): boolean {
  if (String(report.failing_endpoints) !== String(told.failing_endpoints)) return true;
  // A drain must not take the application for idle. The return to 0 can wait for the next heartbeat.
  if (report.in_flight && !told.in_flight) return true;
  // Above the capacity, only the requests in flight show how long the queue is.
  const hasQueue = ({ services }: HeartbeatBody): boolean =>
    Object.values(services).some(({ load = 0 }) => load >= NEARLY_FULL);
  if (report.in_flight !== told.in_flight && (hasQueue(report) || hasQueue(told))) return true;
  return Object.entries(report.services).some(([name, { healthy, load = 0 }]) => {
    const before = told.services[name];
    return before?.healthy !== healthy || Math.abs(load - (before.load ?? 0)) >= LOAD_STEP;
  });
}

/** Parses `{"in_flight": 12}` or `{"load": 0.4}` and ignores other fields. */
export function loadIn(text: string, capacity: number | null): Pick<Probe, "load" | "isExplicit" | "inFlight"> {
  const said = text.length > MAX_ANSWER_CHARS ? null : (parseJson(text) as Record<string, unknown> | undefined);
  const inFlight = numberOr(said?.in_flight);
  const explicit = numberOr(said?.load);
  // A load of 1 removes the cluster, which a queue alone must not do.
  const derived = inFlight !== null && capacity !== null ? Math.min(NEARLY_FULL, inFlight / capacity) : null;
  return {
    load: explicit === null ? derived : Math.min(1, explicit),
    isExplicit: explicit !== null,
    inFlight: inFlight === null ? null : Math.round(inFlight),
  };
}

const numberOr = (value: unknown): number | null =>
  typeof value === "number" && Number.isFinite(value) && value >= 0 ? value : null;
