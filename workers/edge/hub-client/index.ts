export { addressOf, askedOf } from "./addressing.ts";
export { Arrivals } from "./arrivals.ts";
export { ask } from "./ask.ts";
export { Calls } from "./calls.ts";
export { forRoute, NEAREST } from "./catalog-plans.ts";
export type { ApiRequest, ContextWith, HubAccess, HubContext, SessionAccess } from "./context.ts";
export { delegate } from "./delegate.ts";
export { forward, handOn, type Instead, reading, regionUnreachable, relay } from "./forward.ts";
export { among, GLOBAL_HERE, GROUP, inGroup, membersHere } from "./group-plans.ts";
export { FROM_CLIENT, type Handover, Handovers, isForwarded } from "./handover.ts";
export { HubLoad } from "./hub-load.ts";
export { namespaceStubs, onBehalfOf, type StubOf } from "./hub-stub.ts";
export { Hubs, type ReplyFromHub } from "./hubs.ts";
export { locateHub } from "./locate-hub.ts";
export {
  broadestFirst,
  groupUnknown,
  hostedMembers,
  membersOf,
  remoteParentHubs,
} from "./members.ts";
export { nearestFirst, widestFirst } from "./nearest.ts";
export { OtherRegions } from "./other-regions.ts";
export { isIncomplete, refusePartial } from "./outcome.ts";
export { listingsInTurn, type Pace } from "./pace.ts";
export { agreementWithin, forwardedWithin } from "./patience.ts";
export type { AskedKind } from "./policies.ts";
export type { Plan } from "./round.ts";
export { answeredBy, HUB_HEADER, redirectOf, sendHere, sendTo, writeKey, writeOptions } from "./send.ts";
export { SocketPolls } from "./socket-polls.ts";
