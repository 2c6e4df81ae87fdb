/** For what an edge does without asking a hub a question: only hubs know which tokens were revoked. */
import type { Context } from "hono";
import type { Refusal } from "../../hub-core/common/problem.ts";
import type { EdgeEnv } from "../edge-env.ts";
import { sendProblem } from "../http/index.ts";

/** The refusal; null: the caller's token stands, or no hub can say. */
export async function revocationOf(c: Context<EdgeEnv>): Promise<Refusal | null> {
  const { reply } = await c.env.hubs.ask({ kind: "health" });
  return !reply.ok && reply.problem.code === "token_revoked" ? reply : null;
}

export async function refusalOfRevoked(c: Context<EdgeEnv>): Promise<ReturnType<typeof sendProblem> | null> {
  const revoked = await revocationOf(c);
  return revoked && sendProblem(c, revoked.problem);
}
