export { FreeSpace } from "./free-space.ts";
export { Store } from "./store.ts";
