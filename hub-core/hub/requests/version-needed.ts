import type { ConsensusRequest } from "../../protocols/consensus/index.ts";

/**
 * The requests whose log entries need a protocol version above `OLDEST_VERSION`, with that version. A hub refuses such
 * a request until every member of the group has the version, because one entry that it cannot read would stop a member.
 */
export const LOG_ENTRIES_SINCE: Partial<Record<ConsensusRequest["kind"], number>> = {};
