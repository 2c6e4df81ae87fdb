export { Canaries } from "./canaries.ts";
export type { CanaryAnswers, CanaryRequest } from "./requests.ts";
