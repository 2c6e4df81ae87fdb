/** Probes the health and load of the local services. */
import { parseJson } from "../../hub-core/base/json/parse-json.ts";
import type { Registration } from "../../hub-core/sites/declaration/registrations.ts";
import type { OfferedService } from "../../hub-core/sites/files/cluster-file.ts";
import { check, connectionProblem } from "./check.ts";

export interface Probe {
  readonly name: string;
  /** False if the service is merely assumed to be healthy. */
  readonly isChecked: boolean;
  readonly healthy: boolean;
  /** Why the service is unhealthy. Null if it is healthy. */
  readonly reason: string | null;
  /** The load that the service reports, or else requests in flight divided by capacity. Null if unknown. */
  readonly load: number | null;
  readonly inFlight: number | null;
}

/** The body of a heartbeat. */
export interface Report {
  readonly load?: number;
  readonly in_flight?: number;
  readonly services: Readonly<Record<string, { readonly healthy: boolean; readonly load?: number }>>;
}

const MAX_ANSWER_CHARS = 65_536;
/** Smallest load change that triggers a heartbeat. Hubs use the same threshold for gossip. */
const LOAD_STEP = 0.05;

/** Hubs cannot see the endpoints of a `tunnel`, so a service without a health URL needs one that accepts connections. */
export async function probeService(service: OfferedService, tunnel: readonly string[] | null = null): Promise<Probe> {
  const { name, capacity, check: health, load } = service;
  const answer = health && (await check(health.url, health));
  const told = load === null ? null : load === health?.url ? answer : await check(load);
  const reason = answer ? answer.problem : tunnel && (await connectionProblem(tunnel));
  const wellness = { isChecked: answer !== null || tunnel !== null, healthy: !reason, reason };
  return { name, ...wellness, ...loadIn(told?.text ?? "", capacity) };
}

export function reportOf(probes: readonly Probe[]): Report {
  const loads = probes.flatMap(({ load }) => (load === null ? [] : [load]));
  const inFlight = inFlightOf(probes);
  const services = probes.map(
    ({ name, healthy, load }) => [name, { healthy, ...(load !== null && { load }) }] as const,
  );
  return {
    // A cluster is as busy as the busiest of its services.
    ...(loads.length > 0 && { load: Math.max(...loads) }),
    ...(inFlight !== null && { in_flight: inFlight }),
    services: Object.fromEntries(services),
  };
}

/** Marks the unhealthy services in the body of a registration. */
export function withHealth(registration: Registration, { services }: Report): object {
  const offered = registration.services;
  const marked = offered.map((offer) =>
    services[offer.name]?.healthy === false ? { ...offer, healthy: false } : offer,
  );
  return { ...registration, services: marked };
}

/** Total requests in flight, or null if no service reports them. */
export function inFlightOf(probes: readonly Probe[]): number | null {
  const known = probes.flatMap(({ inFlight }) => (inFlight === null ? [] : [inFlight]));
  return known.length === 0 ? null : known.reduce((sum, each) => sum + each, 0);
}

export function hasChanged(report: Report, told: Report): boolean {
  return Object.entries(report.services).some(([name, { healthy, load = 0 }]) => {
    const before = told.services[name];
    return before?.healthy !== healthy || Math.abs(load - (before.load ?? 0)) >= LOAD_STEP;
  });
}

/** Parses `{"in_flight": 12}` or `{"load": 0.4}` and ignores other fields. */
function loadIn(text: string, capacity: number | null): Pick<Probe, "load" | "inFlight"> {
  const said = text.length > MAX_ANSWER_CHARS ? null : (parseJson(text) as Record<string, unknown> | undefined);
  const inFlight = numberOr(said?.in_flight);
  const share = numberOr(said?.load) ?? (inFlight !== null && capacity !== null ? inFlight / capacity : null);
  return {
    load: share === null ? null : Math.min(1, share),
    inFlight: inFlight === null ? null : Math.round(inFlight),
  };
}

const numberOr = (value: unknown): number | null =>
  typeof value === "number" && Number.isFinite(value) && value >= 0 ? value : null;
