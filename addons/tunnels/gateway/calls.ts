/** The HTTP calls with which site Workers and edges send requests to a gateway. */
import type { Answer } from "../../../lib/proxy/transport.ts";
import type { Fault } from "../protocol/protocol.ts";

/**
 * Has a `GatewayCall`, because one header costs less CPU time than four. The application sees no header that begins
 * with this name, and cannot set one.
 */
export const CALL_HEADER = "x-mpreg-tunnel";
/** Has the `servername` and the `ca` of a `RequestHead`, as a query. */
export const TLS_HEADER = `${CALL_HEADER}-tls`;
/** The endpoint of the call that opens a site link, whose requests name their own. */
export const ANY_ENDPOINT = -1;
/** Marks a response as the tunnel's own. */
const FAULT_HEADER = `${CALL_HEADER}-fault`;
const FAULT_STATUS = 502;

export interface GatewayCall {
  /** The token of the site feed, which only holders of the peer key can make. */
  readonly key: string;
  readonly object: string;
  /** The position of the endpoint in the agent's list. */
  readonly endpoint: number;
  /** Asks only whether a request would reach the endpoint. */
  readonly isProbe: boolean;
}

export function callText({ key, object, endpoint, isProbe }: GatewayCall): string {
  return `${key} ${object} ${endpoint}${isProbe ? " probe" : ""}`;
}

export function callOf(text: string): GatewayCall {
  const [key = "", object = "", endpoint, probe] = text.split(" ");
  return { key, object, endpoint: Number(endpoint), isProbe: probe !== undefined };
}

/** Ids contain no slash, so a name belongs to one namespace. */
export function objectName(namespace: string, clusterId: string, index: number): string {
  return `${namespace}/${clusterId}/${index}`;
}

export function faultResponse(fault: Fault): Response {
  return new Response(null, { status: FAULT_STATUS, headers: { [FAULT_HEADER]: fault } });
}

export function faultOf(answer: Answer): Fault | null {
  return answer.status === FAULT_STATUS ? (answer.headers.get(FAULT_HEADER) as Fault | null) : null;
}
