export { type CatalogObserver, FollowedCatalog } from "./followed-catalog.ts";
export type { Held } from "./held-catalog.ts";
export { isRevocable, type Verdict } from "./held-revocations.ts";
export { type HubClient, HubSync } from "./hub-sync.ts";
export type { SyncFields, SyncPart } from "./reports.ts";
