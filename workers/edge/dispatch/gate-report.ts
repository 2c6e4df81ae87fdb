/** Answers the gate's own request, which reports its refusals (LOAD-9) and measures the runtime's backlog (LOAD-5). */

import type { GateNote } from "../../../hub-core/base/load/gate-note.ts";
import { PRIORITIES } from "../../../hub-core/base/load/priorities.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { within } from "../../../lib/waits.ts";
import { countShed } from "../../base/shed.ts";
import type { RequestScope } from "../filters/request-scope.ts";

/** The gate holds requests back until it has the answer, so a hub that hangs may delay it only this long. */
export const HUB_ANSWERS_WITHIN_MS: DurationMs = 1_000;

/** Returns null if the request comes from anyone but the gate. */
export function gateReport({ cf }: Request, scope: RequestScope): Promise<Response> | null {
  const refused = (cf as GateNote | undefined)?.gateRefused;
  if (!refused) return null;
  for (const priority of PRIORITIES) {
    const requests = refused[priority];
    if (requests) countShed("gate", priority, requests);
  }
  const answer = (): Response => new Response(null, { status: 204 });
  return within(HUB_ANSWERS_WITHIN_MS, waitForBacklog(scope)).then(answer, answer);
}

/**
 * A busy workerd starts new requests and fires timers ahead of the work that it has begun. A call of a hub waits behind
 * that work, as the calls of all other requests do.
 */
async function waitForBacklog({ isolate, stubOf }: RequestScope): Promise<void> {
  const [hub] = isolate.deployment.hosted;
  if (hub !== undefined) await stubOf(hub).gather({ counters: [], histograms: [] });
}
