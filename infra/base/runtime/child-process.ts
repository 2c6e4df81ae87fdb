/**
 * Child processes that exit with their parent. The IPC channel carries the configuration, which keeps secrets out of
 * arguments and files. It closes when the parent dies, which stops the child.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { flushCompileCache } from "node:module";
import { messageOf } from "../errors.ts";
import { type Program, programFile } from "../layout.ts";
import { readBatchedLines } from "./batched-lines.ts";
import { endingOf } from "./supervised-process.ts";

export interface Child<Ready> {
  readonly process: ChildProcess;
  readonly pid: number;
  readonly ready: Ready;
  /** Resolves with a description of the exit, from `endingOf`. */
  readonly exited: Promise<string>;
}

type FromChild<Ready> =
  { readonly kind: "ready"; readonly ready: Ready } | { readonly kind: "failed"; readonly message: string };

const READY_WITHIN_MS = 30_000;
/** With V8's defaults, a busy gate would grow by 200 MB, and its collector's threads would take the runtime's core. */
const NODE_FLAGS: Partial<Record<Program, readonly string[]>> = {
  gate: ["--max-semi-space-size=4", "--heap-growing-percent=50", "--single-threaded-gc"],
};

export async function startChild<Config, Ready>(
  program: Program,
  config: Config,
  /** The file to which the child logs, or a function that receives each line. */
  output: string | ((line: string) => void),
  readyWithinMs = READY_WITHIN_MS,
): Promise<Child<Ready>> {
  const log = typeof output === "string" ? openSync(output, "a", 0o600) : "pipe";
  const logFile = typeof output === "string" ? output : "the log";
  const child = spawn(process.execPath, [...(NODE_FLAGS[program] ?? []), programFile(program)], {
    stdio: ["ignore", log, log, "ipc"],
    // Linux divides CPU time between sessions (sched(7), autogroup), and each runtime has its own. All their links pass
    // the gate, which must also outlast a signal to the supervisor's process group while the hubs leave.
    detached: program === "gate",
  });
  if (log !== "pipe") closeSync(log);
  for (const stream of [child.stdout, child.stderr])
    if (stream && typeof output === "function") void readBatchedLines(stream, output);
  const exited = new Promise<string>((resolve) => {
    child.once("exit", (code, signal) => resolve(endingOf(code, signal)));
  });
  const ready = new Promise<Ready>((resolve, reject) => {
    const late = setTimeout(
      () => reject(new Error(`the ${program} process was not ready in time, see ${logFile}`)),
      readyWithinMs,
    ).unref();
    // Keep this listener after startup. An unhandled error from `kill` or `send` would crash this process.
    child.on("error", reject);
    child.once("exit", (code) => reject(new Error(`the ${program} process ended with ${code}, see ${logFile}`)));
    child.once("message", (message) => {
      clearTimeout(late);
      const said = message as FromChild<Ready>;
      if (said.kind === "ready") resolve(said.ready);
      else reject(new Error(said.message));
    });
  });
  child.send(config as object);
  try {
    const settled = await ready;
    if (child.pid === undefined) throw new Error(`the ${program} process has no process id`);
    return { process: child, pid: child.pid, ready: settled, exited };
  } catch (error) {
    child.kill("SIGKILL");
    throw error;
  }
}

/**
 * Entry point for a child. `main` receives the configuration, and its result is sent to the parent as the ready signal.
 */
export function runAsChild<Config, Ready>(main: (config: Config) => Promise<Ready>): void {
  process.once("disconnect", () => process.exit(0));
  // Ctrl-C reaches the whole process group. Ignore it, because the parent controls the shutdown.
  process.on("SIGINT", () => undefined);
  process.once("message", (config) => {
    main(config as Config).then(
      (ready) => {
        process.send?.({ kind: "ready", ready });
        // Flush the compile cache now, because a killed child cannot.
        flushCompileCache();
      },
      (error: unknown) => {
        process.send?.({ kind: "failed", message: messageOf(error) });
        process.exitCode = 1;
        process.disconnect?.();
      },
    );
  });
}
