/** Identifies our requests, because Cloudflare may challenge those with a missing or generic `User-Agent`. */

/** The version must match package.json, which a test verifies. */
export const USER_AGENT = "mpreg/0.1.0";

/** Browsers keep their own `User-Agent`, because a custom one would have to be allowed in a CORS preflight. */
const IS_BROWSER = typeof navigator !== "undefined" && /^Mozilla\//.test(navigator.userAgent);

/** Like `fetch`, with our `User-Agent` unless the caller has set one. */
export function fetchAsMpreg(url: string | URL, init: RequestInit = {}): Promise<Response> {
  const headers = new Headers(init.headers);
  if (!IS_BROWSER && !headers.has("user-agent")) headers.set("user-agent", USER_AGENT);
  return fetch(url, { ...init, headers });
}
