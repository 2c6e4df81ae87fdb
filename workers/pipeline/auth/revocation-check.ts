/** Checks for a revoked token on routes that would not otherwise contact a hub. Only hubs store revocations. */
import type { Context } from "hono";
import type { Refusal } from "../../../hub-core/base/problem.ts";
import type { HubContext } from "../../hub-client/index.ts";
import type { EdgeBindings, EdgeEnv } from "../edge-env.ts";
import { sendProblem } from "../http/index.ts";

/** Returns the error if the caller's token is revoked. Null if it is valid or no hub is reachable. */
export async function revocationOf(c: HubContext, hubs: EdgeBindings["hubs"] = c.env.hubs): Promise<Refusal | null> {
  const { reply } = await hubs.ask({ kind: "health" });
  return !reply.ok && reply.problem.code === "token_revoked" ? reply : null;
}

export async function refusalOfRevoked(c: Context<EdgeEnv>): Promise<ReturnType<typeof sendProblem> | null> {
  const revoked = await revocationOf(c);
  return revoked && sendProblem(c, revoked.problem);
}
