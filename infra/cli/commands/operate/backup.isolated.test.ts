import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { checksumOf } from "../../backup/documents.ts";
import { programFor } from "../../program.ts";
import { testEdge } from "../edge.test-helper.ts";
import { secretOf } from "./backup.ts";

const edge = testEdge();
const run = async (...args: readonly string[]) =>
  (await programFor(args)).parseAsync([...args, "--url", "http://127.0.0.1:1"], { from: "user" });

test("an unencrypted backup requires --plain", async () => {
  await expect(run("backup", "/nowhere/file")).rejects.toThrow("pass --plain");
  await expect(run("backup", join(import.meta.dirname, "none"), "--plain")).rejects.toThrow("does not answer");
});

test("an unusable backup path is reported before any request", async () => {
  await expect(run("backup", "/nowhere/file", "--plain")).rejects.toThrow("there is no directory /nowhere");
  await expect(run("backup", import.meta.dirname, "--plain")).rejects.toThrow("name a file in it");
  await expect(run("backup", import.meta.dirname, "--inspect")).rejects.toThrow("is a directory, not a file");
  await expect(run("restore", "/nowhere/file", "--token", "t")).rejects.toThrow("there is no file /nowhere/file");
  await expect(secretOf({ keyFile: "/nowhere/key" })).rejects.toThrow("there is no file /nowhere/key");
});

test("a backup replaces neither its key nor a join file, and an empty one no data", async () => {
  const folder = await mkdtemp(join(tmpdir(), "mpreg-backup-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const file = join(folder, "nightly");
  const keyFile = join(folder, "key");
  await writeFile(keyFile, "1".repeat(64));
  const backUp = async (path: string, ...names: string[]): Promise<string | undefined> => {
    const at = "2026-05-01T10:00:00.000Z";
    const keys = names.map((key) => ({ key, value: 1 }));
    const groups = [{ group: "global", revision: 1, taken_at: at, keys, leased_keys: 0 }];
    const about = { format: "mpreg-backup", version: 1, federation: "f", federation_groups: ["global"] };
    edge.says = ({ url, text }) => {
      // An edge of 0.6.0 has no route for pages.
      if (url !== "/admin/backup") return [404, { status: 404, code: "not_found" }];
      const asked: { groups: string[]; sections: string[] } = JSON.parse(text);
      const taken = asked.groups.length > 0 ? groups : [];
      const empty = {
        cursor: null,
        next_cursor: null,
        entries: [],
        left_out: 0,
        failed_hubs: [],
        checksum: checksumOf([null, null, []]),
      };
      const sections = Object.fromEntries(asked.sections.map((name) => [name, empty]));
      return [200, { ...about, created_at: at, groups: taken, checksum: checksumOf(taken), ...sections }];
    };
    return (await edge.run("backup", path, "--key-file", keyFile)).error?.message;
  };
  expect(await backUp(keyFile, "a")).toContain("is not a backup");
  expect(await backUp(join(folder, "london.join"), "a")).toContain("is not a backup");
  await writeFile(file, "compressed by a script");
  expect(await backUp(file)).toContain("add --yes");
  vi.stubEnv("MPREG_CONFIRM", "0");
  onTestFinished(() => void vi.unstubAllEnvs());
  for (const names of [[], [], ["a", "b"], ["a"]]) expect(await backUp(file, ...names)).toBeUndefined();
  const before = await readFile(file, "utf8");
  expect(await backUp(file)).toContain("the federation is empty");
  expect(await readFile(file, "utf8")).toBe(before);
});

test("an invalid key, a short passphrase and conflicting flags are rejected", async () => {
  await expect(secretOf({ keyFile: import.meta.filename })).rejects.toThrow(/holds no key.*64 hexadecimal digits/);
  process.env.A_PASSPHRASE = "short";
  await expect(secretOf({ passphraseEnv: "A_PASSPHRASE" })).rejects.toThrow("at least 12 characters");
  await expect(secretOf({ passphraseEnv: "A_PASSPHRASE", plain: true })).rejects.toThrow("exclude each other");
});

test("a backup asks for the logs of all groups, and is partial without the records of a failed hub", async () => {
  const folder = await mkdtemp(join(tmpdir(), "mpreg-backup-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const at = "2026-05-01T10:00:00.000Z";
  const about = {
    format: "mpreg-backup",
    version: 2,
    federation: "f",
    federation_groups: ["global", "eu"],
    created_at: at,
  };
  const empty = { cursor: null, next_cursor: null, entries: [], left_out: 0, checksum: checksumOf([null, null, []]) };
  edge.says = ({ body, url }) => {
    if (url.endsWith("/group")) return [404, { status: 404, code: "not_found" }];
    const asked = body as { groups: string[]; sections: string[] };
    const groups = asked.groups.map((group) => ({ group, revision: 1, taken_at: at, keys: [], leased_keys: 0 }));
    const pages = asked.sections.map((name) => [name, { ...empty, failed_hubs: ["dead"], missing_hubs: ["dead"] }]);
    const log_ends = Object.fromEntries(asked.groups.map((group) => [`hub-${group}`, 5]));
    return [200, { ...about, groups, checksum: checksumOf(groups), log_ends, ...Object.fromEntries(pages) }];
  };
  const { error } = await edge.run("backup", join(folder, "nightly"), "--plain");
  expect(error?.message).toContain("lack the records of dead");
  expect(await readdir(folder)).toEqual(["nightly.partial"]);
  expect(edge.asked.at(-1)?.body).toMatchObject({ log_ends: { "hub-global": 5, "hub-eu": 5 } });
});
