/** Public API of what-if simulation. Other modules import only this file. */
export { type WeakSpots, weakSpots } from "./losses.ts";
export { type Active, policyOf } from "./policy.ts";
export type { Supposition } from "./supposed.ts";
export { streamsOf } from "./traffic.ts";
export type { HubUsage } from "./usage.ts";
export { currentWindow, visitorsOf } from "./visitors.ts";
export { WARNING_CODES } from "./warnings.ts";
export { LossWatch } from "./watch.ts";
export { type Consequences, type Present, type Scope, whatIf } from "./what-if.ts";
