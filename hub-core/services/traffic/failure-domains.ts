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

/** The domains of an endpoint, each with the parts in which its failing members must differ. The widest comes first. */
export function domainsOf(member: LocatedEndpoint): { name: EndpointName; parts: (keyof LocatedEndpoint)[] }[] {
  const { namespace, service, cluster, endpoint } = member;
  const all = { namespace, service, cluster, endpoint: EVERY_ENDPOINT };
  return [
    { name: { ...all, cluster: member.continent }, parts: ["city"] },
    { name: { ...all, cluster: member.city }, parts: ["cluster"] },
    { name: { ...all, service: EVERY_SERVICE }, parts: ["service", "endpoint"] },
    { name: all, parts: ["endpoint"] },
    { name: { ...all, service: EVERY_SERVICE, endpoint }, parts: ["service"] },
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
