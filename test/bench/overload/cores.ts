/** Keeps the generator off the servers' cores, so that offering more load does not take their CPU time. Needs `taskset`. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";

const allowed = (/^Cpus_allowed_list:\s*(\S+)/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1] ?? "0")
  .split(",")
  .flatMap((range) => {
    const [first = 0, last = first] = range.split("-").map(Number);
    return Array.from({ length: last - first + 1 }, (_, n) => first + n);
  });

export const CORES_NOTE =
  allowed.length > 1
    ? "All servers share one core, and the generator has another."
    : "The servers and the generator share the only core, so the shares are too low.";

/** Processes inherit the core of their parent. */
export async function onOwnCore<T>(startServers: () => Promise<T>): Promise<T> {
  moveTo(allowed[0]);
  try {
    return await startServers();
  } finally {
    moveTo(allowed[1] ?? allowed[0]);
  }
}

function moveTo(core = 0, tries = 3): void {
  try {
    execFileSync("taskset", ["--all-tasks", "--cpu-list", "--pid", String(core), String(process.pid)]);
  } catch (error) {
    // taskset gives up if a thread ends while it goes through them.
    if (tries === 1) throw error;
    moveTo(core, tries - 1);
  }
}
