import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Applied } from "../../../../hub-core/apply/answers.ts";
import { withReceipts } from "./receipts.ts";

test("a folder sends its last receipt of each federation, and a pipeline sends none", async () => {
  const stateDir = await mkdtemp(join(tmpdir(), "mpreg-receipts-"));
  onTestFinished(() => rm(stateDir, { recursive: true }).then(() => void vi.unstubAllEnvs()));
  const sent: unknown[] = [];
  for (const [i, receipt] of ["7.1.1", "8.1.1", "7.2.2", "7.3.3", "7.4.4"].entries()) {
    vi.stubEnv("CI", String(i === 4));
    await withReceipts({ stateDir }, async (header) => {
      sent.push(header["x-mpreg-seen"]);
      return { receipt } as Applied;
    });
  }
  expect(sent).toEqual(["none", "7.1.1", "8.1.1,7.1.1", "7.2.2,8.1.1", "none"]);
});

test("a file that is applied from another folder keeps the receipts of its own", async () => {
  const root = await mkdtemp(join(tmpdir(), "mpreg-receipts-"));
  onTestFinished(() => rm(root, { recursive: true }).then(() => void vi.unstubAllEnvs()));
  vi.stubEnv("CI", "");
  const sent: unknown[] = [];
  const source = join(root, "old/sites.yaml");
  for (const [i, stateDir] of [
    join(root, "old/.mpreg"),
    ".mpreg",
    join(root, "old/.mpreg"),
    join(root, "chosen"),
  ].entries())
    await withReceipts({ stateDir, source }, async (header) => {
      sent.push(header["x-mpreg-seen"]);
      return { receipt: `7.${i}.${i}` } as Applied;
    });
  expect(sent).toEqual(["none", "7.0.0", "7.1.1", "none"]);
});
