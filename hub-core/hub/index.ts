export type { Caller } from "../common/caller.ts";
export type { MetricsSnapshot } from "../common/metrics.ts";
export {
  CONFIG_KEY,
  REGIONS,
  RESERVED,
  REVOKED,
  REVOKED_SUBJECTS,
  REVOKED_TOKENS,
  type Revocation,
} from "./decisions/keys.ts";
export { isRevocation } from "./decisions/revocations.ts";
export { Hub } from "./hub.ts";
export { answerBytes, SMALL_ANSWER_BYTES } from "./requests/answer-bytes.ts";
export type { AnswerTo, NotedAction, Question, ReplyTo, Request, RequestKind, RequestOf } from "./requests/requests.ts";
export type { AllRules } from "./sites/declarations.ts";
export type { Plan, PlanRequest, SavedDeclaration } from "./sites/plan.ts";
export type { Risk } from "./sites/risks.ts";
export { MAX_DECLARATION_BYTES } from "./sites/stored-form.ts";
export { needsRoom } from "./storage-status.ts";
