/** Runs the commands in the documentation, with a separate planet per page. See test/docs. */
import { mkdtemp, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "vitest";
import { follow } from "../docs/follow.ts";
import { ReadersShell } from "../docs/shell.ts";
import { PAGES, shellSteps } from "../docs/shell-steps.ts";
import { freePort } from "../ports.ts";
import { LocalPlanet } from "./local-planet.ts";
import { PATIENCE_MS } from "./questions.ts";

const PAGE_MS = 300_000;
/** The planet of `npm start` takes too long to start for every page, so it runs only on request. */
const TOPOLOGY = process.env.TOPOLOGY ?? join(import.meta.dirname, "three-regions.yaml");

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
      for (const step of steps) await follow(shell, step, { ports, patienceMs: PATIENCE_MS });
    } finally {
      shell?.close();
      await planet.remove();
      await rm(directory, { recursive: true, force: true });
    }
  },
  PAGE_MS,
);
