import { expect, test, vi } from "vitest";
import { claimDaemonSignals, onStopSignal } from "./stop-signals.ts";

test("a signal that comes twice at a time is one request; a later one ends it at once", () => {
  const hear: (() => void)[] = [];
  vi.spyOn(process, "on").mockImplementation((_, listener) => {
    hear.push(listener as () => void);
    return process;
  });
  const now = vi.spyOn(performance, "now").mockReturnValue(1_000);
  const said: string[] = [];
  onStopSignal(
    () => said.push("in order"),
    () => said.push("at once"),
  );
  hear[0]?.();
  now.mockReturnValue(1_010);
  hear[0]?.();
  expect(said).toEqual(["in order"]);
  now.mockReturnValue(2_000);
  hear[1]?.();
  expect(said).toEqual(["in order", "at once"]);
  vi.restoreAllMocks();
});

test.each([true, false])("SIGHUP stops a daemon only if it has a terminal (%s)", (isTTY) => {
  const on = vi.fn();
  vi.stubGlobal("process", { stdout: { isTTY: false }, stderr: { isTTY }, on });
  const signals = claimDaemonSignals();
  vi.unstubAllGlobals();
  expect(signals.includes("SIGHUP")).toBe(isTTY);
  // Without a listener, Node exits.
  expect(on.mock.calls.map(([signal]) => signal)).toEqual(isTTY ? [] : ["SIGHUP"]);
});
