/** Runs one check from outside. Neither function rejects. */
import {
  judgeOutside,
  OUTSIDE_HEADER,
  OUTSIDE_HEADERS,
  OUTSIDE_PATH,
  OUTSIDE_TIMEOUT_MS,
  type OutsideCheck,
  type OutsideResult,
} from "../../hub-core/sites/outside/check.ts";
import { isTimeout } from "../../lib/checks/response.ts";
import { withDeadline } from "../../lib/deadline.ts";
import { USER_AGENT } from "../../lib/version.ts";

/** Cloudflare shows a Worker neither addresses nor certificates. */
export async function checkByName({ url, certificateOf, at }: OutsideCheck): Promise<OutsideResult[]> {
  if (certificateOf !== undefined || at) return [];
  const headers = { ...OUTSIDE_HEADERS, "user-agent": USER_AGENT };
  const found = await withDeadline(OUTSIDE_TIMEOUT_MS, async (signal) => {
    const response = await fetch(url + OUTSIDE_PATH, { headers, signal, redirect: "manual", cache: "no-store" });
    response.body?.cancel().catch(() => undefined);
    return judgeOutside(response.status, response.headers.has(OUTSIDE_HEADER));
  }).catch(
    (error) => ({ state: "failing", detail: isTimeout(error) ? "no answer in time" : "no connection" }) as const,
  );
  return [{ ...found, address: "", certificate: null }];
}

/** A supervisor that does not answer is no evidence about the site. */
export function checkBySupervisor(check: OutsideCheck, supervisor: Pick<Fetcher, "fetch">): Promise<OutsideResult[]> {
  return withDeadline(3 * OUTSIDE_TIMEOUT_MS, async (signal) => {
    const answer = await supervisor.fetch("http://supervisor/", { method: "PUT", body: JSON.stringify(check), signal });
    return (await answer.json()) as OutsideResult[];
  }).catch(() => []);
}
