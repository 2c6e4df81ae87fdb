export { Canaries } from "./canaries.ts";
export type { CanaryAnswers } from "./requests.ts";
