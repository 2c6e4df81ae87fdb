/** Checks for a revoked token on routes that would not otherwise contact a hub. */
import type { Context } from "hono";
import { answered, type Refusal, type Reply } from "../../../../hub-core/base/problem.ts";
import { TOKEN_REVOKED } from "../../../../hub-core/hub/index.ts";
import type { HubContext } from "../../hub-client/index.ts";
import type { Held } from "../../replica/index.ts";
import type { Call, EdgeEnv } from "../edge-env.ts";
import { sendProblem } from "../http/index.ts";

/** Returns the error if the caller's token is revoked. Null if it is valid or no hub is reachable. */
export async function revocationOf(c: HubContext): Promise<Refusal | null> {
  const { reply } = await c.env.hubs.ask({ kind: "health" });
  return !reply.ok && reply.problem.code === "token_revoked" ? reply : null;
}

/**
 * Returns the whole mirror unless the caller's token is revoked. While hubs grant no lease, `unnamed` says what to do with
 * a token that no revocation names.
 */
export async function mirrorUnlessRevoked(c: Call, unnamed: "accept" | "ask a hub"): Promise<Reply<Held | null>> {
  const { held, verdict } = await c.env.checkedMirror(null);
  if (verdict === "revoked") return TOKEN_REVOKED;
  if (verdict === "named") return (await c.env.hubs.ask({ kind: "health" })).reply.ok ? answered(held) : TOKEN_REVOKED;
  const isAccepted = verdict === "valid" || (verdict === "unnamed" && unnamed === "accept");
  return (isAccepted ? null : await revocationOf(c)) ?? answered(held);
}

export async function refusalOfRevoked(c: Context<EdgeEnv>): Promise<ReturnType<typeof sendProblem> | null> {
  const revoked = await revocationOf(c);
  return revoked && sendProblem(c, revoked.problem);
}
