/** `mpreg stop`: ends a planet and everything that belongs to it. */
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import { CommandError, EXIT } from "../../../base/errors.ts";
import { counted } from "../../../base/plural.ts";
import { readText } from "../../../base/runtime/files.ts";
import { isAlive, isStillThere } from "../../../base/runtime/processes.ts";
import { readIntactState, takeEnding } from "../../../local/federation-state.ts";
import { endLeftovers, isLocked, releaseLock, SUPERVISOR, supervisorPid } from "../../../local/leftovers.ts";
import { print, progress } from "../../output.ts";
import { projectFederation, runsWranglerDev } from "../../project.ts";
import { mpregLine } from "../../shell.ts";
import { jsonOption, stateDirOption } from "../../target.ts";

interface StopOptions {
  readonly stateDir: string;
  readonly json?: boolean;
}

/** How long to wait for the planet to stop: 30 s for requests in flight, plus time for the processes to exit. */
const WITHIN_MS = 50_000;
const TELLS_AFTER_MS = 2_000;
/** How long to wait for the supervisor to exit after its children have. */
const EXITS_WITHIN_MS = 2_000;

export function stopCommand(command: Command): Command {
  return command.addOption(stateDirOption()).addOption(jsonOption()).action(stop);
}

/** The first deployment writes the account's subdomain into the federation file. */
async function isDeployed(): Promise<boolean> {
  const file = projectFederation();
  return file !== undefined && /^[^#\n]*workers_subdomain/m.test(await readText(file).catch(() => ""));
}

async function stop(options: StopOptions): Promise<void> {
  if (await runsWranglerDev()) progress("note: wrangler dev runs here too. To end it, press Ctrl-C in its terminal");
  const stateDir = resolve(options.stateDir);
  const supervisor = await supervisorPid(stateDir);
  const state = await readIntactState(stateDir);
  if (supervisor === null) {
    const ended = await endLeftovers(stateDir);
    await releaseLock(stateDir);
    print(options.json, { stopped: state !== null, leftovers: ended }, () =>
      state === null
        ? "nothing runs here"
        : `the supervisor was gone; ended ${counted(ended, "process", "processes")} that it left`,
    );
    if (state === null && (await isDeployed()))
      progress("note: this command ends only what mpreg start began. A deployment runs until mpreg destroy");
    return;
  }
  await takeEnding(stateDir);
  process.kill(supervisor, "SIGTERM");
  const deadline = Date.now() + WITHIN_MS;
  const line = `requests in flight have 30 s to end; ${mpregLine("stop", options.stateDir)} once more ends them at once`;
  const telling = setTimeout(() => progress(line), TELLS_AFTER_MS);
  // Also check the lock, because an exited process stays visible as a zombie until it is reaped.
  while (isLocked(stateDir) && isAlive(supervisor)) {
    if (Date.now() > deadline)
      throw new CommandError(
        `the supervisor (${supervisor}) still runs after ${WITHIN_MS / 1_000} s: kill -9 ${supervisor}, then ${mpregLine("stop", options.stateDir)} again`,
      );
    await sleep(50);
  }
  clearTimeout(telling);
  // The supervisor exited during startup without cleaning up.
  if (isLocked(stateDir)) {
    await endLeftovers(stateDir);
    await releaseLock(stateDir);
  }
  // Wait for the process to exit, because its open log file would prevent unmounting the disk.
  const exited = Date.now() + EXITS_WITHIN_MS;
  while (Date.now() < exited && (await isStillThere(supervisor, SUPERVISOR))) await sleep(20);
  const inOrder = (await takeEnding(stateDir))?.in_order ?? true;
  const name = state?.name ?? "the planet";
  print(options.json, { stopped: true, in_order: inOrder, leftovers: 0 }, () =>
    inOrder
      ? `${name} is stopped; its state stays in ${options.stateDir}`
      : `${name} is stopped, and clients that still waited were cut off; its state stays in ${options.stateDir}`,
  );
  if (!inOrder) process.exitCode = EXIT.failed;
}
