export { routeQuerySchema } from "../../../../../lib/http/route-query.ts";
export { decisionOf, outsideNamespaces } from "./decision.ts";
export { getRoute, questionOf, routingRoutes } from "./routes.ts";
export { type Decision, decisionSchema } from "./schemas.ts";
