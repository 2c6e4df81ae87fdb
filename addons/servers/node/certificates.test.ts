import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { selfSigned } from "../../../test/hubs/certificates.ts";
import { type Certificates, readCertificates, renewal } from "./certificates.ts";

const directory = mkdtempSync(join(tmpdir(), "mpreg-certificates-"));
const text = (file: string): string => readFileSync(join(directory, file), "utf8");
const read = (cert: string, key: string, ca: string | null = null): Promise<Certificates> =>
  readCertificates({ keyPair: { cert, key }, ca }, join(directory, "node.yaml"));

beforeAll(async () => {
  for (const name of ["a", "b"]) {
    const { cert, key } = await selfSigned({ hosts: [name], days: 1 });
    writeFileSync(join(directory, `${name}.pem`), cert);
    writeFileSync(join(directory, `${name}.key`), key);
  }
  writeFileSync(join(directory, "half.pem"), text("a.pem") + text("b.pem").slice(0, 200));
});
afterEach(() => vi.useRealTimers());
afterAll(() => rmSync(directory, { recursive: true }));

test("one file may hold the key, several certificates and comments, with Windows line ends", async () => {
  const all = `\uFEFF# bundle\n${text("a.key")}${text("a.pem")}# issuer\n${text("b.pem")}`;
  writeFileSync(join(directory, "all.pem"), all.replaceAll("\n", "\r\n"));
  expect(await read("all.pem", "all.pem", "all.pem")).toEqual({
    keyPair: { cert: text("a.pem") + text("b.pem"), key: text("a.key") },
    authorities: [text("a.pem"), text("b.pem")],
  });
});

test.each([
  ["missing.pem", "a.key", /cert_file: there is no file/],
  ["a.key", "a.key", /cert_file: .* must contain complete certificates/],
  ["half.pem", "a.key", /cert_file: .* must contain complete certificates/],
  ["a.pem", "a.pem", /key_file: .* must contain a private key/],
  ["a.pem", "b.key", /key_file: .* is not the key of/],
])("%s with %s is refused", (cert, key, message) => expect(read(cert, key)).rejects.toThrow(message));

test("an expired certificate is refused", async () => {
  vi.setSystemTime(Date.now() + 2 * 86_400_000);
  await expect(read("a.pem", "a.key")).rejects.toThrow("expired on");
});

test("a renewal waits for the matching key, and reports the mismatch once", async () => {
  const keys = ["a.key", "a.key", "a.key", "a.key"];
  const log = vi.fn();
  const watch = {
    read: () => read("b.pem", keys.pop() ?? "b.key"),
    everyMs: 1,
    log,
    signal: new AbortController().signal,
  };
  expect(await renewal(await read("a.pem", "a.key"), watch)).toEqual(await read("b.pem", "b.key"));
  expect(log.mock.calls).toEqual([["error", expect.stringContaining("keeps the certificates that it has")]]);
});
