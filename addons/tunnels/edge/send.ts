/** The side of site Workers and edges: sends one attempt to a tunnelled cluster, through whichever of its objects works. */
import { tunnelIndex } from "../../../hub-core/base/network/endpoint-address.ts";
import { sentHost } from "../../../hub-core/services/declaration/host-header.ts";
import { peerKeysOf, type SharedEnv } from "../../../lib/env.ts";
import { feedToken } from "../../../lib/http/feed-token.ts";
import type { Target } from "../../../lib/proxy/candidates.ts";
import { endpointOf } from "../../../lib/proxy/endpoint.ts";
import type { RequestedPath } from "../../../lib/proxy/requested-path.ts";
import type { Fence } from "../../../lib/single-active/fence.ts";
import { CALL_HEADER, callText, faultOf, objectName, TLS_HEADER } from "../gateway/calls.ts";
import { throughAnyObject } from "../protocol/attempt.ts";
import type { Fault } from "../protocol/protocol.ts";

export interface Tunnels {
  readonly env: Pick<SharedEnv, "TUNNELS" | "TUNNEL_UPGRADES" | "MPREG_PEER_KEY" | "MPREG_PEER_KEY_PREVIOUS">;
  /** The namespace in which the cluster was found. Its record cannot name the tunnel of another. */
  readonly namespace: string;
  /** Without a site, the application gets the endpoint's own `Host`. */
  readonly site?: { readonly scheme: string; readonly authority: string };
  readonly rules?: { readonly host_header?: string | undefined; readonly ca?: string | undefined };
}

interface Sent extends RequestInit {
  readonly method: string;
  readonly headers: Headers;
  readonly signal: AbortSignal;
}

let key: { readonly of: string; readonly token: string } | null = null;

/** Throws like `fetch`, with a message from which `endingOfError` tells whether the application may have got the request. */
export async function sendThroughTunnel(
  tunnels: Tunnels | null,
  { cluster_id, url: address }: Pick<Target, "cluster_id" | "url">,
  path: Pick<RequestedPath, "rest" | "search">,
  init: Sent,
  needsProof: boolean,
  fence?: Fence,
): Promise<Response> {
  if (!tunnels?.env.TUNNELS) throw new Error("cannot connect through the tunnel: this Worker has no gateway");
  const { env, namespace, site, rules } = tunnels;
  const { method, signal } = init;
  const gateway = (init.headers.has("upgrade") && env.TUNNEL_UPGRADES) || tunnels.env.TUNNELS;
  const { host, servername } = sentHost(rules?.host_header, address, site?.authority ?? null);
  const origin = host ? `${site?.scheme ?? "http"}://${host}` : endpointOf(address).origin;
  const ca = rules?.ca;
  const tls =
    (servername || ca) && String(new URLSearchParams({ ...(servername && { servername }), ...(ca && { ca }) }));
  const url = `${origin}/${path.rest}${path.search}`;
  const of = `${env.MPREG_PEER_KEY} ${env.MPREG_PEER_KEY_PREVIOUS}`;
  if (key?.of !== of) key = { of, token: await feedToken(peerKeysOf(env)) };
  const { token } = key;
  const endpoint = tunnelIndex(address);
  const call = async (index: number, isProbe: boolean): Promise<Response | Fault> => {
    if (!isProbe && fence && !(await fence.mayLeave())) return "refused";
    const object = objectName(namespace, cluster_id, index);
    // The request's own headers may go to another cluster next, which must not get the key.
    const headers = isProbe ? new Headers() : new Headers(init.headers);
    headers.set(CALL_HEADER, callText({ key: token, object, endpoint, isProbe }));
    if (tls) headers.set(TLS_HEADER, tls);
    try {
      const answer = await gateway.fetch(url, isProbe ? { headers, signal } : { ...init, headers });
      return faultOf(answer) ?? answer;
    } catch (error) {
      if (signal.aborted) throw error;
      return "lost";
    }
  };
  return throughAnyObject({ method, isStream: init.body instanceof ReadableStream, needsProof }, call);
}
