export { decide, decisionsRoutes } from "./routes.ts";
