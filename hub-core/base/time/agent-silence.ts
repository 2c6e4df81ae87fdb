/** The assumptions that hubs and agents share about a silent agent. */
import type { DurationMs } from "../types.ts";

/** The reason of a cluster that its own agent has drained. Unlike an operator's drain, that is no decision. */
export const AGENT_LEAVES = "drained by its agent";
/** After an outage of the hubs, an agent of any release needs at most a failed attempt of 10 s and a pause of 30 s. */
export const RECONNECTED_WITHIN_MS: DurationMs = 45_000;
