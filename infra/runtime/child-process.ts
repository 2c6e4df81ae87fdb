/**
 * Child processes that exit with their parent. The IPC channel carries the configuration, which keeps secrets out of
 * arguments and files. It closes when the parent dies, which stops the child.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import nodeModule from "node:module";
import { type Program, programFile } from "../base/layout.ts";
import { endingOf } from "../runtime/supervised-process.ts";

export interface Child<Ready> {
  readonly process: ChildProcess;
  readonly pid: number;
  readonly ready: Ready;
  /** Resolves with a description of the exit, from `endingOf`. */
  readonly exited: Promise<string>;
}

type FromChild<Ready> =
  | { readonly kind: "ready"; readonly ready: Ready }
  | { readonly kind: "failed"; readonly message: string };

const READY_WITHIN_MS = 30_000;

export async function startChild<Config, Ready>(
  program: Program,
  config: Config,
  logFile: string,
  readyWithinMs = READY_WITHIN_MS,
): Promise<Child<Ready>> {
  const log = openSync(logFile, "a", 0o600);
  const child = spawn(process.execPath, [programFile(program)], { stdio: ["ignore", log, log, "ipc"] });
  closeSync(log);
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
        // Flush the compile cache now, because a killed child cannot. Node 20 lacks this function.
        nodeModule.flushCompileCache?.();
      },
      (error: unknown) => {
        process.send?.({ kind: "failed", message: error instanceof Error ? error.message : String(error) });
        process.exitCode = 1;
        process.disconnect();
      },
    );
  });
}
