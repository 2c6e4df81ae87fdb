/**
 * `fetch` sends the host of its URL. A Worker that needs another `Host` or TLS name uses a relay. Outside Cloudflare, that
 * is a server in its supervisor. For a hub on Cloudflare, it is a script in the site's zone.
 */
import { seal } from "../http/seal.ts";

/** Has a `Destination` as JSON. */
export const DESTINATION_HEADER = "x-mpreg-destination";
/** Names the `CheckFault` of a request that the relay has not sent. */
export const FAULT_HEADER = "x-mpreg-fault";
/** Marks the responses of the script in the zone, because something else may answer under its name. */
export const RELAYED_HEADER = "x-mpreg-relayed";
/** The number of equally long parts in a call to that script. Each has the whole call, encrypted with one peer key. */
export const PARTS_HEADER = "x-mpreg-parts";
export const CALL_PURPOSE = "zone call";

export interface Destination {
  readonly origin: string;
  readonly host: string | null;
  readonly servername: string | null;
  readonly ca?: string | undefined;
  readonly needsHttp2?: boolean;
}

export function relayed(
  relay: Pick<Fetcher, "fetch">,
  url: string | Request,
  to: Destination,
  init: RequestInit,
): Promise<Response> {
  const headers = new Headers(init.headers);
  headers.set(DESTINATION_HEADER, JSON.stringify(to));
  return relay.fetch(url, { ...init, headers });
}

export interface ZoneCall {
  readonly url: string;
  readonly method: string;
  /** With `host`, the URL is an endpoint's, and the request is sent as a visitor's would be. */
  readonly headers: Readonly<Record<string, string>>;
  /** Lets `deploy` try a record that no visitor uses yet. */
  readonly resolveOverride?: string | undefined;
}

/** Hubs know no zone, so the name is below the site's own. */
export function relayHostOf(site: string): string {
  return `mpreg-checks.${site.replace("*.", "")}`;
}

/**
 * Null if the script is not there, or does not handle this host. The call is encrypted, because it has secret headers, and
 * any server can have the name until `deploy` has taken it.
 */
export async function callInZone(
  relayHost: string,
  call: ZoneCall,
  peerKeys: readonly string[],
  signal: AbortSignal,
): Promise<Response | null> {
  const parts = await Promise.all(peerKeys.map((key) => seal(call, CALL_PURPOSE, key)));
  const body = await new Blob(parts).arrayBuffer();
  const headers = {
    "user-agent": call.headers["user-agent"] ?? "mpreg",
    [PARTS_HEADER]: String(parts.length),
  };
  const init = { method: "POST", headers, body, signal, redirect: "manual" } as const;
  const response = await fetch(`https://${relayHost}/`, init).catch(() => signal.throwIfAborted());
  if (response?.headers.has(RELAYED_HEADER)) return response;
  await response?.body?.cancel();
  return null;
}
