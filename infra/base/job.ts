/** A command that runs under a lock, or for a promotion. It has its own process group, so that signals also reach the processes that it starts. */
import { type ChildProcess, type StdioOptions, spawn } from "node:child_process";
import { once } from "node:events";
import type { Socket } from "node:net";
import { constants } from "node:os";
import type { Writable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { CommandError, EXIT } from "./errors.ts";

/**
 * A shell script that kills the job if mpreg dies and so stops renewing the lock. It reads the job's process group id,
 * and kills that group if its input closes before a second line arrives.
 */
const WATCHDOG = 'read -r group && { read -r line || kill -s KILL -- "-$group"; }';
const POLL_MS = 20;

export class Job {
  /** The exit code, or 128 plus the number of the signal, as a shell reports it. */
  readonly exited: Promise<number>;
  readonly #group: number;
  readonly #watchdog: Writable;

  /** With `output`, the command has no input, and prints to that function instead of the terminal. */
  static async start(
    [file = "", ...args]: readonly string[],
    env: Readonly<Record<string, string>>,
    output?: (text: string) => void,
  ): Promise<Job> {
    const watchdog = await startWatchdog();
    try {
      const stdio: StdioOptions = output ? ["ignore", "pipe", "pipe"] : "inherit";
      const child = spawn(file, args, { stdio, detached: true, env: { ...process.env, ...env } });
      if (child.pid === undefined) throw (await once(child, "error"))[0];
      // A process that the command leaves behind keeps the pipes open, which must not keep this one running.
      if (output)
        for (const pipe of [child.stdout, child.stderr] as Socket[])
          pipe.setEncoding("utf8").on("data", output).unref();
      watchdog.write(`${child.pid}\n`);
      return new Job(child, child.pid, watchdog);
    } catch (error) {
      watchdog.end();
      throw notStarted(file, error as NodeJS.ErrnoException);
    }
  }

  private constructor(child: ChildProcess, group: number, watchdog: Writable) {
    this.#group = group;
    this.#watchdog = watchdog;
    this.exited = new Promise((resolve) => {
      child.once("exit", (code, signal) =>
        resolve(signal === null ? (code ?? EXIT.failed) : 128 + constants.signals[signal]),
      );
    });
  }

  /** Signals the process group. Returns false if it has no process left that this user may signal. */
  signal(signal: NodeJS.Signals | 0): boolean {
    try {
      return process.kill(-this.#group, signal);
    } catch {
      return false;
    }
  }

  /** Sends SIGTERM to the processes that are left, and SIGKILL after `graceMs`. */
  async stop(graceMs: number): Promise<void> {
    const deadline = performance.now() + graceMs;
    this.signal("SIGTERM");
    while (this.signal(0) && performance.now() < deadline) await sleep(POLL_MS);
    this.signal("SIGKILL");
    this.release();
  }

  /** Lets the processes that are left outlive this one. */
  release(): void {
    this.#watchdog.end("\n");
  }
}

async function startWatchdog(): Promise<Writable> {
  const shell = spawn("/bin/sh", ["-c", WATCHDOG], { stdio: ["pipe", "ignore", "ignore"], detached: true });
  await once(shell, "spawn");
  // A service manager signals every process of a unit, so the watchdog may end first.
  return shell.stdin.on("error", () => undefined);
}

function notStarted(file: string, { code }: NodeJS.ErrnoException): CommandError {
  if (code !== "ENOENT") return new CommandError(`${file} cannot be executed (${code})`, EXIT.notExecutable);
  const advice = /\s/.test(file) ? ". To run a line of shell, write sh -c before it" : "";
  return new CommandError(`${file}: command not found${advice}`, EXIT.notFound);
}
