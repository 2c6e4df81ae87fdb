/** How long hubs keep the figures of each step. */
import type { DurationMs } from "../../base/types.ts";
import { STEP_MS, type Step } from "./figures.ts";

export const KEPT_MS: Readonly<Record<Step, DurationMs>> = {
  minute: 2 * STEP_MS.day,
  hour: 90 * STEP_MS.day,
  day: 90 * STEP_MS.day,
};
