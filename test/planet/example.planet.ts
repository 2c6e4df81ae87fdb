/** Checks the output of `npm run example`. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";

const EXAMPLE = join(import.meta.dirname, "../../examples/three-regions/main.ts");

test("the nearest service answers; when it is killed the next one does, and no request fails", async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [EXAMPLE]);
  const told = stdout.split("\n").map((line) => line.trim());
  expect(told.filter((line) => line.startsWith("Hello from"))).toEqual([
    "Hello from Frankfurt  (cluster greeter-Frankfurt)",
    "Hello from Dublin  (cluster greeter-Dublin)",
    "Hello from Frankfurt",
  ]);
  expect(stdout).toMatch(/ 0 of \d+ requests failed/);
});
