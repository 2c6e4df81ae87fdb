/**
 * Makes V8 compare its heap with its limit, and collect garbage if that is due.
 *
 * workerd turns incremental marking off. V8 then makes this comparison only when it allocates directly in the old
 * generation, and not when it moves objects there. Large answers are all moved, so hundreds of megabytes of them would
 * stay uncollected. A new property name is allocated directly, and a long one always needs a new page.
 */
import type { DurationMs, Millis } from "../hub-core/base/types.ts";

const LARGE_OBJECT_LENGTH = 256 * 1_024;
/** Each check leaves garbage of its own. */
const AT_MOST_EVERY_MS: DurationMs = 100;
let checkedAt: Millis = 0;

export function checkHeap(): void {
  const now = Date.now();
  if (Math.abs(now - checkedAt) < AT_MOST_EVERY_MS) return;
  checkedAt = now;
  Reflect.set(Object.create(null), String(now).padEnd(LARGE_OBJECT_LENGTH, "."), null);
}
