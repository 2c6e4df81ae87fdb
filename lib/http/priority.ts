/** The class of an HTTP request under overload. It follows from the first line, so it is known before any work is done. */
import type { Priority } from "../../hub-core/base/load/priorities.ts";
import { ADDRESSED, isUrgent } from "./urgent-calls.ts";

export interface CallPriority {
  readonly priority: Priority;
  /** The path of an urgent call, which names its cluster, lease or command. Each of them takes its own turns. */
  readonly subject: string;
}

const LISTINGS = new RegExp(
  `^/(?:${[
    "api/(?:clusters|services|state|leases|incidents|sites|topology|paths|simulate|weak-spots|state/conflicts)$",
    "api/(?:consensus/proposals$|topology/|sites/(?:export|versions)|traffic|requests)",
    "admin/",
    "sd/",
    "v1/(?:catalog/(?:nodes|services)|health/state|session/list)",
    "v1/kv/[^?]*\\?(?:.*&)?(?:recurse|keys)",
  ].join("|")})`,
);
/** These only read or forward, whatever their method. */
const LIKE_READS = /^\/(?:proxy\/|dns-query$|api\/(?:catalog\/slice|tickets)$)/;

/** `target` is the path and the query. */
export function priorityOfCall(method: string, target: string): CallPriority {
  const whole = target.startsWith("/hubs/") ? target.replace(ADDRESSED, "") : target;
  const path = whole.includes("?") ? whole.slice(0, whole.indexOf("?")) : whole;
  if (path.startsWith("/peer/")) return { priority: "peer", subject: path };
  const isRead = method === "GET" || method === "HEAD" || method === "OPTIONS";
  if (isUrgent(method, path)) return { priority: "urgent", subject: path };
  const isListing = isRead || path === "/api/simulate" || path.startsWith("/admin/backup");
  if (isListing && LISTINGS.test(path.startsWith("/v1/") ? whole : path)) return { priority: "listing", subject: "" };
  return { priority: isRead || LIKE_READS.test(path) ? "read" : "write", subject: "" };
}

/**
 * A registration and an agent's connection do not name their cluster in the path. A throttle could not tell them apart, so
 * the refusal of one cluster would hold back the signs of life of all others that have the same token (LOAD-7).
 */
export function mayThrottle({ subject }: CallPriority): boolean {
  return subject !== "/api/clusters" && subject !== "/api/agent";
}

export function priorityOfUrl({ method, url }: { readonly method: string; readonly url: string }): CallPriority {
  return priorityOfCall(method, url.slice(url.indexOf("/", "https://".length)));
}
