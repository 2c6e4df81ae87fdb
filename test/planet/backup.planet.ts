/** A planet is backed up, lost with all its disks, and restored; and the drill does the same beside one that runs. */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { LocalPlanet } from "./local-planet.ts";

const TOPOLOGY = join(import.meta.dirname, "three-regions.yaml");
const STARTED_WITHIN_MS = 180_000;

let planet: LocalPlanet;
let folder: string;
let sealed: readonly string[];

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "mpreg-backups-"));
  const key = join(folder, "key");
  await writeFile(key, "0123456789abcdef".repeat(4));
  sealed = [join(folder, "backup"), "--key-file", key];
  planet = await LocalPlanet.at(TOPOLOGY);
  await planet.start();
}, STARTED_WITHIN_MS);

afterAll(async () => {
  await planet?.remove();
  await rm(folder, { recursive: true, force: true });
});

interface Restored {
  readonly groups: readonly { readonly group: string; readonly keys: number; readonly written: number }[];
}

const KEYS = Array.from({ length: 300 }, (_, i) => `config/service-${i}`);

async function write(): Promise<number> {
  const put = { method: "PUT", role: "operator" } as const;
  const written = KEYS.map((key) => planet.call(null, `/api/state/${key}`, { ...put, body: { of: key } }));
  expect(new Set((await Promise.all(written)).map(({ status }) => status))).toEqual(new Set([201]));
  await planet.mpregJson("state", "put", "local", "here", "--scope", "eu-west");
  await planet.mpregJson("state", "put", "large", JSON.stringify("ü".repeat(30_000)));
  const { version } = await planet.mpregJson<{ version: number }>("state", "get", "large");
  return version;
}

test("after a total loss, a restore brings back the keys of every region and invalidates old versions", async () => {
  const version = await write();
  const summary = await planet.mpregJson<{ groups: readonly { group: string; keys: number }[] }>("backup", ...sealed);
  expect(Object.fromEntries(summary.groups.map(({ group, keys }) => [group, keys]))).toMatchObject({
    global: KEYS.length + 1,
    "eu-west": 1,
    "ap-southeast": 0,
  });
  expect(await planet.mpregJson("backup", ...sealed, "--inspect")).toEqual(summary);
  expect(await readFile(sealed[0] as string, "utf8")).not.toContain("service-7");
  await planet.mpregJson("state", "put", "local", "there", "--scope", "eu-west");
  expect(await planet.mpreg("restore", ...sealed)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("not_empty"),
  });

  await planet.remove();
  planet = await LocalPlanet.at(TOPOLOGY);
  await planet.start();
  const { groups } = await planet.mpregJson<Restored>("restore", ...sealed);
  expect(groups.map(({ group }) => group).at(-1)).toBe("global");
  expect(await planet.mpregJson("state", "get", "config/service-7", "--region", "ap-southeast")).toMatchObject({
    value: { of: "config/service-7" },
  });
  expect(await planet.mpregJson("state", "get", "local", "--scope", "eu-west")).toMatchObject({ value: "here" });
  const stale = await planet.mpreg("state", "put", "large", "1", "--if-version", String(version));
  expect(stale).toMatchObject({ code: 1, stderr: expect.stringContaining("version_mismatch") });
  const { entries } = await planet.mpregJson<{ entries: readonly { action: string }[] }>(
    "audit",
    "--action",
    "restore",
  );
  expect(entries.length).toBe(groups.length);
}, 600_000);

test("the drill restores into a planet of its own, finds every key as it was, and leaves nothing behind", async () => {
  const drill = await planet.mpregJson<{ ok: boolean; keys: number; phases: readonly { phase: string }[] }>("dr-drill");
  expect(drill).toMatchObject({ ok: true, keys: KEYS.length + 2, differences: [] });
  expect(drill.phases.map(({ phase }) => phase)).toEqual(["backup", "start", "restore", "compare"]);
}, 600_000);
