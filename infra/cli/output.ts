/** Command output. Results go to stdout as text or JSON. Progress and errors go to stderr. */

import { CommandError, EXIT, usageError } from "../base/errors.ts";
import { HubRefused } from "../base/rollout/hub-duties.ts";
import { UnusablePath } from "../base/runtime/files.ts";
import { visibleJson, visibleLine, visibleText } from "./visible.ts";

const DEFAULT_WIDTH = 80;

/** Prints `value` as JSON, or else the text that `human` returns. */
export function print(json: boolean | undefined, value: unknown, human: () => string): void {
  process.stdout.write(`${json ? visibleJson(value, 2) : visibleText(human())}\n`);
}

/** Prints one event per line, for streaming commands. */
export function printLine(json: boolean | undefined, value: unknown, human: () => string): void {
  process.stdout.write(`${json ? visibleJson(value) : visibleLine(human())}\n`);
}

const ERASE_LINE = "\r\x1b[K";
let unfinished = false;

/** Prints a permanent line to stderr. */
export function progress(line: string): void {
  process.stderr.write(`${unfinished ? ERASE_LINE : ""}${visibleText(line)}\n`);
  unfinished = false;
}

let lastStep = "";

/** Prints a status line. On a terminal it replaces the previous one. Elsewhere, consecutive duplicates are skipped. */
export function step(text: string): void {
  const line = visibleLine(text);
  const isSaid = line === lastStep;
  lastStep = line;
  if (!process.stderr.isTTY) return isSaid ? undefined : progress(line);
  const width = process.stderr.columns || DEFAULT_WIDTH;
  process.stderr.write(`${ERASE_LINE}${line.length < width ? line : `${line.slice(0, width - 2)}…`}`);
  unfinished = true;
}

const SLOW_MS = 3_000;

/** Shows a status line on a terminal once `work` has taken a while. Scripts get no such lines. */
export async function withProgress<T>(doing: () => string, work: Promise<T>): Promise<T> {
  if (!process.stderr.isTTY) return work;
  const startedAt = Date.now();
  const timer = setInterval(() => {
    const ms = Date.now() - startedAt;
    if (ms >= SLOW_MS) step(`${doing()}, ${Math.round(ms / 1_000)} s`);
  }, 1_000);
  try {
    return await work;
  } finally {
    clearInterval(timer);
    endSteps();
  }
}

/** Erases the last status line. */
export function endSteps(): void {
  if (unfinished) process.stderr.write(ERASE_LINE);
  unfinished = false;
}

/** Converts expected errors to `CommandError`, so that they are not reported as bugs. */
function told(thrown: unknown): unknown {
  if (thrown instanceof UnusablePath) return usageError(thrown.message);
  if (thrown instanceof Error && "code" in thrown && thrown.code === "ENOSPC")
    return new CommandError(`the disk is full: make room, and try again (${thrown.message})`);
  const [, missing] = /^Cannot find package '([^']+)'/.exec(thrown instanceof Error ? thrown.message : "") ?? [];
  if (missing !== undefined)
    return new CommandError(
      `the package ${missing} is not installed: run npm ci, without --omit=dev, as it is needed here`,
    );
  return thrown instanceof HubRefused ? new CommandError(thrown.message) : thrown;
}

/** Prints the error and sets the exit code, without terminating the process. */
export function fail(thrown: unknown, json: boolean): void {
  endSteps();
  const error = told(thrown);
  if (error instanceof CommandError) {
    // Keep the JSON on one line, because streaming commands print one object per line.
    if (json) process.stdout.write(`${visibleJson(error.body ?? { error: error.message })}\n`);
    else process.stderr.write(`mpreg: ${visibleText(error.message)}\n`);
    process.exitCode = error.exitCode;
    return;
  }
  const isTraced = Boolean(process.env.MPREG_TRACE);
  const message = error instanceof Error ? (isTraced ? error.stack : `${error.name}: ${error.message}`) : String(error);
  if (json) process.stdout.write(`${visibleJson({ error: message })}\n`);
  else process.stderr.write(`mpreg: ${visibleText(message ?? "")}\n`);
  if (!isTraced)
    process.stderr.write(
      "Either --url is no edge, or this is a fault of mpreg: MPREG_TRACE=1 prints where it happened.\n",
    );
  process.exitCode = EXIT.failed;
}
