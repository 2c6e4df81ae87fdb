/** Identifies our requests, because Cloudflare may challenge those with a missing or generic `User-Agent`. */
import { proxyFor, viaProxy } from "./forward-proxy.ts";
import { credentialsWanted } from "./proxy-socket.ts";

/** The version must match package.json, which a test verifies. */
export const USER_AGENT = "mpreg/0.4.0";

/** Browsers keep their own `User-Agent`, because a custom one would have to be allowed in a CORS preflight. */
const IS_BROWSER = typeof navigator !== "undefined" && /^Mozilla\//.test(navigator.userAgent);

/** Like `fetch`, through the forward proxy, and with our `User-Agent` unless the caller has set one. */
export async function fetchAsMpreg(url: string | URL, init: RequestInit = {}): Promise<Response> {
  const headers = new Headers(init.headers);
  if (!IS_BROWSER && !headers.has("user-agent")) headers.set("user-agent", USER_AGENT);
  const proxied = viaProxy(url);
  try {
    return await fetch(url, { ...proxied, ...init, headers });
  } catch (error) {
    // Node turns the status 407 into an error without a reason.
    const { cause } = error as { readonly cause?: Error };
    throw "dispatcher" in proxied && cause?.message === "" ? credentialsWanted(proxyFor(url) as URL) : error;
  }
}
