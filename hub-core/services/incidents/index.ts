/** Public API of incidents. Other modules import only this file. */
export type { IncidentAnswer } from "./answers.ts";
export { ADDRESS_BYTES, type OutsideAddress, type OutsideView } from "./outside-views.ts";
export type { Fault } from "./records.ts";
export { type Found, NOWHERE, type Outcome, type Scene, type SiteFindings, seenBy } from "./scene.ts";
export type { SiteListener } from "./site-listener.ts";
