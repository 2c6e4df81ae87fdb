/**
 * What a hub says that has not caught up since its start. It may answer with what it knows. That something does not exist it cannot
 * say, since the records may still be on their way: it refuses with `hub_starting`, and whoever asked goes to another hub.
 */
import { type Reply, refused } from "../../common/problem.ts";
import type { HubId } from "../../common/types.ts";
import type { Request } from "./requests.ts";

/** Nobody else can know these, so waiting would not help. */
const KNOWN_HERE_ALONE: ReadonlySet<Request["kind"]> = new Set(["test-message-report"]);
/** Read from the records of all hubs: without some of them an answer is short, or out of date. */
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
  "state-conflicts",
  "audit-list",
]);
/** These requests only report the state of a cluster, so any hub may accept them. */
const HARMLESS: ReadonlySet<Request["kind"]> = new Set(["cluster-heartbeat", "cluster-check"]);

/** For a change of a cluster that may belong to another hub by now. Null: go on. */
export function refusalWhileStarting(self: HubId, request: Request): Reply | null {
  const isConditional = "onlyIfSynced" in request && request.onlyIfSynced === true;
  return isConditional && !HARMLESS.has(request.kind) ? starting(self, "Nothing was changed.") : null;
}

/** `reply`: as this hub would give it if it had caught up. */
export function asFarAsKnown(self: HubId, { kind }: Pick<Request, "kind">, reply: Reply): Reply {
  if (reply.ok) return FROM_ALL_RECORDS.has(kind) ? { ...reply, synced: false } : reply;
  const { status, detail } = reply.problem;
  return status === 404 && !KNOWN_HERE_ALONE.has(kind) ? starting(self, `So far: ${detail}`) : reply;
}

function starting(self: HubId, detail: string): Reply<never> {
  const cause = `Hub ${self} has just started and is still receiving what the other hubs know. Try again in a moment.`;
  return refused(503, "hub_starting", `${cause} ${detail}`, { hub_id: self, synced: false });
}
