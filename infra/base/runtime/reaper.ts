/** Cleans up after this process, even if it is killed. */
import { type ChildProcess, spawn } from "node:child_process";

/** Starts a shell that runs `script` when its input closes, which also happens on SIGKILL. Kill the shell to cancel. */
export function afterExit(script: string, ...args: readonly string[]): ChildProcess {
  const shell = spawn("/bin/sh", ["-c", `read -r _; ${script}`, "mpreg-reaper", ...args], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  return shell.on("error", console.error);
}

/** Kills `pid` when this process ends, even if `pid` is frozen. */
export function startReaper(pid: number): ChildProcess {
  return afterExit('kill -9 "$1"', String(pid));
}
