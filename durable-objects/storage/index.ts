export { FreeSpace } from "./free-space.ts";
export { type AddedTables, type OpenTables, Store } from "./store.ts";
