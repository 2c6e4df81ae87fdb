export { decisionOf, outsideNamespaces } from "./decision.ts";
export { PlainQueries } from "./plain-queries.ts";
export { plainRoute } from "./plain-route.ts";
export { questionOf, routingRoutes } from "./routes.ts";
export { type Decision, decisionSchema, routeQuerySchema } from "./schemas.ts";
