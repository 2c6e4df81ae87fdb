import { execFile, type PromiseWithChild } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";

function watched(everyMs: number, work: string): PromiseWithChild<unknown> {
  const module = JSON.stringify(new URL("./self-watch.ts", import.meta.url));
  // Like a node, the script opens its log first.
  const script = `import(${module}).then(({ killSelfIfFrozen }) => { process.stderr; killSelfIfFrozen(${everyMs}); ${work} })`;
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

test("a running supervisor is left alone, also while nothing reads its log, and the watch ends with it", async () => {
  const ended = watched(60, "console.error('x'.repeat(1e6)); setTimeout(() => console.log('done'), 1_500)");
  const { stdout, stderr } = ended.child;
  stderr?.pause();
  stdout?.once("data", () => stderr?.resume());
  expect(await ended.catch(({ signal }) => signal)).toMatchObject({ stdout: "done\n" });
});
