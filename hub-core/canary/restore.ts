/** A canary in a backup, and what a restore makes of it. */
import { z } from "zod";
import { idSchema } from "../common/input-schemas.ts";
import { CANARY_STATES, MAX_BARRED, MAX_STEPS, type Run, STOP_CAUSES } from "../wire/canary-records.ts";
import { supersedes } from "./run.ts";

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
export function restoredRun(saved: Run, current: Run | undefined): Run {
  if (!current) return saved;
  return supersedes(saved, current) && saved.startedAt >= current.startedAt ? saved : current;
}
