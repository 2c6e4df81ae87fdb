import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { expectEarlierTunnels } from "./earlier-tunnels.ts";

test("the tunnels of 0.1.0 are expected back at the first start only", async () => {
  const storage = await mkdtemp(join(tmpdir(), "mpreg-tunnels-"));
  onTestFinished(() => rm(storage, { recursive: true }));
  await expectEarlierTunnels(storage);
  const id = "a1".repeat(32);
  await mkdir(join(storage, "tunnels"));
  for (const name of [id, "metadata"]) await writeFile(join(storage, "tunnels", `${name}.sqlite`), "");
  await expectEarlierTunnels(storage);
  const note = join(storage, `${id}.connected`);
  expect(await readFile(note, "utf8")).toBe("1");
  await rm(note);
  await expectEarlierTunnels(storage);
  expect(await readdir(storage)).toEqual(["tunnels"]);
});
