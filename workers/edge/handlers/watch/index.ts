export { watch, watchRoutes } from "./routes.ts";
export { watchState } from "./watch-state.ts";
