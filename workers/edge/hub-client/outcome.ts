import type { ErrorCode } from "../../../hub-core/base/error-codes.ts";
import { isShed } from "../../../hub-core/base/load/priorities.ts";
import { recordsMissing } from "../../../hub-core/base/missing-records.ts";
import { type Listing, type Refusal, type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { HubId } from "../../../hub-core/base/types.ts";

/** The class of a reply, which decides whether the edge may ask another hub. */
export type Outcome =
  /** A result, or a refusal that concerns the request and not the hub. */
  | "answer"
  /** Nothing was applied, because the hub is starting, has left, was removed or was not reached. */
  | "absent"
  /** Nothing was applied, because the hub has no quorum. */
  | "no-quorum"
  /** Nothing was applied, because the hub has too much to do. */
  | "busy"
  /** The request may have been applied, and another hub may know the result. */
  | "silent"
  /** The request may have been applied. The hub has waited for the result as long as any other would. */
  | "undecided";

export function outcomeOf(reply: Reply): Outcome {
  if (reply.ok) return "answer";
  const { code, extra } = reply.problem;
  switch (code) {
    case "hub_left":
    case "hub_starting":
    case "hub_unknown":
    case "owner_unsettled":
    case "region_removed":
      return "absent";
    // A hub that has just started may lack links to a group that does have a quorum.
    case "no_quorum":
      return isIncomplete(reply) ? "absent" : "no-quorum";
    case "region_unreachable":
      return extra?.reached === false ? "absent" : "silent";
    case "hub_unreachable":
      return "silent";
    case "outcome_unknown":
      return extra?.catching_up === true ? "silent" : "undecided";
    default:
      return isShed(reply) || code === "rate_limited" ? "busy" : "answer";
  }
}

/** Whether the error leaves open if the request has been applied. */
export function mayBeApplied(reply: Reply): boolean {
  return ["silent", "undecided"].includes(outcomeOf(reply));
}

/** Whether the reply comes from a hub that is still starting. Waiting does not help once it names `missing_hubs`. */
export function isIncomplete(reply: Reply): boolean {
  const mark = (reply.ok ? reply.value : reply.problem.extra) as Listing | null | undefined;
  return (reply.ok && reply.synced === false) || (mark?.synced === false && !mark.missing_hubs);
}

/** For formats that cannot mark a listing as partial. Their readers keep their last list after an error. */
export function refusePartial(missing: readonly HubId[] = []): Refusal {
  return missing.length > 0 ? recordsMissing(missing) : PARTIAL;
}

const PARTIAL: Refusal = refused(
  503,
  "hub_starting",
  "The hubs have just started and may not know all clusters yet. Retry in a moment.",
  { synced: false },
);

export function hasCode(reply: Reply, code: ErrorCode | undefined): boolean {
  return !reply.ok && reply.problem.code === code;
}
