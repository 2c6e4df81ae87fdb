export { activeRoutes } from "./active.ts";
export { applyHere } from "./apply.ts";
export { dnsRecordRoutes } from "./dns-records.ts";
export { siteRoutes } from "./routes.ts";
export { sitesQuerySchema } from "./schemas.ts";
export { unconfirmed } from "./take-over.ts";
