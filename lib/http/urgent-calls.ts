/** The calls that keep a cluster or a lease alive, and an operator's commands. Overload holds them back last. */

export const ADDRESSED = /^\/hubs\/[^/]+/;

const URGENT_READS = /^\/(?:health$|metrics$|api\/(?:status|agent|active)$|admin\/(?:config|revocations|logs)$)/;
const URGENT_WRITES = new RegExp(
  `^/(?:${[
    "api/clusters(?:/|$)",
    "admin/(?!backup|restore)",
    "api/(?:canaries|services|incidents|dns-records|sites)/",
    "v1/(?:session/renew|agent|mpreg)/",
  ].join("|")})`,
);

/** `path` has neither a query nor the prefix `ADDRESSED`. */
export function isUrgent(method: string, path: string): boolean {
  if (method === "GET" || method === "HEAD" || method === "OPTIONS") return URGENT_READS.test(path);
  return URGENT_WRITES.test(path) || (method === "PUT" && path.startsWith("/api/leases/"));
}
