/**
 * The `cf` of a Worker's request that must not use Cloudflare's cache. The cache would share a response whose path looks
 * like a static file. It would also turn `HEAD` into `GET`, and may fetch more than a `Range` asks for. A TTL by status
 * only keeps the response from being stored.
 *
 * The runtime turns `cache: "no-store"` into these fields, which a test verifies. That option also adds `Pragma` and
 * `Cache-Control` to the visitor's headers, and throws in a Worker with a compatibility date before 2024-11-11.
 */
export const UNCACHED = { cacheLevel: "bypass", cacheTtl: -1 };
