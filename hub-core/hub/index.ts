export type { Caller } from "../base/caller.ts";
export type { MetricsSnapshot } from "../base/telemetry/metrics.ts";
export {
  CONFIG_KEY,
  RESERVED,
  REVOKED,
  REVOKED_SUBJECTS,
  REVOKED_TOKENS,
  type Revocation,
} from "../protocols/reserved-keys/keys.ts";
export { isRevocation } from "../protocols/reserved-keys/revocations.ts";
export type { Plan, PlanRequest, SavedDeclaration } from "../sites/apply/plan.ts";
export type { Risk } from "../sites/apply/risks.ts";
export type { AllRules } from "../sites/store/declarations.ts";
export { MAX_DECLARATION_BYTES } from "../sites/store/stored-form.ts";
export { Hub } from "./hub.ts";
export { answerBytes, SMALL_ANSWER_BYTES } from "./requests/answer-bytes.ts";
export type { AnswerTo, NotedAction, Question, ReplyTo, Request, RequestKind, RequestOf } from "./requests/requests.ts";
export { needsRoom } from "./storage-status.ts";
