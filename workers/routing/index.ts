export { decisionOf, outsideNamespaces } from "./decision.ts";
export { questionOf, routeFor, routingRoutes } from "./routes.ts";
export { type Decision, decisionSchema, routeQuerySchema } from "./schemas.ts";
