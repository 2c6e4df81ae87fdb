export { EventualState } from "./eventual/eventual-state.ts";
export * from "./requests.ts";
