export { Coordination, type ElectionResult, type Led } from "./coordination.ts";
