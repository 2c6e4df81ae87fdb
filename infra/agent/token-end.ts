/** A token that nobody renews ends some day, and with it all that the agent may say. */
import { decodeJwt } from "jose";

const SOON_MS = 7 * 86_400_000;

/** What to tell at the start; null where there is time, or the token does not say. */
export function endsSoon(token: string, now: number): string | null {
  const end = endOf(token);
  if (end === null || end - now > SOON_MS) return null;
  const when = new Date(end).toISOString();
  return `the token ends at ${when}, and the cluster is out of traffic soon after: give a token_file that is renewed, or a token that lasts (npx --no-install mpreg token --namespace default --expires 90d)`;
}

function endOf(token: string): number | null {
  try {
    const { exp } = decodeJwt(token);
    return exp === undefined ? null : exp * 1_000;
  } catch {
    // Whether it is any good the edge will say.
    return null;
  }
}
