/** Public API of incidents. Other modules import only this file. */
export type { IncidentAnswer } from "./answers.ts";
