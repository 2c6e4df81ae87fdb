/** Where a check goes if a cluster has several endpoints, and which of them get clients. */
import { cutToBytes } from "../input/cut-to-bytes.ts";
import { isHttp, isTunnel } from "../network/endpoint-address.ts";
import type { ClusterRecord, OfferedService } from "../wire/catalog.ts";
import { BY_POSITION, namesAt, positionsOf, REASONS } from "../wire/causes.ts";

type Checked = Pick<ClusterRecord, "endpoints" | "failingEndpoints" | "services">;

export interface FailingEndpoint {
  readonly url: string;
  readonly reason: string;
  /** Present for an ejection, which concerns only these services. */
  readonly services?: readonly string[] | undefined;
}

export type EndpointFault = Omit<ClusterRecord["failingEndpoints"][number], "index">;

/**
 * The URLs to request for a check, each with the endpoints that it decides about. A check at one endpoint is repeated
 * at all that have its protocol. A check elsewhere decides only about the whole cluster.
 */
export function checkedUrls(url: string, endpoints: readonly string[]): Map<string, string[]> {
  const check = endpoints.length > 1 ? URL.parse(url) : null;
  const alike = endpoints.filter((each) => check && (isHttp(url) ? isHttp(each) : each.startsWith(check.protocol)));
  if (!check || !alike.some((each) => serverOf(each) === serverOf(url))) return new Map([[url, []]]);
  const urls = new Map<string, string[]>();
  for (const each of alike) {
    const at = `${serverOf(each)}${check.pathname}${check.search}`;
    urls.set(at, [...(urls.get(at) ?? []), each]);
  }
  return urls;
}

/** `URL.origin` is "null" for other protocols than HTTP. */
function serverOf(url: string): string {
  const parsed = URL.parse(url);
  return parsed ? `${parsed.protocol}//${parsed.host}` : url;
}

export interface Ejection {
  readonly clusterId: string;
  readonly service: string;
  readonly url: string;
}

export function ejectionOf({ services }: Checked, names: readonly string[], maxBytes: number): EndpointFault | null {
  if (names.length === 0) return null;
  const reason = REASONS.ejection + names.join(", ");
  const ejected = positionsOf(services, names);
  const fits = cutToBytes(reason, maxBytes) === reason;
  return { reason: fits ? reason : BY_POSITION + ejected, cause: "ejection", ejected };
}

/** The failures without the ejections. */
export function checkFaults({ failingEndpoints }: Checked): Checked["failingEndpoints"] {
  return failingEndpoints.filter(({ cause }) => cause !== "ejection");
}

/** Why the endpoint gets no clients, or null. An ejection counts only for a `service` that it names. */
export function endpointFault(record: Checked, url: string, service?: string): EndpointFault | null {
  for (const fault of record.failingEndpoints) {
    if (record.endpoints[fault.index]?.url !== url) continue;
    if (fault.cause !== "ejection") return fault;
    if (service !== undefined && namesAt(record.services, fault.ejected).includes(service)) return fault;
  }
  return null;
}

/**
 * Says whether a cluster gets the requests for a service. Every way of routing asks here, and `usableEndpoints` then says
 * which endpoints get them. A drain does not concern a client that `hasSession`.
 */
export function standingOf(
  record: ClusterRecord,
  { name, healthy }: OfferedService,
  hasSession = false,
): "usable" | "failing" | "ejected" | "draining" | "maintenance" {
  const { state, failingEndpoints } = record;
  if (state === "critical" || !healthy) return "failing";
  if (state === "maintenance" || (state === "draining" && !hasSession)) return state;
  if (failingEndpoints.length === 0) return "usable";
  // Reading the endpoints decodes them.
  const { endpoints } = record;
  if (state === "draining" && checkFaults(record).length === endpoints.length) return "failing";
  const passing = endpoints.filter(({ url }) => (isHttp(url) || isTunnel(url)) && endpointFault(record, url) === null);
  return passing.length > 0 && passing.every(({ url }) => endpointFault(record, url, name)) ? "ejected" : "usable";
}

/** Leaves out failing endpoints and those that `service` has ejected, unless none of their kind would remain. */
export function usableEndpoints(record: Checked, service?: string): Checked["endpoints"] {
  const { endpoints, failingEndpoints } = record;
  if (failingEndpoints.length === 0) return endpoints;
  const working = endpoints.filter(({ url }) => endpointFault(record, url, service) === null);
  return endpoints.filter(
    (one) => working.includes(one) || !working.some(({ url }) => isHttp(url) === isHttp(one.url)),
  );
}

/**
 * Returns the fraction of its capacity that a cluster has with its usable endpoints. Endpoints count by weight, or
 * equally if only those of weight 0 remain. Other endpoints than HTTP count only in a cluster that has no HTTP.
 */
export function healthyPart(record: Checked, service: string): number {
  if (record.failingEndpoints.length === 0) return 1;
  const hasHttp = record.endpoints.some(({ url }) => isHttp(url));
  const counted = ({ url }: { readonly url: string }): boolean => isHttp(url) === hasHttp;
  const usable = usableEndpoints(record, service).filter(counted);
  const all = record.endpoints.filter(counted);
  const weightOf = (endpoints: typeof all): number => endpoints.reduce((sum, { weight }) => sum + weight, 0);
  return weightOf(usable) > 0 ? weightOf(usable) / weightOf(all) : usable.length / Math.max(1, all.length);
}

/** The field of the API, which is absent while no endpoint fails. */
export function shownFaults(record: Checked): {
  readonly failing_endpoints?: readonly FailingEndpoint[];
} {
  const { failingEndpoints } = record;
  if (failingEndpoints.length === 0) return {};
  return {
    failing_endpoints: failingEndpoints.map(({ index, reason, cause, ejected }) => {
      const url = record.endpoints[index]?.url ?? "";
      if (cause !== "ejection") return { url, reason };
      const services = namesAt(record.services, ejected);
      return { url, reason: REASONS.ejection + services.join(", "), services };
    }),
  };
}
