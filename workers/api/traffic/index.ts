export { gatherParts } from "./gather.ts";
export { trafficRoutes } from "./routes.ts";
export { troubledRequestSchema } from "./schemas.ts";
