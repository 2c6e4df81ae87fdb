/** Tells the runtimes apart. A Worker may have Node's globals too. */

/** Also true in a Durable Object. */
export const IS_WORKER = "WebSocketPair" in globalThis;
export const IS_BROWSER = typeof navigator !== "undefined" && /^Mozilla\//.test(navigator.userAgent);

/** The version must match package.json, which a test verifies. */
export const USER_AGENT = "mpreg/0.7.0";

/**
 * Adds our `User-Agent` unless there is one, because Cloudflare may challenge requests with a missing or generic one.
 * Browsers keep their own, because a custom one would have to be allowed in a CORS preflight.
 */
export function identified(init: RequestInit): RequestInit {
  const headers = new Headers(init.headers);
  if (!IS_BROWSER && !headers.has("user-agent")) headers.set("user-agent", USER_AGENT);
  return { ...init, headers };
}
