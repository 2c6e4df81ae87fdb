/** The command that runs under a lock. It has its own process group, so that signals also reach the processes that it starts. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { CommandError, EXIT } from "../errors.ts";

/** The pipe closes without a line if mpreg is killed. Nothing renews the lock then, so the job must not go on. */
const WATCHDOG = 'read -r line || kill -s KILL -- "-$1"';
const POLL_MS = 20;

export class Job {
  /** The exit code, or 128 plus the number of the signal, as a shell reports it. */
  readonly exited: Promise<number>;
  readonly #group: number;
  readonly #watchdog: ChildProcess;

  static async start([file = "", ...args]: readonly string[], env: Readonly<Record<string, string>>): Promise<Job> {
    const child = spawn(file, args, { stdio: "inherit", detached: true, env: { ...process.env, ...env } });
    if (child.pid !== undefined) return new Job(child, child.pid);
    const [{ code }] = (await once(child, "error")) as [NodeJS.ErrnoException];
    if (code !== "ENOENT") throw new CommandError(`${file} cannot be executed (${code})`, EXIT.notExecutable);
    const advice = /\s/.test(file) ? ". To run a line of shell, write sh -c before it" : "";
    throw new CommandError(`${file}: command not found${advice}`, EXIT.notFound);
  }

  private constructor(child: ChildProcess, group: number) {
    this.#group = group;
    this.exited = new Promise((resolve) => {
      child.once("exit", (code, signal) =>
        resolve(signal === null ? (code ?? EXIT.failed) : 128 + constants.signals[signal]),
      );
    });
    this.#watchdog = spawn("/bin/sh", ["-c", WATCHDOG, "mpreg-lock", String(group)], {
      stdio: ["pipe", "ignore", "ignore"],
      detached: true,
    });
    // A service manager signals every process of a unit, so the watchdog may end first.
    this.#watchdog.stdin?.on("error", () => undefined);
    this.#watchdog.once("error", ({ message }) => process.emitWarning(`the command has no watchdog: ${message}`));
  }

  /** False: no process of the group is left that this user may signal. */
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
    this.#watchdog.stdin?.end("\n");
  }
}
