/** Runs the commands in the documentation, with a separate planet per page. See test/docs. */
import { mkdtemp, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { isPrinted } from "../docs/printed.ts";
import { ReadersShell } from "../docs/shell.ts";
import { PAGES, type ShellStep, shellSteps } from "../docs/shell-steps.ts";
import { freePort } from "../ports.ts";
import { LocalPlanet } from "./local-planet.ts";
import { PATIENCE_MS } from "./questions.ts";

const PAGE_MS = 300_000;
/** The planet of `npm start` takes too long to start for every page, so it runs only on request. */
const TOPOLOGY = process.env.TOPOLOGY ?? join(import.meta.dirname, "three-regions.yaml");

/** Output that shows a hub which stood still. `mpreg status` fails while any hub is suspect. */
const STALLED = /\b(\d+)\/(?!\1\b)\d+ hubs alive|\bhub_unreachable\b/;

const typed = PAGES.map((page) => ({ page, steps: shellSteps(page).filter(({ failures }) => failures !== null) }));

test.each(typed.filter(({ steps }) => steps.length > 0))(
  "$page: its commands do what it says",
  async ({ steps }) => {
    const planet = await LocalPlanet.at(TOPOLOGY);
    const directory = await mkdtemp(join(tmpdir(), "mpreg-reader-"));
    let shell: ReadersShell | null = null;
    try {
      const { url } = await planet.start();
      await symlink(planet.stateDir, join(directory, ".mpreg"));
      shell = await ReadersShell.open(directory);
      const ports = { "8080": new URL(url).port, "3000": String(await freePort()), "3001": String(await freePort()) };
      for (const step of steps) await follow(shell, step, ports);
    } finally {
      shell?.close();
      await planet.remove();
      await rm(directory, { recursive: true, force: true });
    }
  },
  PAGE_MS,
);

/**
 * Pages quote the final output, so a command is repeated while the result is still settling. A block without quoted
 * output is repeated only if a hub stood still.
 */
async function follow(shell: ReadersShell, step: ShellStep, ports: Readonly<Record<string, string>>): Promise<void> {
  const { at, text, failures, printed } = step;
  const here = Object.entries(ports).reduce(
    (all, [port, ours]) => all.replaceAll(new RegExp(`\\b${port}\\b`, "g"), ours),
    text,
  );
  let deadline: number | undefined;
  for (;;) {
    const outcome = await shell.type(here);
    const isAsSaid = outcome.failures === failures && (printed === null || isPrinted(printed, outcome.output));
    if (isAsSaid) return;
    deadline ??= Date.now() + PATIENCE_MS;
    if ((printed === null && !STALLED.test(outcome.output)) || Date.now() > deadline) {
      expect.fail(
        `${at}: ${outcome.failures} failed, ${failures} expected; it printed\n${outcome.output}\nnot\n${printed}`,
      );
    }
    await sleep(500);
  }
}
