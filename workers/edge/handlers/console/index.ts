export { consoleInstead, staticRoutes } from "./routes.ts";
