/** Entry of the code that runs inside workerd, around an unchanged bundle of the Worker. */
import { limitGlobals } from "./outgoing.ts";

export { limitEdge, limitEntrypoint } from "./edge.ts";
export { limitObject } from "./object.ts";

limitGlobals();
