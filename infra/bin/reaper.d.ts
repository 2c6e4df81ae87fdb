import type { ChildProcess } from "node:child_process";

/** Starts a shell that runs `script` when its input closes, which also happens on SIGKILL. Kill the shell to cancel. */
export function afterExit(script: string, ...args: readonly string[]): ChildProcess;

/** Kills `pid` when this process ends, even if `pid` is frozen. */
export function startReaper(pid: number): ChildProcess;
