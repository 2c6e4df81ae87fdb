/** Counts and logs the requests that are refused under overload (LOAD-9). */
import { Episodes } from "../../hub-core/base/load/episodes.ts";
import { OVERLOADED, overloaded, type Priority, type Stage } from "../../hub-core/base/load/priorities.ts";
import type { Problem, Refusal } from "../../hub-core/base/problem.ts";
import { isolateLog, isolateMetrics } from "./telemetry/index.ts";

const episodes = new Episodes();

/** Counts a request that this edge refuses, and returns the refusal. */
export function shed(priority: Priority): Refusal {
  countShed("edge", priority, 1);
  return overloaded("edge", priority);
}

export function countShed(stage: Stage, priority: Priority, requests: number): void {
  isolateMetrics.count("federation_requests_shed_total", requests, { stage, priority });
  logShed({ code: OVERLOADED, extra: { refused_by: stage, priority } });
}

/** A refusal that the edge only passes on is logged too, but it was counted where it was made. */
export function logShed({ code, extra }: Pick<Problem, "code" | "extra">): void {
  if (!episodes.begins(Date.now())) return;
  const { refused_by = "hub", priority = code === "too_many_reads" ? "read" : "write" } = extra ?? {};
  isolateLog()("warn", "shedding_load", { refused_by: String(refused_by), priority: String(priority) });
}
