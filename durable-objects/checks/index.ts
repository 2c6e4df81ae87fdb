export { CheckQueue } from "./check-queue.ts";
export { type CheckEnv, httpCheck } from "./http-check.ts";
