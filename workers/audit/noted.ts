/** Writes one audit record for an edge operation that takes several hub requests, or none. */
import type { Context } from "hono";
import type { Reply } from "../../hub-core/common/problem.ts";
import type { NotedAction } from "../../hub-core/hub/index.ts";
import type { EdgeEnv } from "../edge-env.ts";

export async function noted(c: Context<EdgeEnv>, action: NotedAction, target: string): Promise<Reply> {
  return (await c.env.hubs.ask({ kind: "audit-note", action, target })).reply;
}
