export { type CatalogObserver, FollowedCatalog } from "./followed-catalog.ts";
export type { Held } from "./held-catalog.ts";
export { isRevocable, type RevocationVerdict } from "./held-revocations.ts";
export { type CheckedMirror, HubSync, type MirrorDecision } from "./hub-sync.ts";
export type { SyncFields, SyncPart } from "./reports.ts";
export type { HubClient } from "./sources.ts";
