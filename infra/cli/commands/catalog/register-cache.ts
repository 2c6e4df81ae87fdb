/** Looks for a cache in front of a new cluster. A Worker cannot bypass that of another zone, or of another CDN. */
import { fetchAsMpreg } from "../../../../client/user-agent.ts";
import { checkedUrls } from "../../../../hub-core/base/checks/endpoints.ts";
import { isHttp } from "../../../../hub-core/base/network/endpoint-address.ts";
import { isExampleHost } from "../../../../hub-core/base/network/public-host.ts";
import type { DurationMs } from "../../../../hub-core/base/types.ts";
import { isStored } from "../../../../lib/paths/relays.ts";
import { endpointOf } from "../../../../lib/proxy/endpoint.ts";
import { upstreamUrl } from "../../../../lib/proxy/upstream-request.ts";
import type { Registration } from "./register-guard.ts";

/** By default, a zone caches only paths that look like static files. It also keeps their 404. */
const FILE = { rest: "mpreg-probe.pdf", search: "" };
const WITHIN_MS: DurationMs = 2_000;

/** Returns at most one warning. An address that this machine cannot reach is left to the hub's check. */
export async function cacheWarning({
  cluster_id: id,
  endpoints,
  health_check: check,
}: Registration): Promise<string[]> {
  const urls = endpoints.map(({ url }) => url).filter(isHttp);
  const isRead = /^(GET|HEAD)$/.test(check?.method ?? "GET");
  const pages = check && isRead ? [...checkedUrls(check.url, urls).keys()] : urls;
  const asked = [...urls.map((url) => upstreamUrl(url, FILE)), ...pages].filter(mayHaveCache);
  const cached = await Promise.all(asked.map(isAnsweredByCache));
  const url = asked[cached.indexOf(true)];
  if (url === undefined) return [];
  return [
    `warning: a cache has answered ${url.split("?")[0]}, so one visitor of ${id} may get another's response
  MPREG cannot bypass that cache. On Cloudflare, give ${new URL(url).hostname} a cache rule with "Bypass cache", or make its record "DNS only". If you want the cache, send Cache-Control: private with personal responses`,
  ];
}

/** A CDN needs a public host name. A private name or address may also mean another server on this machine's network. */
function mayHaveCache(url: string): boolean {
  if (!isHttp(url)) return false;
  const { host, isPublic, isBare, isLoopback, isAtNode } = endpointOf(url);
  const isReal = host.includes(".") && !host.endsWith(".test") && !isExampleHost(host);
  return isLoopback || (isPublic && isReal && !isBare && !isAtNode);
}

/** The first request fills the cache. */
async function isAnsweredByCache(url: string): Promise<boolean> {
  const init = { redirect: "manual", signal: AbortSignal.timeout(WITHIN_MS) } as const;
  const ask = async (): Promise<boolean> => {
    const { headers, body } = await fetchAsMpreg(url, init);
    await body?.cancel();
    return isStored(headers);
  };
  return ask()
    .then((isCached) => isCached || ask())
    .catch(() => false);
}
