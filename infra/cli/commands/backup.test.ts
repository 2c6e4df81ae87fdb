import { join } from "node:path";
import { expect, test } from "vitest";
import { programFor } from "../program.ts";
import { secretOf } from "./backup.ts";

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

test("an invalid key, a short passphrase and conflicting flags are rejected", async () => {
  await expect(secretOf({ keyFile: import.meta.filename })).rejects.toThrow("64 hexadecimal digits");
  process.env.A_PASSPHRASE = "short";
  await expect(secretOf({ passphraseEnv: "A_PASSPHRASE" })).rejects.toThrow("at least 12 characters");
  await expect(secretOf({ passphraseEnv: "A_PASSPHRASE", plain: true })).rejects.toThrow("exclude each other");
});
