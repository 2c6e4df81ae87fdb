/** Public API of the registry. */

export { decisionsOf } from "./conversion/records.ts";
export { CATALOG_BYTES } from "./limits.ts";
export { windowsOf } from "./model/windows.ts";
export type { DeclaredSet } from "./owned/declared-clusters.ts";
export { definedInExtension, definitionOf } from "./owned/definition.ts";
export { footprintOf } from "./owned/footprint.ts";
export type { Filtered } from "./owned/maintenance-safety.ts";
export type { Readiness } from "./owned/owned-cluster.ts";
export { type ClusterRegistration, recordOf } from "./owned/registration.ts";
export { type LastRun, readLastRun, storeLastRun } from "./records/last-run.ts";
export { sharedCluster } from "./records/shared-rumors.ts";
export { isOwnLogKey, readStored } from "./records/stored-records.ts";
export { Registry } from "./registry.ts";
export { type AgentAct, type AgentId, type AgentSession, AgentSessions } from "./requests/agent-sessions.ts";
export { clusterAnswer, type RegistryAnswers } from "./requests/answers.ts";
export type { LogEnds } from "./requests/completeness.ts";
export { hasLostTo, idTaken } from "./requests/identity.ts";
export {
  afterShortForms,
  heartbeatSchema,
  registrationOf,
  registrationSchema,
  reportOf,
  WRITTEN_FIELDS,
  writtenRegistrationSchema,
} from "./requests/registration-schemas.ts";
export type { RegistryRequest } from "./requests/registry-requests.ts";
