import { withDeadline } from "../../lib/deadline.ts";
import { USER_AGENT } from "../../lib/version.ts";
import type { Deployment } from "../deployment/index.ts";

const TIMEOUT_MS = 5_000;

/**
 * Returns the airport code of the data centre in which the calling object runs, or null if it is unknown. The runtime
 * has no API for this. Cloudflare answers `/cdn-cgi/trace` on every host that it serves, from the caller's data centre.
 */
export function dataCentreOf({ region, regionUrls }: Deployment): Promise<string | null> {
  return withDeadline(TIMEOUT_MS, async (signal) => {
    const url = new URL("/cdn-cgi/trace", regionUrls.get(region.id));
    const response = await fetch(url, { signal, redirect: "manual", headers: { "user-agent": USER_AGENT } });
    return /^colo=([A-Z]{3})/m.exec(await response.text())?.[1] ?? null;
  }).catch(() => null);
}
