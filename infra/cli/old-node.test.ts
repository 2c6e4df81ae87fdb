import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROOT } from "../base/layout.ts";

test("on Node 24, the command names the version that it needs", () => {
  const pretend = 'data:text/javascript,Object.defineProperty(process.versions, "node", { value: "24.21.0" })';
  const args = ["--import", pretend, join(ROOT, "infra/bin/mpreg.js"), "--version"];
  expect(spawnSync(process.execPath, args, { encoding: "utf8" })).toMatchObject({
    status: 1,
    stderr: expect.stringContaining("26 or later, and this is 24.21.0"),
  });
});
