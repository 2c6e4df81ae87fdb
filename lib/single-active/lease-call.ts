/** The call with which a site Worker, or an edge whose own hubs cannot answer, gets leases from a region's edge. */
import type { DurationMs } from "../../hub-core/base/types.ts";
import type { Leases, ServiceName } from "../../hub-core/services/active/lease.ts";
import { feedToken } from "../http/feed-token.ts";
import type { TextFetch } from "../http/text-fetch.ts";

export const LEASES_PATH = "/peer/sites/leases";
export const LEASE_CALL_MS: DurationMs = 1_500;

export interface Peer {
  readonly peerKeys: readonly string[];
  readonly userAgent: string;
}

export async function fetchLeases(
  edge: string,
  { namespace, service }: ServiceName,
  peer: Peer,
  send: TextFetch = fetch,
): Promise<Leases> {
  const authorization = `Bearer ${await feedToken(peer.peerKeys)}`;
  // `AbortSignal.timeout` would keep the request open until it fires.
  const call = new AbortController();
  const timer = setTimeout(() => call.abort(), LEASE_CALL_MS);
  try {
    const response = await send(`${edge}${LEASES_PATH}`, {
      method: "POST",
      headers: { authorization, "content-type": "application/json", "user-agent": peer.userAgent },
      body: JSON.stringify({ namespace, service }),
      redirect: "manual",
      signal: call.signal,
    });
    const text = await response.text();
    if (response.status !== 200) throw new Error(`the region answered with status ${response.status}`);
    return JSON.parse(text) as Leases;
  } finally {
    clearTimeout(timer);
  }
}
