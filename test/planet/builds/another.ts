/** A working build with a different bundle hash. */
export { default, HubObject } from "../../../workers/index.ts";
