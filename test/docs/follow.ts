/** Types one block of a page, and compares the result with what the page says. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { isPrinted } from "./printed.ts";
import type { ReadersShell } from "./shell.ts";
import type { ShellStep } from "./shell-steps.ts";

/** Output that shows a hub which is not alive or not reachable, as one that has stood still for a moment is. */
const STALLED = /\b(\d+)\/(?!\1\b)\d+ hubs alive|\bhub_unreachable\b/;

interface Options {
  /** The test's port for each port that the page names. */
  readonly ports?: Readonly<Record<string, string>>;
  /**
   * Pages quote the final output, so a command is repeated for this long while the result is still settling. A block
   * without quoted output is repeated only if a hub stood still.
   */
  readonly patienceMs?: number;
}

/** Returns the output. */
export async function follow(
  shell: ReadersShell,
  { at, text, failures, printed }: ShellStep,
  { ports = {}, patienceMs = 0 }: Options = {},
): Promise<string> {
  const here = Object.entries(ports).reduce(
    (all, [port, ours]) => all.replaceAll(new RegExp(`\\b${port}\\b`, "g"), ours),
    text,
  );
  const expected = failures ?? 0;
  let deadline: number | undefined;
  for (;;) {
    const outcome = await shell.type(here);
    const isAsSaid = outcome.failures === expected && (printed === null || isPrinted(printed, outcome.output));
    if (isAsSaid) return outcome.output;
    deadline ??= Date.now() + patienceMs;
    if ((printed === null && !STALLED.test(outcome.output)) || Date.now() >= deadline) {
      expect.fail(
        `${at}: ${outcome.failures} failed, ${expected} expected; it printed\n${outcome.output}\nnot\n${printed}`,
      );
    }
    await sleep(500);
  }
}
