import { afterEach, expect, test, vi } from "vitest";
import { checkOf, checkSchema } from "../formats/check-definition.ts";
import { CheckRunner } from "./check-runner.ts";
import { runProbe } from "./run-probe.ts";

vi.mock("./run-probe.ts");
afterEach(() => void vi.useRealTimers());

const STATUS = { p: "passing", w: "warning", c: "critical" } as const;

test.each([
  [{}, "pcpwc", "pcpwc"],
  [{ FailuresBeforeCritical: 3 }, "pccpccccp", "ppppppccp"],
  [{ FailuresBeforeCritical: 3, FailuresBeforeWarning: 2 }, "pcccp", "ppwcp"],
  [{ SuccessBeforePassing: 3 }, "cppcpwp", "ccccccp"],
  [{ SuccessBeforePassing: 2, FailuresBeforeCritical: 3, FailuresBeforeWarning: 1 }, "cpcpp", "ccccp"],
])("with %o, the results %s give the statuses %s", async (fields, results, expected) => {
  vi.useFakeTimers();
  let check = checkOf(checkSchema.parse({ HTTP: "http://a.test", Interval: "1s", ...fields }), "id", "name");
  const runner = new CheckRunner({
    onResult(result) {
      check = { ...check, ...result };
      runner.follow(check, false);
    },
    onAbandoned() {},
  });
  let statuses = "";
  for (const letter of results) {
    vi.mocked(runProbe).mockResolvedValue({ status: STATUS[letter as keyof typeof STATUS], output: "" });
    if (statuses === "") runner.follow(check, false);
    await vi.advanceTimersByTimeAsync(statuses === "" ? 0 : 1_000);
    statuses += check.status[0];
  }
  runner.stop();
  expect(statuses).toBe(expected);
});
