/** Maximum lines per event and time span. The first line of the next span reports how many were suppressed. */

import { BoundedMap } from "../../hub-core/base/bounded-map.ts";
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";

export const LINES_PER_SPAN = 100;
export const SPAN_MS: DurationMs = 10_000;
const MAX_KEYS = 4_096;

interface Span {
  readonly until: Millis;
  written: number;
  suppressed: number;
}

export class Throttle {
  readonly #spans = new BoundedMap<string, Span>(MAX_KEYS);

  /** Counts a log line. Returns null if it must be dropped, otherwise the number of dropped lines to report with it. */
  admit(key: string, now: Millis): { readonly suppressed: number } | null {
    const span = this.#spans.get(key);
    if (span && now < span.until) {
      if (span.written < LINES_PER_SPAN) {
        span.written += 1;
        return { suppressed: 0 };
      }
      span.suppressed += 1;
      return null;
    }
    this.#spans.renew(key, { until: now + SPAN_MS, written: 1, suppressed: 0 });
    return { suppressed: span?.suppressed ?? 0 };
  }
}
