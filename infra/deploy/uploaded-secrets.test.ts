import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readSecrets } from "./uploaded-secrets.ts";

test("a blank after = does not take the next line as the value, because wrangler does not", async () => {
  const folder = mkdtempSync(join(tmpdir(), "mpreg-secrets-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const secretsFile = join(folder, "secrets.env");
  writeFileSync(secretsFile, "CLOUDFLARE_API_TOKEN= \nMPREG_PEER_KEY=hush\n");
  const read = await readSecrets({ region: "eu", secretsFile } as Parameters<typeof readSecrets>[0], {}, null);
  expect(read?.values).toEqual({ CLOUDFLARE_API_TOKEN: "", MPREG_PEER_KEY: "hush" });
});
