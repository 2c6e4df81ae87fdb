/** How long requests wait for an agent whose connections a restart of the gateway has closed. */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { LONGEST_REDIAL_MS } from "../protocol/limits.ts";

const DIAL_MS: DurationMs = 1_000;

/** The objects of a process share one, so that a request for a dead agent does not wait the whole time at each. */
export class ReturnWait {
  #firstAt: Millis | undefined;

  /** On Cloudflare the agent's first dial succeeds. A machine may have been away, and the agent has then backed off. */
  lengthAt(now: Millis, isSelfHosted: boolean): DurationMs {
    if (!isSelfHosted) return DIAL_MS;
    this.#firstAt ??= now;
    return DIAL_MS + Math.max(0, LONGEST_REDIAL_MS - Math.abs(now - this.#firstAt));
  }
}
