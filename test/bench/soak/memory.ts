/** Resident memory of a planet's processes over time. */
import { execFileSync } from "node:child_process";

export interface Sample {
  readonly at: number;
  /** MB by process id. */
  readonly processes: ReadonlyMap<number, number>;
}

/** These processes and all below them. */
export function memoryOf(...pids: readonly number[]): Sample {
  const rows = execFileSync("ps", ["-eo", "pid=,ppid=,rss="], { encoding: "utf8" })
    .trim()
    .split("\n")
    .map((row) => row.trim().split(/\s+/).map(Number) as [number, number, number]);
  const own = new Set(pids);
  // A process is listed after the one that started it, unless the numbers have begun again.
  for (let before = 0; before !== own.size;) {
    before = own.size;
    for (const [pid, parent] of rows) if (own.has(parent)) own.add(pid);
  }
  return {
    at: Date.now(),
    processes: new Map(rows.filter(([pid]) => own.has(pid)).map(([pid, , kb]) => [pid, kb / 1024])),
  };
}
