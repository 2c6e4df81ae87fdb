export { carry, PROXY_PATH, proxyRoutes } from "./routes.ts";
