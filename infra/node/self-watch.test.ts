import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";

function watched(everyMs: number, work: string): Promise<unknown> {
  const module = JSON.stringify(new URL("./self-watch.ts", import.meta.url));
  const script = `import(${module}).then(({ killSelfIfFrozen }) => { killSelfIfFrozen(${everyMs}); ${work} })`;
  return promisify(execFile)(process.execPath, ["-e", script]);
}

test("a frozen supervisor is killed, and the log says why", async () => {
  await expect(
    watched(5, "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20_000)"),
  ).rejects.toMatchObject({
    signal: "SIGKILL",
    stderr: expect.stringContaining("stopped responding"),
  });
});

test("a running supervisor is left alone, and the watch ends with it", async () => {
  await expect(watched(60, "setTimeout(() => console.log('done'), 1_500)")).resolves.toMatchObject({
    stdout: "done\n",
  });
});
