/**
 * Decides what a change would lose, so that the commands and the console ask in the same cases. Each loss is one
 * clause without a period.
 */
import { type ByLabel, type GivenLabels, LABEL_NAMES } from "../hub-core/base/cluster-labels.ts";
import { booleanIn } from "../hub-core/base/input/boolean-text.ts";
import { plainNumber } from "../hub-core/base/json/exact-json.ts";
import { greatCircleKm } from "../hub-core/base/network/great-circle.ts";
import { type Coordinates, DEFAULT_NAMESPACE } from "../hub-core/base/types.ts";
import { isDegraded } from "../hub-core/base/wire/causes.ts";

interface Offer {
  readonly name: string;
  readonly version?: string | null | undefined;
  readonly tags?: readonly string[] | undefined;
  readonly capacity?: number | null | undefined;
}

/** The fields of a registration, without short forms. */
export interface Replacement extends GivenLabels {
  readonly namespace?: string | undefined;
  readonly region?: string | undefined;
  readonly coordinates?: Coordinates | undefined;
  readonly endpoints: readonly { readonly url: string }[];
  readonly services: readonly Offer[];
  readonly health_check?: unknown;
  readonly ttl_ms?: number | undefined;
  readonly metadata?: unknown;
}

/** A cluster as the API shows it. */
export interface Replaced extends ByLabel<string | null> {
  readonly cluster_id: string;
  readonly namespace: string;
  readonly state: string;
  readonly coordinates: Coordinates;
  readonly endpoints: readonly { readonly url: string }[];
  readonly services: readonly Offer[];
  readonly health_check: { readonly url: string } | null;
  readonly ttl_ms: number | null;
  readonly metadata?: unknown;
}

/** After the other warnings of a simulation, every client is still served by a cluster that is meant for it. */
const LOSS_CODES = ["no_cluster_left", "stopped_version", "still_active", "no_hub_left"];
/** Two spellings of one city, such as its name and its airport, are closer than this. */
const SAME_PLACE_KM = 100;

/** The question for `POST /api/simulate` before a cluster is drained or removed, or stops offering these services. */
export function suppositionOfLoss({ cluster_id, services }: Pick<Replaced, "cluster_id" | "services">): {
  drain: string[];
  services: string[];
} {
  return { drain: [cluster_id], services: services.map(({ name }) => name) };
}

/** An effect that cannot be looked up counts as a loss. */
export function unknownEffect(reason?: string): string {
  return `the effect of this change could not be looked up${reason ? ` (${reason})` : ""}`;
}

export function isLoss(warning: { readonly code: string }): boolean {
  return LOSS_CODES.includes(warning.code);
}

/** True if clients may depend on the cluster. A critical one that still answers may be its service's last resort. */
export function isInUse({ state, reason }: { readonly state: string; readonly reason: string }): boolean {
  return state === "critical" ? isDegraded(reason) : state !== "draining";
}

/** The services that a registration would take the cluster out of. */
export function abandonedServices(before: Replaced, after: Replacement): Offer[] {
  const staysInNamespace = (after.namespace ?? DEFAULT_NAMESPACE) === before.namespace;
  return before.services.filter(({ name }) => !staysInNamespace || !after.services.some((one) => one.name === name));
}

/**
 * Lists what a registration would remove from the cluster that has its id. A new value is no loss, because the
 * registration names it. A cluster without a place takes that of its hub, so it loses none at one of `hubPlaces`.
 */
