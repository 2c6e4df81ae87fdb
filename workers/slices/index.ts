export { sliceRoutes } from "./routes.ts";
export type { Slice, SliceRequest } from "./schemas.ts";
