export { BUSY_TURNS } from "./clock.ts";
export {
  CALLEE,
  CALLER,
  type ChainResult,
  type ChainStep,
  diagnosticRequest,
  diagnosticTokens,
  isDiagnostic,
  SCRATCH_OBJECTS,
} from "./contract.ts";
export { dataCentreOf } from "./data-centre.ts";
export { tryNetwork } from "./private-network.ts";
export { IDLE_MS, ScratchObject } from "./scratch-object.ts";