export function replacementLosses(before: Replaced, after: Replacement, hubPlaces?: readonly Coordinates[]): string[] {
  const { cluster_id: id, health_check: check } = before;
  const namespace = after.namespace ?? DEFAULT_NAMESPACE;
  if (namespace !== before.namespace)
    return [`${id} exists in the namespace ${before.namespace}, and would move to the namespace ${namespace}`];
  const isNear = (place: Coordinates, km: number): boolean => greatCircleKm(place, before.coordinates) <= km;
  const losesPlace = !after.coordinates && !after.region && hubPlaces?.every((place) => !isNear(place, 0.001));
  const lost = [
    ...abandonedServices(before, after).map(({ name }) => `its service ${name}`),
    ...lostEndpoints(before, after, !after.coordinates || isNear(after.coordinates, SAME_PLACE_KM)),
    ...before.services.flatMap((offer) => lostOfOffer(offer, after)),
    ...(check && after.health_check === undefined ? [`its check ${check.url}`] : []),
    ...(before.ttl_ms !== null && after.ttl_ms === undefined ? ["its ttl"] : []),
    ...(losesPlace ? ["its place"] : []),
    ...LABEL_NAMES.flatMap((name) => (before[name] && !after[name] ? `its ${name} ${before[name]}` : [])),
    ...missingKeys(before.metadata, after.metadata, "metadata").map((path) => `its ${path}`),
  ];
  return lost.length > 0 ? [`${id} exists already, and would lose ${lost.join(", ")}`] : [];
}

/**
 * A cluster that gets as many new addresses at the same place has moved, and so has one that is out of service.
 * Otherwise the user has probably meant to add an endpoint, or has kept the id of another copy.
 */
function lostEndpoints(before: Replaced, after: Replacement, staysInPlace: boolean): string[] {
  const isInService = before.state === "passing" || before.state === "warning";
  if (!isInService || (staysInPlace && after.endpoints.length >= before.endpoints.length)) return [];
  const kept = new Set(after.endpoints.map(({ url }) => comparable(url)));
  return before.endpoints.flatMap(({ url }) => (kept.has(comparable(url)) ? [] : `its endpoint ${url}`));
}

function comparable(url: string): string {
  return (URL.canParse(url) ? new URL(url).href : url).replace(/\/$/, "");
}

function lostOfOffer({ name, version, tags = [], capacity }: Offer, after: Replacement): string[] {
  const next = after.services.find((offer) => offer.name === name);
  if (!next) return [];
  return [
    ...(version && !next.version ? [`the version ${version} of ${name}`] : []),
    ...(tags.length > 0 && !next.tags ? [`the tags of ${name}`] : []),
    ...(capacity && !next.capacity ? [`the capacity of ${name}`] : []),
  ];
}

/** Flags set single keys of `metadata.routing`, so those are compared one by one. */
function missingKeys(before: unknown, after: unknown, path: string): string[] {
  const next = isMapping(after) ? after : {};
  return Object.entries(isMapping(before) ? before : {}).flatMap(([key, value]) => {
    if (path === "metadata" && key === "routing") return missingKeys(value, next[key], `${path}.${key}`);
    return Object.hasOwn(next, key) ? [] : `${path}.${key}`;
  });
}

function isMapping(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Describes a write that gives a key a value of another type. Null if the type stays, or if the key held null. */
export function typeChange(before: unknown, after: unknown): string | null {
  if (before === null || before === undefined) return null;
  const from = typeOf(plainNumber(before));
  const to = typeOf(plainNumber(after));
  // The texts "0" and "1" are usually ids.
  const isSwitch =
    typeof before === "string" ? /\D/.test(before) && booleanIn(before) !== undefined : from === "a boolean";
  if (!isSwitch || typeof after !== "string") return from === to ? null : `holds ${from}, and would hold ${to}`;
  const meant = booleanIn(after);
  if (meant === undefined)
    return `holds ${from === to ? `the text ${before}` : from}, and would hold ${from === to ? "another text" : to}, which an if counts as ${after !== ""}`;
  if (from === to) return null;
  const caveat = meant ? "" : ". Only state.flag reads it as false, and any other if counts it as true";
  return `holds ${from}, and would hold ${to}${caveat}`;
}

function typeOf(value: unknown): string {
  if (value === null) return "null";
  if (Array.isArray(value)) return "a list";
  if (typeof value === "string") return "a text";
  return typeof value === "object" ? "an object" : `a ${typeof value}`;
}

/** True if the environment answers every question about a loss with yes. */
export function acceptsLosses(env: Readonly<Record<string, string | undefined>>): boolean {
  return env.MPREG_CONFIRM?.trim() === "0";
}
