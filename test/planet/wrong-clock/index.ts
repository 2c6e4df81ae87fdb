/** A wall clock for `mpreg` and its runtimes that a test can set. It needs Linux and `cc`. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

export interface WrongClock {
  /** The variables that make a command use this clock. */
  readonly env: Readonly<Record<string, string>>;
  /** Also affects processes that are already running. */
  setAhead(seconds: number): void;
}

/** Keeps its files below `parent`, which the caller removes. */
export function wrongClock(parent: string): WrongClock {
  const directory = mkdtempSync(join(parent, "clock-"));
  const library = join(directory, "wrong-clock.so");
  const file = join(directory, "seconds");
  execFileSync("cc", ["-shared", "-fPIC", "-o", library, join(import.meta.dirname, "wrong-clock.c")]);
  const passOn = `--import=${pathToFileURL(join(import.meta.dirname, "pass-on.ts"))}`;
  return {
    env: { LD_PRELOAD: library, WRONG_CLOCK_FILE: file, NODE_OPTIONS: passOn },
    setAhead(seconds) {
      // Renamed into place, because a reader would take a half-written file for another step.
      writeFileSync(`${file}.new`, String(seconds));
      renameSync(`${file}.new`, file);
    },
  };
}
