import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";

test("a command gives each address of a name enough time for a round trip around the world", () => {
  const report =
    'import net from "node:net"; process.on("exit", () => console.log(String(net.getDefaultAutoSelectFamilyAttemptTimeout())))';
  const args = ["--import", `data:text/javascript,${report}`, join(import.meta.dirname, "main.ts"), "--version"];
  expect(String(execFileSync(process.execPath, args))).toMatch(/^1000$/m);
});
