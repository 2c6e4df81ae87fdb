import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ROOT } from "../base/layout.ts";

test("on Node 24, the installed command names the version that it needs", () => {
  const folder = mkdtempSync(join(tmpdir(), "mpreg-old-node-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  cpSync(join(ROOT, "infra/bin"), join(folder, "infra/bin"), { recursive: true });
  const pretend = 'data:text/javascript,Object.defineProperty(process.versions, "node", { value: "24.21.0" })';
  const args = ["--import", pretend, join(folder, "infra/bin/mpreg.js"), "--version"];
  expect(spawnSync(process.execPath, args, { encoding: "utf8" })).toMatchObject({
    status: 1,
    stderr: expect.stringContaining("26 or later, and this is 24.21.0"),
  });
});
