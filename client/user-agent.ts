/** The `fetch` of our programs. */
import { proxyFor, viaProxy, withoutNodeTimeouts } from "./forward-proxy.ts";
import { credentialsWanted } from "./proxy-socket.ts";
import { identified } from "./runtime.ts";

export { USER_AGENT } from "./runtime.ts";

/** Like `fetch`, through the forward proxy, and with our `User-Agent` unless the caller has set one. */
export async function fetchAsMpreg(url: string | URL, init: RequestInit = {}): Promise<Response> {
  const proxied = viaProxy(url);
  // A service has its own timeout, and its streams may pause for any time.
  const sending = String(url).includes("/proxy/") ? withoutNodeTimeouts(url) : proxied;
  try {
    return await fetch(url, { ...sending, ...identified(init) });
  } catch (error) {
    // Node turns the status 407 into an error without a reason.
    const { cause } = error as { readonly cause?: Error };
    throw "dispatcher" in proxied && cause?.message === "" ? credentialsWanted(proxyFor(url) as URL) : error;
  }
}
