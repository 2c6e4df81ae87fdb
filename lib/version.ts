/** Must match package.json, which a test verifies. */
export const SOFTWARE_VERSION = "0.7.0";

/** Cloudflare may challenge a request without a `User-Agent`, and the runtime's `fetch` adds none. */
export const USER_AGENT = `mpreg/${SOFTWARE_VERSION}`;
