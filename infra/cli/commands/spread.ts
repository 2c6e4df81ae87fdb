/** Waits until a change that the hubs have accepted applies everywhere, because a script's next line relies on it. */
import { MAX_REPORT_DELAY_MS } from "../../../hub-core/base/config/proxy-limits.ts";
import { routeSpreadMs } from "../../../hub-core/base/time/route-spread.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { sleep } from "../../../lib/waits.ts";
import { callOk, type Target } from "../../base/api.ts";
import { endSteps, step } from "../output.ts";

/** With the greatest freshness that a file can set. */
export const LONGEST_SPREAD_MS: DurationMs = routeSpreadMs(MAX_REPORT_DELAY_MS);

/** Waits for `ms`. `what` begins the line that a user sees meanwhile, as in "the change reaches every visitor". */
export async function waitOut(what: string, ms: DurationMs): Promise<void> {
  if (!(ms > 0)) return;
  step(`${what} within ${Math.ceil(ms / 1_000)} s`);
  await sleep(ms);
  endSteps();
}

/** Waits until no edge or site uses a catalog from before the change. Call it after the change, which may be urgent. */
export async function awaitSpread(target: Target): Promise<void> {
  // The time is the same for every cluster, also for one that does not exist.
  const query = { cluster: "mpreg-any", hubs: "own" } as const;
  const use = await callOk(target, ({ api }) => api.traffic.use.$get({ query })).catch(() => null);
  await waitOut("the change reaches every edge", use ? use.spread_ms : LONGEST_SPREAD_MS);
}
