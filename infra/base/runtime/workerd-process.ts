/** One runtime process. It is killed when the process that started it ends, even by SIGKILL. */

import { spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { createRequire } from "node:module";
import type { NetConnectOpts, Socket } from "node:net";
import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ClockWatch } from "../../../hub-core/base/time/clock-watch.ts";
import { readBatchedLines, withoutReadAhead } from "./batched-lines.ts";
import { startReaper } from "./reaper.ts";
import { endingOf } from "./supervised-process.ts";
import { FROZEN, watchForFreeze } from "./watchdog.ts";

const POLL_MS = 250;

export interface WorkerdProcess {
  readonly pid: number;
  /** Whether this runtime itself listens on the port, and not another program. */
  listensOn(port: number): boolean;
  /** The port of the socket with this name. Null: it does not listen yet. */
  portOf(socket: string): number | null;
  /** Resolves with a description of the exit, which is `CLOCK_SET_BACK`, `FROZEN` or comes from `endingOf`. */
  readonly exited: Promise<string>;
  /** Stops gracefully, waiting for open connections. Returns false if it had to kill the process after `graceMs`. */
  stop(graceMs: number): Promise<boolean>;
  kill(): Promise<void>;
  /** `at` must be a socket that no other process accepts from. */
  killIfFrozen(at: NetConnectOpts, patienceMs?: number): void;
  /** Sends the signal, and lets the process outlive this one. */
  detach(signal: NodeJS.Signals): void;
}

/** The runtime was killed because its timers stood still, and must be started again. */
export const CLOCK_SET_BACK = "was stopped because the clock was set back";

/** The first file descriptor after the standard ones. */
export const CONTROL_FD = 3;

/** The native binary instead of the npm launcher, so that signals go directly to the runtime. */
export function workerdBinary(): string {
  const workerd = createRequire(import.meta.url)("workerd") as { default: string };
  return workerd.default;
}

/**
 * Starts workerd. `output` is the file to which the log is appended, or a function that receives each line. `sockets`
 * has the file descriptors of sockets that already listen, by their names in the configuration.
 */
export function startWorkerd(
  configFile: string,
  secrets: Readonly<Record<string, string>>,
  output: string | ((line: string) => void),
  sockets: Readonly<Record<string, number>> = {},
  flags: readonly string[] = [],
): Promise<WorkerdProcess> {
  const inherited = Object.keys(sockets).map((name, i) => `--socket-fd=${name}=${CONTROL_FD + 1 + i}`);
  const args = ["serve", "--experimental", `--control-fd=${CONTROL_FD}`, ...inherited, ...flags, configFile, "config"];
  return startRuntime({ file: workerdBinary(), args, cwd: dirname(configFile) }, secrets, output, sockets);
}

