/** A canary in a backup, and what a restore makes of it. */
import { z } from "zod";
import { idSchema } from "../../base/input/schemas.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { CANARY_STATES, MAX_BARRED, MAX_STEPS, type Run, STOP_CAUSES } from "./records.ts";
import { isSameStep, supersedes } from "./run.ts";

/** The time for the rest of a restore, and for agents to find the new federation. */
const RESTORED_WITHIN_MS: DurationMs = 86_400_000;

const count = z.int().min(0);
const name = z.string().refine((text) => new TextEncoder().encode(text).length <= 128, "is too long");
const counts = z.object({ requests: count, failed: count, slow: count });

export const savedRunSchema: z.ZodType<Run> = z.object({
  namespace: idSchema,
  service: name,
  number: count,
  id: name,
  version: name,
  barred: z.array(name).max(MAX_BARRED),
  steps: z.array(z.number().min(0).max(100)).max(MAX_STEPS),
  everyMs: count,
  minRequests: count,
  slowMs: count.nullable(),
  startedAt: count,
  state: z.enum(CANARY_STATES),
  step: count,
  changedAt: count,
  cause: z.enum(STOP_CAUSES).nullable(),
  result: z.object({ old: counts, new: counts }).nullable(),
  replaced: z.array(name).max(MAX_BARRED),
});

/**
 * Returns `current` itself if it is the later decision. A new federation counts its runs from 1 again, so a lower number
 * alone does not make a run the earlier one.
 */
export function restoredRun(saved: Run, current: Run | undefined, now: Millis): Run {
  const isKnown = current && isSameStep(saved, current) && saved.state === current.state;
  if (current && (isKnown || !supersedes(saved, current) || saved.startedAt < current.startedAt)) return current;
  return saved.state === "promoted" ? { ...saved, changedAt: Math.floor(now), result: null } : saved;
}

/** True while clusters of the replaced version may still return. Only a restored promotion has no result. */
export function awaitsClusters({ result, changedAt }: Run, now: Millis): boolean {
  return result === null && now < changedAt + RESTORED_WITHIN_MS;
}
