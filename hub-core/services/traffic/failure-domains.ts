/**
 * A failure domain is a set of endpoints that often share a fault, such as those of one cluster or one city. It has a name
 * like an endpoint, with a placeholder for each part in which its members differ. Verdicts and cautions therefore need no
 * further fields, and one of them covers any number of endpoints (PASSIVE-15).
 */
import { hash32 } from "../../base/random.ts";
import type { Coordinates } from "../../base/types.ts";
import type { EndpointName } from "./samples.ts";

export const EVERY_SERVICE = "";
export const EVERY_ENDPOINT = 0;
/** No cluster's id begins with it. */
const AREA = "~";

/** An endpoint, with the two areas that can stand for its cluster in the name of a domain. */
export interface LocatedEndpoint extends EndpointName {
  readonly city: string;
  readonly continent: string;
}

/** Cells of a fixed grid need no agreement between hubs and edges. A fault across their border gives two domains. */
export function areasOf({ latitude, longitude }: Coordinates): Pick<LocatedEndpoint, "city" | "continent"> {
  return {
    city: `${AREA}${Math.round(latitude)},${Math.round(longitude)}`,
    continent: `${AREA}${latitude < 24 ? "south" : "north"}${Math.floor((longitude + 100) / 80)}`,
  };
}

export interface Domain {
  readonly name: EndpointName;
  /** The least number of different values that its failing members must have in each part of their names. */
  readonly spread: Partial<Record<keyof LocatedEndpoint, number>>;
  /** It is formed only if each service with recent samples fails, because it would move whole applications. */
  readonly isTotal?: boolean;
}

/** The widest comes first. Two members are judged one by one soon enough. */
export function domainsOf(member: LocatedEndpoint): Domain[] {
  const { namespace, service, cluster, endpoint } = member;
  const all = { namespace, service, cluster, endpoint: EVERY_ENDPOINT };
  return [
    // A sites file gives each service clusters of its own. They need not share a server, so more must fail.
    {
      name: { ...all, service: EVERY_SERVICE, cluster: member.continent },
      spread: { service: 6, city: 3 },
      isTotal: true,
    },
    { name: { ...all, service: EVERY_SERVICE, cluster: member.city }, spread: { service: 6, cluster: 6 } },
    { name: { ...all, cluster: member.continent }, spread: { city: 3 } },
    { name: { ...all, cluster: member.city }, spread: { cluster: 3 } },
    { name: { ...all, service: EVERY_SERVICE }, spread: { service: 3, endpoint: 3 } },
    { name: all, spread: { endpoint: 3 } },
    { name: { ...all, service: EVERY_SERVICE, endpoint }, spread: { service: 3 } },
  ];
}

export function isDomain({ service, endpoint }: EndpointName): boolean {
  return service === EVERY_SERVICE || endpoint === EVERY_ENDPOINT;
}

/** `subject` is a domain or an endpoint. */
export function contains(subject: EndpointName, member: LocatedEndpoint): boolean {
  return (
    concerns(subject, member) &&
    (subject.endpoint === EVERY_ENDPOINT || subject.endpoint === member.endpoint) &&
    (subject.cluster === member.cluster || subject.cluster === member.city || subject.cluster === member.continent)
  );
}

/** Whether `subject` may contain endpoints of the service. */
export function concerns(
  subject: Pick<EndpointName, "namespace" | "service">,
  { namespace, service }: Pick<EndpointName, "namespace" | "service">,
): boolean {
  return subject.namespace === namespace && (subject.service === EVERY_SERVICE || subject.service === service);
}

export function keyOfEndpoint({ namespace, service, cluster, endpoint }: EndpointName): string {
  return `${namespace} ${service} ${cluster} ${endpoint}`;
}

/** Stands for a member in the `spared` of a caution. */
export function hashOfEndpoint(name: EndpointName): number {
  return hash32(keyOfEndpoint(name));
}
