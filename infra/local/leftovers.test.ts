import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { isStillThere } from "../base/runtime/processes.ts";
import { endLeftovers, supervisorPid } from "./leftovers.ts";

test("a living supervisor is known by its command line, however narrow the terminal is", async () => {
  vi.stubEnv("COLUMNS", "20");
  const stateDir = await mkdtemp(join(tmpdir(), "mpreg-lock-"));
  const supervisor = spawn(process.execPath, ["-e", "console.log(); process.stdin.resume()", "x".repeat(200), "start"]);
  try {
    await once(supervisor.stdout, "data");
    await writeFile(join(stateDir, "supervisor.pid"), String(supervisor.pid));
    expect(await supervisorPid(stateDir)).toBe(supervisor.pid);
  } finally {
    supervisor.kill("SIGKILL");
    vi.unstubAllEnvs();
    await rm(stateDir, { recursive: true });
  }
});

test("a lock with our own pid is stale, and another live pid is the owner if its command line cannot be read", async () => {
  const own = process.pid;
  const parent = process.ppid;
  expect(await Promise.all([isStillThere(own, /./), isStillThere(parent, /./)])).toEqual([false, true]);
  expect(await isStillThere(parent, /no such command/)).toBe(false);
  vi.stubEnv("PATH", "/nowhere");
  expect(await isStillThere(parent, /no such command/)).toBe(!existsSync("/proc/self/cmdline"));
  vi.unstubAllEnvs();
});

test.runIf(existsSync("/proc/self"))(
  "an exited process that nobody has collected is gone, also without ps",
  async () => {
    const neverCollects = `fs.writeSync(1, String(child_process.spawn(process.execPath, ["-v"]).pid));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);`;
    const parent = spawn(process.execPath, ["-e", neverCollects]);
    vi.stubEnv("PATH", "/nowhere");
    try {
      const pid = Number(String(await once(parent.stdout, "data")));
      await expect.poll(() => readFile(`/proc/${pid}/status`, "utf8"), { timeout: 20_000 }).toContain("zombie");
      expect(await isStillThere(pid, /node/)).toBe(false);
    } finally {
      parent.kill("SIGKILL");
      vi.unstubAllEnvs();
    }
  },
);

test.each(["", '{ "name": "pla', "\0\0\0", "{}"])("the state file %j is cleared away", async (text) => {
  const stateDir = await mkdtemp(join(tmpdir(), "mpreg-lock-"));
  await writeFile(join(stateDir, "federation.json"), text);
  expect(await endLeftovers(stateDir)).toBe(0);
  expect(existsSync(join(stateDir, "federation.json"))).toBe(false);
  await rm(stateDir, { recursive: true });
});
