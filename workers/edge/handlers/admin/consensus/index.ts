export { CONSENSUS_OPERATIONS, consensusRoutes, getConsensusStatus } from "./operations.ts";
export { voteSchema } from "./schemas.ts";
