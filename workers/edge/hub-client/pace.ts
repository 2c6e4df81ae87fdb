/**
 * Makes requests for large answers wait at the edge, before their timeout starts. If they all waited at the hub, the
 * edge would take it for unreachable and ask the next one as well.
 */
import type { Refusal } from "../../../hub-core/base/problem.ts";
import type { Caller, Request as HubRequest } from "../../../hub-core/hub/index.ts";
import { Turns } from "../../base/turns.ts";
import { LISTINGS } from "./policies.ts";

/** Runs `ask` when the answer to `request` may be built. */
export type Pace = <T>(request: HubRequest, ask: () => Promise<T>) => Promise<T | Refusal>;

const localListings = new Turns(16);
/** These spend most of their time waiting for the group's leader. */
const linearizableListings = new Turns(64);
const reports = new Turns(16);
/** Failover asks several hubs with one request, which needs only one turn. */
const inTurn = new WeakSet<HubRequest>();

/** The pace of HTTP requests. Sessions have their own, which follows the client's acknowledgements. */
export function listingsInTurn<T>(request: HubRequest, ask: () => Promise<T>, caller?: Caller): Promise<T | Refusal> {
  const turns = turnsOf(request);
  if (turns === null || inTurn.has(request)) return ask();
  return turns.run(() => {
    inTurn.add(request);
    return ask().finally(() => inTurn.delete(request));
  }, caller);
}

function turnsOf(request: HubRequest): Turns | null {
  if (request.kind === "state-list" && request.limit === 1) return null;
  if (request.kind === "state-list" && request.consistency === "linearizable") return linearizableListings;
  const queue = LISTINGS[request.kind]?.queue;
  return queue ? { listings: localListings, reports }[queue] : null;
}
