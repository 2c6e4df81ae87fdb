import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command } from "commander";
import { expect, onTestFinished, test, vi } from "vitest";
import { destroyCommand } from "./destroy.ts";

vi.mock("../../files-to-deploy.ts", () => ({
  topologyToDeploy: async () => ({ federation: { name: "shop", regions: [] } }),
}));
vi.mock("../run/deploy-account.ts", async (original) => ({
  ...(await original<object>()),
  openAccount: () => Promise.reject(new Error("no account")),
}));

test.each([true, false])("destroy points to mpreg stop only if a planet runs: %s", async (isRunning) => {
  const dir = mkdtempSync(join(tmpdir(), "mpreg-destroy-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  if (isRunning) writeFileSync(join(dir, "federation.json"), JSON.stringify({ regions: [], supervisor: {}, wan: {} }));
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const run = destroyCommand(new Command()).parseAsync(["shop.yaml", "--state-dir", dir], { from: "user" });
  await expect(run).rejects.toThrow("no account");
  expect(/from Cloudflare.*mpreg stop/.test(write.mock.calls.join())).toBe(isRunning);
});
