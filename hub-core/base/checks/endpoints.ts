/** Where a check goes if a cluster has several endpoints, and which of them get clients. */
import { isHttp } from "../network/endpoint-address.ts";
import type { ClusterRecord } from "../wire/catalog.ts";

type Checked = Pick<ClusterRecord, "endpoints" | "failingEndpoints">;

export interface FailingEndpoint {
  readonly url: string;
  readonly reason: string;
}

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

/** Why the endpoint gets no clients, or null. */
export function endpointFault({ endpoints, failingEndpoints }: Checked, url: string): string | null {
  return failingEndpoints.find(({ index }) => endpoints[index]?.url === url)?.reason ?? null;
}

/** Leaves out failing endpoints, unless none of their kind would remain. */
export function usableEndpoints(record: Checked): Checked["endpoints"] {
  const { endpoints, failingEndpoints } = record;
  if (failingEndpoints.length === 0) return endpoints;
  const working = endpoints.filter(({ url }) => endpointFault(record, url) === null);
  return endpoints.filter(
    (one) => working.includes(one) || !working.some(({ url }) => isHttp(url) === isHttp(one.url)),
  );
}

/** The field of the API, which is absent while no endpoint fails. */
export function shownFaults({ endpoints, failingEndpoints }: Checked): {
  readonly failing_endpoints?: readonly FailingEndpoint[];
} {
  if (failingEndpoints.length === 0) return {};
  return {
    failing_endpoints: failingEndpoints.map(({ index, reason }) => ({ url: endpoints[index]?.url ?? "", reason })),
  };
}
