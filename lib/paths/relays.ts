/** Recognises the responses that have passed a CDN. */

export interface ResponseHeaders {
  get(name: string): string | null | undefined;
}

/** CloudFront, Azure Front Door, Fastly, Akamai, Fly.io, Vercel and Netlify. */
const OF_CDNS = [
  "x-amz-cf-id",
  "x-azure-ref",
  "x-served-by",
  "x-cache",
  "akamai-grn",
  "fly-request-id",
  "x-vercel-id",
  "x-nf-request-id",
];

/** A Worker gets `cf-ray` with every response. It cannot connect to Cloudflare's addresses anyway. */
export function isRelayed(headers: ResponseHeaders, isOnCloudflare: boolean): boolean {
  if (!isOnCloudflare && headers.get("cf-ray")) return true;
  return OF_CDNS.some((name) => headers.get(name)) || /google|varnish/i.test(headers.get("via") ?? "");
}

/** The time of a cached response does not include the path to the cluster (RFC 9111 §5.1). */
export function isCached(headers: ResponseHeaders): boolean {
  return Boolean(headers.get("age")) || isStored(headers);
}

/** Cloudflare, most other CDNs, nginx and RFC 9211. */
const CACHE_STATES = ["cf-cache-status", "x-cache", "x-cache-status", "cache-status"];

/** A cache has certainly answered. Varnish also sends `Age: 0` with a response that it has only passed on. */
export function isStored(headers: ResponseHeaders): boolean {
  const isHit = (name: string): boolean => /hit|stale|updating/i.test(headers.get(name) ?? "");
  return Number(headers.get("age")) > 0 || CACHE_STATES.some(isHit);
}
