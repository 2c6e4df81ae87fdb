export { isActionOf } from "./listing.ts";
export { entryOf, type Place, pageOf, placeIn, withPart } from "./page.ts";
export type { AuditFilter, AuditPage, AuditPart } from "./query.ts";
export { namesNoTarget } from "./ring.ts";
