export { CallBudget, DEPTH_HEADER, MAX_CALL_DEPTH } from "./call-budget.ts";
export { dial } from "./dial.ts";
export { FederationKeys } from "./federation-keys.ts";
export { edgeUrl, peerUrl } from "./peer-address.ts";
export { PeerLinks, type PeerRoute } from "./peer-links.ts";
export { bearerToken, PEER_TOKEN_HEADER, PeerTokens } from "./peer-token.ts";
export { MAX_POST_BYTES } from "./posted-link.ts";
export { ReplayGuard } from "./replay-guard.ts";
export { closeQuietly } from "./socket-table.ts";
