/** Public API of incidents. Other modules import only this file. */
export type { IncidentAnswer, IncidentAnswers, IncidentEnd, IncidentRequest } from "./answers.ts";
export type { Counted } from "./error-rates.ts";
export { Incidents, type MachineState } from "./incidents.ts";
