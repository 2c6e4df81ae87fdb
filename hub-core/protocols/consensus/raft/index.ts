export { hasQuorum, isVoter, type QuorumView, replicasOf } from "./configuration.ts";
export { type Leadership, transferMsOf } from "./leadership.ts";
export { type ConsensusMessage, Raft, type RaftMessage } from "./raft.ts";
export type { EncodedSnapshot, RaftOptions, RaftTiming } from "./raft-state.ts";
