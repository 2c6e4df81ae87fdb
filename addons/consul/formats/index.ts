export * from "./clusters.ts";
export * from "./filter.ts";
export * from "./http.ts";
export * from "./input.ts";
export * from "./node-endpoints.ts";
export * from "./service.ts";
export * from "./views.ts";
