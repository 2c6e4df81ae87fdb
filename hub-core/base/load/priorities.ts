/** The classes of work under overload, and the refusal that excess work gets. */
import type { ErrorCode } from "../error-codes.ts";
import { type Refusal, type Reply, refused } from "../problem.ts";

/**
 * Most important first:
 * - `peer`: links between hubs, which carry SWIM and Raft.
 * - `urgent`: heartbeats, registrations, renewals of leases, `/health` and an operator's commands.
 * - `read`: routes, and reads of one thing.
 * - `write`: all other changes.
 * - `listing`: anything whose answer can be large.
 */
export const PRIORITIES = ["peer", "urgent", "read", "write", "listing"] as const;
export type Priority = (typeof PRIORITIES)[number];

/** The places where a request can be refused. */
export const STAGES = ["gate", "edge", "hub"] as const;
export type Stage = (typeof STAGES)[number];

export const OVERLOADED = "overloaded";

export function overloaded(stage: Stage, priority: Priority): Refusal {
  const detail = `The ${stage} has more requests than it can serve, and refused this one. Nothing was applied. Retry after the time in Retry-After.`;
  return refused(503, OVERLOADED, detail, { refused_by: stage, priority });
}

/** The codes of all refusals that overload causes. Nothing was applied. */
export const SHED_CODES: readonly ErrorCode[] = [OVERLOADED, "too_many_writes", "too_many_reads"];

export function isShed(reply: Reply): boolean {
  return !reply.ok && SHED_CODES.includes(reply.problem.code);
}

/** An answer up to this size never waits for others. */
export const SMALL_ANSWER_BYTES = 4_096;
