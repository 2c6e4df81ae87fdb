/**
 * Adjusts the answers of a hub that is not synced yet. It returns the data that it has, but cannot know that something
 * does not exist. It answers `hub_starting` instead of 404, so that the edge tries another hub.
 */
import { type Reply, refused } from "../../base/problem.ts";
import type { HubId, Millis } from "../../base/types.ts";
import type { Registry } from "../../catalog/registry/index.ts";
import type { Request } from "./requests.ts";

/** Requests about purely local state, for which a 404 is reliable. */
const KNOWN_HERE_ALONE: ReadonlySet<Request["kind"]> = new Set(["test-message-report"]);
/** Requests that read the records of all hubs, so their answers may be incomplete or stale. */
const FROM_ALL_RECORDS: ReadonlySet<Request["kind"]> = new Set([
  "registry-status",
  "cluster-list",
  "cluster-get",
  "service-list",
  "service-get",
  "paths",
  "topology",
  "state-eventual-get",
  "state-eventual-list",
  "state-eventual-export",
  "state-conflicts",
  "audit-list",
  "canary-export",
  "canary-list",
  "group-list",
  "incident-list",
  "incident-get",
  "active-list",
  "sites-list",
  "notifications-list",
  "dns-list",
  "sites-export",
  "service-hosts",
  "sites-versions",
]);

/** Rejects a conditional cluster write, because another hub may own the cluster by now. Returns null to proceed. */
export function refusalWhileStarting(
  self: HubId,
  request: Request,
  registry: Pick<Registry, "isHoldInDoubt">,
  now: Millis,
): Reply | null {
  // As the latest request, the registration would override an undrain that this hub has missed (REG-104).
  if (request.kind === "cluster-register" && registry.isHoldInDoubt(request.cluster.clusterId, now))
    return starting(self, "Nothing was changed.");
  // A plan must know the clusters of all hubs, whose ids it may not take.
  if (request.kind === "sites-plan" || request.kind === "sites-switch") return starting(self, "Nothing was changed.");
  if (request.kind === "active-promote") return starting(self, "Nothing was changed.");
  // Another hub may know a newer canary, which would supersede this change.
  if (request.kind === "canary-start" || request.kind === "canary-clear" || request.kind === "canary-restore")
    return starting(self, "Nothing was changed.");
  const isConditional = "onlyIfSynced" in request && request.onlyIfSynced === true;
  // A request for a health check carries nothing that could be lost.
  return isConditional && request.kind !== "cluster-check" ? starting(self, "Nothing was changed.") : null;
}

/** Marks a successful `reply` as unsynced, and replaces a 404 with 503 `hub_starting`. */
export function asFarAsKnown(self: HubId, { kind }: Pick<Request, "kind">, reply: Reply): Reply {
  if (reply.ok) return FROM_ALL_RECORDS.has(kind) ? { ...reply, synced: false } : reply;
  const { status, detail } = reply.problem;
  return status === 404 && !KNOWN_HERE_ALONE.has(kind) ? starting(self, `So far: ${detail}`) : reply;
}

function starting(self: HubId, detail: string): Reply<never> {
  const cause = `Hub ${self} has just started and is still receiving what the other hubs know. Try again in a moment.`;
  return refused(503, "hub_starting", `${cause} ${detail}`, { hub_id: self, synced: false });
}
