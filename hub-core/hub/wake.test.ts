import { expect, test } from "vitest";
import { Metrics } from "../base/telemetry/metrics.ts";
import type { Links } from "../protocols/links/links.ts";
import { StepContext } from "./effects.ts";
import { Wake } from "./wake.ts";

/** Arms the timer for each deadline and returns the times set, or null where the timer was unchanged. */
function settings(wake: Wake, deadlines: readonly number[]): (number | null)[] {
  return deadlines.map((deadline) => {
    // No link is used by what sets a timer.
    const out = new StepContext({} as Links, new Metrics(), 0);
    wake.arm(deadline, out);
    const [effect] = out.finish();
    return effect?.kind === "set-timer" ? effect.at : null;
  });
}

test("HUB-9: the timer moves for an earlier or much later deadline, but not for a slightly later one", () => {
  expect(settings(new Wake(), [5_000, 5_000, 5_099, 4_900, 5_000, 5_050])).toEqual([
    5_000,
    null,
    null,
    4_900,
    5_000,
    null,
  ]);
});

test("HUB-3: only the timer that was armed last counts, and once", () => {
  const wake = new Wake();
  settings(wake, [5_000, 9_000]);
  expect([wake.accept(1), wake.accept(2), wake.accept(2)]).toEqual([false, true, false]);
});
