export type { AuditFilter, AuditPage, AuditPart } from "../requests/audit-query.ts";
export { isActionOf } from "./listing.ts";
export { entryOf, type Place, pageOf, placeIn, withPart } from "./page.ts";
