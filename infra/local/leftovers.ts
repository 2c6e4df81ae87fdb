/** What a supervisor that was killed may have left: its lock, its state file, and perhaps processes. */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { open, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { isAlive, readFederationState, removeFederationState } from "./federation-state.ts";

const run = promisify(execFile);

export class AlreadyRunning extends Error {
  readonly pid: number;

  constructor(pid: number) {
    super(`a planet is already running here (supervisor ${pid})`);
    this.pid = pid;
  }
}

/** The command line of a planet's supervisor. */
export const SUPERVISOR = /\bstart\b/;
const lockFile = (stateDir: string): string => join(stateDir, "supervisor.pid");

/** One supervisor to a state directory. A lock whose owner is gone is taken over, and what it left is ended first. */
export async function takeLock(stateDir: string): Promise<void> {
  const owner = await lockedBy(lockFile(stateDir), SUPERVISOR, () => endLeftovers(stateDir));
  if (owner !== null) throw new AlreadyRunning(owner);
}

/** Null: this process has the lock now. Else the living one whose it is. `clear`: before it is taken from one that is gone. */
export async function lockedBy(
  lock: string,
  command: RegExp,
  clear: () => Promise<unknown> = async () => {},
): Promise<number | null> {
  for (;;) {
    try {
      const file = await open(lock, "wx", 0o600);
      await file.writeFile(String(process.pid));
      await file.close();
      return null;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    }
    const owner = await ownerOf(lock, command);
    if (owner !== null) return owner;
    await clear();
    await rm(lock, { force: true });
  }
}

export function releaseLock(stateDir: string): Promise<void> {
  return rm(lockFile(stateDir), { force: true });
}

/** A supervisor gives its lock back when all else is stopped. */
export function isLocked(stateDir: string): boolean {
  return existsSync(lockFile(stateDir));
}

/** The living supervisor of a state directory, or null. */
export function supervisorPid(stateDir: string): Promise<number | null> {
  return ownerOf(lockFile(stateDir), SUPERVISOR);
}

async function ownerOf(lock: string, command: RegExp): Promise<number | null> {
  let text: string;
  try {
    text = await readFile(lock, "utf8");
  } catch (error) {
    if (["ENOENT", "ENOTDIR"].includes((error as NodeJS.ErrnoException).code ?? "")) return null;
    throw error;
  }
  const pid = Number(text);
  return (await isStillThere(pid, command)) ? pid : null;
}

/**
 * Whether the process of this number, which another one wrote down, still is what it was. Numbers are used again: in a container the
 * next run often has that of the one before.
 */
export async function isStillThere(pid: number, command: RegExp): Promise<boolean> {
  if (!Number.isInteger(pid) || pid <= 0 || pid === process.pid || !isAlive(pid)) return false;
  const found = await commandOf(pid);
  return found === null || command.test(found);
}

/** Ends processes of the state file that still are what it says they are: numbers are used again. */
export async function endLeftovers(stateDir: string): Promise<number> {
  const state = await readFederationState(stateDir);
  if (!state) return 0;
  const pids = [...state.regions.flatMap((region) => [region.pid, region.backend_pid]), state.wan.pid];
  let ended = 0;
  for (const pid of pids) {
    if (pid > 0 && isAlive(pid) && /workerd|infra\/(local|wan)\/|dist\/programs\//.test((await commandOf(pid)) ?? "")) {
      process.kill(pid, "SIGKILL");
      ended += 1;
    }
  }
  await removeFederationState(stateDir);
  return ended;
}

/** Null: nobody can say. Small images have no `ps`, and only Linux has /proc. */
async function commandOf(pid: number): Promise<string | null> {
  const line = await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "");
  if (line !== "") return line.replaceAll("\0", " ");
  try {
    // Twice `w`: whole, however narrow the terminal is (`COLUMNS`).
    return (await run("ps", ["-ww", "-o", "args=", "-p", String(pid)])).stdout;
  } catch (error) {
    // Else it ended meanwhile.
    return (error as NodeJS.ErrnoException).code === "ENOENT" ? null : "";
  }
}
