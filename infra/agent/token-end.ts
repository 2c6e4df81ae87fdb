/** Warns about a static token that is about to expire, because the agent could then no longer report. */
import { decodeJwt } from "jose";

const SOON_MS = 7 * 86_400_000;

/** Returns a startup warning if the token expires within a week, otherwise null. */
export function endsSoon(token: string, now: number): string | null {
  const end = endOf(token);
  if (end === null || end - now > SOON_MS) return null;
  const when = new Date(end).toISOString();
  return `the token expires at ${when}, and the cluster will lose its traffic soon after. Use a token_file that is renewed, or a long-lived token (npx --no-install mpreg token --namespace default --expires 90d)`;
}

function endOf(token: string): number | null {
  try {
    const { exp } = decodeJwt(token);
    return exp === undefined ? null : exp * 1_000;
  } catch {
    // Leave it to the edge to reject a malformed token.
    return null;
  }
}
