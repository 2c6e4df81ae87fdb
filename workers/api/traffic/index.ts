export { delaysAt } from "./cluster-use.ts";
export { gatherParts } from "./gather.ts";
export { trafficRoutes } from "./routes.ts";
export { troubledRequestSchema } from "./schemas.ts";
