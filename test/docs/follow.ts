/** Types one block of a page, and compares the result with what the page says. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { isPrinted } from "./printed.ts";
import type { ReadersShell } from "./shell.ts";
import type { ShellStep } from "./shell-steps.ts";

interface Options {
  /** The test's port for each port that the page names. */
  readonly ports?: Readonly<Record<string, string>>;
  /** Pages quote the final output, so a command is repeated for this long while the result is still settling. */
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
  const deadline = Date.now() + patienceMs;
  for (;;) {
    const outcome = await shell.type(here);
    const isAsSaid = outcome.failures === expected && (printed === null || isPrinted(printed, outcome.output));
    if (isAsSaid) return outcome.output;
    if (printed === null || Date.now() >= deadline) {
      expect.fail(
        `${at}: ${outcome.failures} failed, ${expected} expected; it printed\n${outcome.output}\nnot\n${printed}`,
      );
    }
    await sleep(500);
  }
}
