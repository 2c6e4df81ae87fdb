export type { AuditFilter } from "../requests/requests.ts";
export { type AuditPage, isActionOf } from "./listing.ts";
export { type AuditPart, entryOf, type Place, pageOf, placeIn, withPart } from "./page.ts";
