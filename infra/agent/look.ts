/** Probes the health and load of the local services. */
import { type CheckOutcome, checkProblem, MAX_CHECK_BYTES } from "../../hub-core/common/check-outcome.ts";
import type { OfferedService } from "../../hub-core/config/index.ts";
import { fetchFault } from "./fetch-fault.ts";

export interface Look {
  readonly name: string;
  /** True if the cluster file has a health URL for the service. */
  readonly isAsked: boolean;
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

const TIMEOUT_MS = 2_000;
const MAX_ANSWER_CHARS = 65_536;
/** Smallest load change that triggers a heartbeat. Hubs use the same threshold for gossip. */
const LOAD_STEP = 0.05;

export async function lookAt(service: OfferedService): Promise<Look> {
  const { name, capacity, health, load } = service;
  const answer = health === null ? null : await ask(health);
  const told = load === null ? null : load === health ? answer : await ask(load);
  const wellness = { isAsked: answer !== null, healthy: !answer?.fault, reason: answer?.fault ?? null };
  return { name, ...wellness, ...loadIn(told?.text ?? "", capacity) };
}

export function reportOf(looks: readonly Look[]): Report {
  const loads = looks.flatMap(({ load }) => (load === null ? [] : [load]));
  const inFlight = inFlightOf(looks);
  const services = looks.map(({ name, healthy, load }) => [name, { healthy, ...(load !== null && { load }) }] as const);
  return {
    // A cluster is as busy as the busiest of its services.
    ...(loads.length > 0 && { load: Math.max(...loads) }),
    ...(inFlight !== null && { in_flight: inFlight }),
    services: Object.fromEntries(services),
  };
}

/** Total requests in flight, or null if no service reports them. */
export function inFlightOf(looks: readonly Look[]): number | null {
  const known = looks.flatMap(({ inFlight }) => (inFlight === null ? [] : [inFlight]));
  return known.length === 0 ? null : known.reduce((sum, each) => sum + each, 0);
}

export function isNews(report: Report, told: Report): boolean {
  return Object.entries(report.services).some(([name, { healthy, load = 0 }]) => {
    const before = told.services[name];
    return before?.healthy !== healthy || Math.abs(load - (before.load ?? 0)) >= LOAD_STEP;
  });
}

interface Answer {
  /** Why the check failed, worded like the hubs' own health checks. */
  readonly fault: string | null;
  readonly text: string;
}

async function ask(url: string): Promise<Answer> {
  const { outcome, text } = await check(url);
  const isTooLong = outcome.kind === "answered" && outcome.body === "too_long";
  return { fault: isTooLong ? null : checkProblem(outcome, url, TIMEOUT_MS), text };
}

async function check(url: string): Promise<{ readonly outcome: CheckOutcome; readonly text: string }> {
  const startedAt = Date.now();
  let answered: Extract<CheckOutcome, { kind: "answered" }> | null = null;
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS), redirect: "manual" });
    answered = { kind: "answered", status: response.status, latencyMs: Date.now() - startedAt };
    const text = await textOf(response);
    return text === null ? { outcome: { ...answered, body: "too_long" }, text: "" } : { outcome: answered, text };
  } catch (error) {
    const isLate = error instanceof Error && error.name === "TimeoutError";
    if (answered) return { outcome: { ...answered, body: isLate ? "unfinished" : "broken_off" }, text: "" };
    const fault = fetchFault(error) ?? "failed";
    return { outcome: isLate ? { kind: "timeout" } : { kind: "refused", fault }, text: "" };
  }
}

/** Reads the body. Returns null if it exceeds `MAX_CHECK_BYTES`. */
async function textOf({ body }: Response): Promise<string | null> {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for await (const part of body ?? []) {
    bytes += part.length;
    if (bytes > MAX_CHECK_BYTES) return null;
    parts.push(part);
  }
  return Buffer.concat(parts).toString("utf8");
}

/** Parses `{"in_flight": 12}` or `{"load": 0.4}` and ignores other fields. */
function loadIn(text: string, capacity: number | null): Pick<Look, "load" | "inFlight"> {
  const said = text.length > MAX_ANSWER_CHARS ? null : parsed(text);
  const inFlight = numberOr(said?.in_flight);
  const share = numberOr(said?.load) ?? (inFlight !== null && capacity !== null ? inFlight / capacity : null);
  return {
    load: share === null ? null : Math.min(1, share),
    inFlight: inFlight === null ? null : Math.round(inFlight),
  };
}

const numberOr = (value: unknown): number | null =>
  typeof value === "number" && Number.isFinite(value) && value >= 0 ? value : null;

function parsed(text: string): { readonly in_flight?: unknown; readonly load?: unknown } | null {
  try {
    return JSON.parse(text) as object | null;
  } catch {
    return null;
  }
}
