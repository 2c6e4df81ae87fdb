/** Public API of decision replay. Other modules import only this file. */
export { type DecisionAnswer, DecisionLog, type MadeDecision } from "./decision-log.ts";
export { describeKept, keepDecisions, replayKept } from "./kept-decisions.ts";
