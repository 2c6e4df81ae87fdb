/** The resources that processes and their descendants use. Needs Linux. The fields are described in proc_pid_stat(5). */
import { readdirSync, readFileSync } from "node:fs";

const MS_PER_TICK = 10;
const PAGES_PER_MIB = 256;
/** A node starts these at any time, and they end by themselves. */
const SHORT_LIVED = ["fallocate", "sleep"];
/** PF_FORKNOEXEC: the process has not started its program yet, and so still has its parent's name. */
const FORKED_ONLY = 0x40;

export interface ProcessUse {
  /** User and system time. */
  readonly cpuMs: number;
  readonly residentMiB: number;
  /** Leaves out short-lived processes, so that a change of this list means a restart or a crash. */
  readonly pids: readonly number[];
}

export function processUse(roots: readonly number[]): ProcessUse {
  const processes = readdirSync("/proc").flatMap((name) => {
    try {
      const [, program = "", rest = ""] =
        /\((.*)\) (.*)/s.exec(readFileSync(`/proc/${Number(name)}/stat`, "utf8")) ?? [];
      const fields = rest.split(" ").map(Number);
      const [parent = 0, flags = 0, user = 0, system = 0, pages = 0] = [1, 6, 11, 12, 21].map((at) => fields[at]);
      const isShortLived = SHORT_LIVED.includes(program) || (flags & FORKED_ONLY) !== 0;
      return [{ pid: Number(name), parent, ticks: user + system, pages, isShortLived }];
    } catch {
      // The entry is not a process, or the process has ended.
      return [];
    }
  });
  const family = new Set(roots);
  for (const member of family) for (const { pid, parent } of processes) if (parent === member) family.add(pid);
  const members = processes.filter(({ pid }) => family.has(pid));
  return {
    cpuMs: MS_PER_TICK * members.reduce((sum, { ticks }) => sum + ticks, 0),
    residentMiB: members.reduce((sum, { pages }) => sum + pages, 0) / PAGES_PER_MIB,
    pids: members.filter(({ isShortLived }) => !isShortLived).map(({ pid }) => pid),
  };
}
