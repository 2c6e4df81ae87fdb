export { addressOf, askedOf } from "./addressing.ts";
export { Arrivals } from "./arrivals.ts";
export {
  answeredBy,
  ask,
  askAny,
  askHub,
  askNearest,
  HUB_HEADER,
  handOn,
  type Instead,
  reading,
  redirectOf,
  writeOptions,
} from "./ask.ts";
export { askBroadest } from "./ask-broadest.ts";
export { askGroup, writeKey } from "./ask-group.ts";
export { askInTurn, type TurnOptions } from "./ask-in-turn.ts";
export { askFullest, askSynced } from "./ask-synced.ts";
export { Calls } from "./calls.ts";
export type { ApiRequest, ContextWith, HubAccess, HubContext, SessionAccess } from "./context.ts";
export { edgeName, forward, regionUnreachable, replyOf } from "./forward.ts";
export { FROM_CLIENT, type Handover, Handovers } from "./handover.ts";
export { HubLoad } from "./hub-load.ts";
export { namespaceStubs, onBehalfOf, type StubOf } from "./hub-stub.ts";
export { type Asked, Hubs, isIncomplete } from "./hubs.ts";
export { locateHub } from "./locate-hub.ts";
export {
  broadestFirst,
  groupUnknown,
  hostedMembers,
  membersElsewhere,
  membersOf,
  remoteParentHubs,
  unlessRemoved,
} from "./members.ts";
export { nearestFirst, widestFirst } from "./nearest.ts";
export { OtherRegions } from "./other-regions.ts";
export { listingsInTurn, type Pace } from "./pace.ts";
export { agreementWithin, forwardedWithin } from "./patience.ts";
export { SocketPolls } from "./socket-polls.ts";
