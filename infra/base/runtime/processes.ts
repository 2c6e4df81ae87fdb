/** Finds out whether a process that an earlier run recorded is still there. */
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";

const run = promisify(execFile);

export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}

/** Whether a recorded pid still runs `command`. Pids are reused, especially in containers. */
export async function isStillThere(pid: number, command: RegExp): Promise<boolean> {
  if (!Number.isInteger(pid) || pid <= 0 || pid === process.pid || !isAlive(pid)) return false;
  const found = await commandOf(pid);
  return found === null || command.test(found);
}

/** A process's command line, or null if unavailable. Small images lack `ps`, and only Linux has /proc. */
export async function commandOf(pid: number): Promise<string | null> {
  const line = await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => null);
  // The line is empty for a process that has exited, until its parent collects it.
  if (line !== null) return line.replaceAll("\0", " ");
  try {
    // `-ww` prevents truncation to the terminal width.
    return (await run("ps", ["-ww", "-o", "args=", "-p", String(pid)])).stdout;
  } catch (error) {
    // ENOENT means that `ps` is missing. Any other error means that the process has exited.
    return (error as NodeJS.ErrnoException).code === "ENOENT" ? null : "";
  }
}

export interface RunningProcess {
  readonly pid: number;
  /** The words of its command line. */
  readonly words: readonly string[];
}

/** This process's parent, grandparent and so on. It ends where they cannot be read. */
export async function* ancestors(): AsyncGenerator<RunningProcess> {
  for (let pid = process.ppid; pid > 1; pid = await parentOf(pid)) {
    const exact = await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => null);
    yield { pid, words: exact?.split("\0").slice(0, -1) ?? (await commandOf(pid))?.trim().split(" ") ?? [] };
  }
}

/** Returns 0 if the parent is unknown. */
async function parentOf(pid: number): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, "utf8").catch(() => null);
  if (status !== null) return Number(/^PPid:\s*(\d+)/m.exec(status)?.[1] ?? 0);
  const listed = await run("ps", ["-o", "ppid=", "-p", String(pid)]).catch(() => null);
  return Number(listed?.stdout ?? 0);
}
