export { EventualState } from "./eventual/eventual-state.ts";
export { MAX_PAGE_BYTES as MAX_EVENTUAL_PAGE_BYTES, MAX_READ_BYTES } from "./eventual/limits.ts";
export * from "./requests.ts";
