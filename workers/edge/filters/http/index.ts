export { coordinatesSchema, httpUrlSchema, idSchema, tagSchema } from "../../../../hub-core/base/input/schemas.ts";
export { anyJson, boundedJson, jsonBytes, jsonFault } from "../../../../hub-core/base/json/json-value.ts";
export { bodyTooLarge, invalid, PROBLEM_TYPE, type ProblemBody, problemBody } from "../../../../lib/http/problem.ts";
export { HeaderCopy, type HeaderReader, hasBody, headOf, type RequestHead } from "../../../../lib/http/request-head.ts";
export { REQUEST_ID_HEADER, requestIdOf } from "../../../../lib/http/request-id.ts";
export {
  bodyLimit,
  bodyLimitOf,
  MAX_BACKUP_BYTES,
  MAX_BODY_BYTES,
  MAX_KEYS_BODY_BYTES,
  takesKeys,
  withinLimit,
} from "./body-limit.ts";
export { type Check, checkOf } from "./check.ts";
export { choice } from "./choice.ts";
export { clientAddressOf, isTrustedProxy } from "./client-address.ts";
export { clientOf, clientRefusal } from "./client-rate.ts";
export { crossOrigin, proxyPreflight } from "./cross-origin.ts";
export { failed, unknownRoute } from "./errors.ts";
export { invalidInput, refuseInvalid } from "./invalid-input.ts";
export { type BodyVariables, exactBody, jsonBody, jsonOfRequest } from "./json-body.ts";
export { mayBeEmpty, mustNotBeEmpty } from "./no-body.ts";
export {
  body,
  idempotencyHeader,
  json,
  problemSchema,
  problems,
  registerSecurity,
} from "./openapi.ts";
export { cursorSchema, limitSchema, syncedSchema } from "./paging.ts";
export { pastTimeSchema } from "./past-time.ts";
export { defect, type HttpProblem, problemHeaders, refusal, sendProblem } from "./problem.ts";
export { exceededLimit, fitsUtf8, requestLimits } from "./request-limits.ts";
export { secure, securityHeaders, usualHeaders } from "./security-headers.ts";
export { type ForClients, jsonOf } from "./typed-answer.ts";
export { unknownParameter } from "./unknown-parameter.ts";
