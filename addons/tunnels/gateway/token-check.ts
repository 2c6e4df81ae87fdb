/** Asks edges whether an agent's token is still good. Only hubs know the revocations, and only edges the users' keys. */

import type { DurationMs } from "../../../hub-core/base/types.ts";
import { USER_AGENT } from "../../../lib/version.ts";
import { accessPath } from "../protocol/protocol.ts";
import type { Grant } from "./grant.ts";

export interface Credentials {
  readonly grant: Grant;
  readonly token: string | null;
}

export type TokenVerdict = "accepted" | "refused" | "unknown";

/** A firewall in front of an edge may also answer 403, so the status alone closes no tunnel. */
const REFUSALS: ReadonlySet<unknown> = new Set(["unauthenticated", "token_revoked", "forbidden"]);
const CALL_TIMEOUT_MS: DurationMs = 2_000;

export async function checkToken({ grant, token }: Credentials): Promise<TokenVerdict> {
  const headers = { "user-agent": USER_AGENT, ...(token !== null && { authorization: `Bearer ${token}` }) };
  for (const edge of grant.edges) {
    // `AbortSignal.timeout` would keep the object from hibernating until it fires.
    const call = new AbortController();
    const timer = setTimeout(() => call.abort(), CALL_TIMEOUT_MS);
    try {
      const url = edge + accessPath(grant.namespace, grant.clusterId);
      const response = await fetch(url, { headers, redirect: "manual", signal: call.signal });
      const { code } = await response.json<{ code?: string }>();
      if (response.ok) return "accepted";
      if (REFUSALS.has(code)) return "refused";
    } catch {
      // The next edge may answer.
    } finally {
      clearTimeout(timer);
    }
  }
  return "unknown";
}
