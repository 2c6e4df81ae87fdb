/** Tries the binding of a private network. An edge sends requests through it, and an object sends checks. */
import { withDeadline } from "../../lib/deadline.ts";
import { USER_AGENT } from "../../lib/version.ts";

const TIMEOUT_MS = 4_000;

/** Returns the platform's own error, or null after a response with any status. */
export async function tryNetwork(network: Fetcher | null, url: string): Promise<string | null> {
  if (!network) return "no binding has this address";
  const init = { headers: { "user-agent": USER_AGENT }, redirect: "manual" } as const;
  try {
    const response = await withDeadline(TIMEOUT_MS, (signal) => network.fetch(url, { ...init, signal }));
    await response.body?.cancel();
    return null;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
