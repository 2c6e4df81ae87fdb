export { LinkLoad, measureEvery } from "./link-load.ts";
export type { LinkContext, LinkEvent, LinkId, Opened, PeerProof } from "./link-types.ts";
export { Links } from "./links.ts";
export { Relay, type Relayable } from "./relay.ts";
