import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { writeJson } from "../../../infra/base/runtime/files.ts";
import { fingerprintOf, loadSecrets } from "../../../infra/base/runtime/secrets.ts";
import { programFor } from "../../../infra/cli/program.ts";

let stateDir: string;
beforeEach(async () => {
  stateDir = await mkdtemp(join(tmpdir(), "mpreg-rotate-"));
  vi.spyOn(process.stdout, "write").mockReturnValue(true);
});
afterEach(async () => {
  vi.restoreAllMocks();
  await rm(stateDir, { recursive: true });
});

/** The key with which each region was last started. */
const started = new Map<string, string>();
async function start(...regions: readonly string[]): Promise<void> {
  const { peerKey } = await loadSecrets(stateDir);
  for (const region of regions) started.set(region, fingerprintOf(peerKey));
  const all = [...started].map(([region, peer_key]) => ({ region, peer_key, state: "running" }));
  await writeJson(join(stateDir, "federation.json"), { regions: all });
}

async function rotate(...more: readonly string[]): Promise<void> {
  const args = ["rotate-key", "--state-dir", stateDir, ...more];
  await (await programFor(args)).parseAsync(args, { from: "user" });
}

test("a change is finished once every region has the new key, and then another may begin", async () => {
  await start("east", "west");
  await rotate();
  await expect(rotate()).rejects.toThrow("not finished");
  await start("east");
  await expect(rotate("--finish")).rejects.toThrow(/^west would be locked out/);
  expect(await loadSecrets(stateDir)).toHaveProperty("previousPeerKey");
  await start("west");
  await rotate("--finish");
  await rotate();
});