/** Starts any program that reports its sockets on `CONTROL_FD`, and inherits `sockets` after it. */
export async function startRuntime(
  { file, args, cwd }: { readonly file: string; readonly args: readonly string[]; readonly cwd: string },
  secrets: Readonly<Record<string, string>>,
  output: string | ((line: string) => void),
  sockets: Readonly<Record<string, number>>,
): Promise<WorkerdProcess> {
  const log = typeof output === "string" ? openSync(output, "a", 0o600) : "pipe";
  const child = withoutReadAhead(() =>
    spawn(file, args, {
      cwd,
      stdio: ["ignore", log, log, "pipe", ...Object.values(sockets)],
      // GLIBC_TUNABLES=glibc.pthread.rseq=0 would enable the allocator's per-CPU caches and give about 10 % more routes,
      // but those caches crash on Linux 6.19 (https://github.com/google/tcmalloc/issues/292).
      env: {
        PATH: process.env.PATH,
        HOME: process.env.HOME,
        SSL_CERT_FILE: process.env.SSL_CERT_FILE,
        TZ: "UTC",
        ...secrets,
      },
      // Use a separate process group, so that Ctrl-C reaches only the supervisor, which stops it gracefully.
      detached: true,
    }),
  );
  // Start the reaper immediately, so that killing this process cannot orphan the runtime.
  const reaper = child.pid === undefined ? null : startReaper(child.pid);
  if (log !== "pipe") closeSync(log);
  const reading = [child.stdout, child.stderr].map(
    (stream) => stream && typeof output === "function" && readBatchedLines(stream, output),
  );
  /** workerd reports each socket as a JSON line, such as `{"event":"listen","socket":"http","port":8080}`. */
  let told = "";
  child.stdio?.[CONTROL_FD]?.on("data", (text: Buffer) => {
    told += text.toString();
  });
  let ending: string | null = null;
  const exited = new Promise<string>((resolve) => {
    // Use "close", because "exit" may fire before the last output arrives.
    child.once("close", (code, signal) => resolve(Promise.all(reading).then(() => ending ?? endingOf(code, signal))));
  });
  await new Promise<void>((resolve, reject) => {
    child.once("spawn", resolve);
    child.on("error", reject);
  });
  const { pid } = child;
  if (pid === undefined) throw new Error("the runtime has no process id");
  const killBecause = (reason: string): void => {
    ending = reason;
    child.kill("SIGKILL");
  };
  let stopWatchdog: (() => void) | undefined;
  const stopClock = watchClock(() => killBecause(CLOCK_SET_BACK));
  const stopWatching = (): void => {
    stopClock();
    stopWatchdog?.();
  };
  void exited.then(() => {
    stopWatching();
    reaper?.kill("SIGKILL");
  });
  return {
    pid,
    exited,
    listensOn: (port) => told.includes(`"port":${port}}`),
    portOf: (socket) => Number(new RegExp(`"socket":"${socket}".*"port":(\\d+)}`).exec(told)?.[1]) || null,
    killIfFrozen(at, patienceMs) {
      stopWatchdog = watchForFreeze(at, () => killBecause(FROZEN), patienceMs);
    },
    async stop(graceMs) {
      // A process that finishes its requests may accept no new connections.
      stopWatchdog?.();
      child.kill("SIGTERM");
      const isOver = exited.then(() => true);
      const inTime = await Promise.race([isOver, sleep(graceMs, false, { ref: false })]);
      child.kill("SIGKILL");
      await exited;
      return inTime;
    },
    detach(signal) {
      stopWatching();
      reaper?.kill("SIGKILL");
      child.kill(signal);
      child.unref();
      for (const pipe of child.stdio) (pipe as Socket | null)?.unref();
    },
    async kill() {
      child.kill("SIGKILL");
      await exited;
    },
  };
}

/** Waits until the runtime listens on the port or named socket. Throws if it exits or times out. */
export async function listening(
  host: string,
  port: number | string,
  workerd: WorkerdProcess,
  withinMs: number,
): Promise<void> {
  const deadline = Date.now() + withinMs;
  let ended = false;
  void workerd.exited.then(() => {
    ended = true;
  });
  while (typeof port === "number" ? !workerd.listensOn(port) : workerd.portOf(port) === null) {
    if (ended) throw new Error(`the runtime ended before it listened on ${host}:${port}`);
    if (Date.now() > deadline) throw new Error(`nothing listens on ${host}:${port} after ${withinMs} ms`);
    await sleep(25);
  }
}

/**
 * Inside a Durable Object, `Date.now()` never goes back. After the machine's clock is set back, it stands still and no
 * timer fires until the clock has caught up. A hub cannot notice that, so its supervisor does. Calls `steppedBack`
 * after each step back, until the returned function is called.
 */
function watchClock(steppedBack: () => void): () => void {
  const watch = new ClockWatch();
  const poll = (): void => {
    if (watch.hasSteppedBack(Date.now())) steppedBack();
  };
  poll();
  const timer = setInterval(poll, POLL_MS).unref();
  return () => clearInterval(timer);
}
