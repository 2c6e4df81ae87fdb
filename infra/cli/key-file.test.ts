import { generateKeyPairSync } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { readKeyFile } from "./key-file.ts";

const pair = generateKeyPairSync("ed25519");
const rsa = generateKeyPairSync("rsa", { modulusLength: 2_048 });
const elliptic = generateKeyPairSync("ec", { namedCurve: "prime256v1" });
const PEM = pair.privateKey.export({ type: "pkcs8", format: "pem" }).toString();
const JWK = { ...pair.privateKey.export({ format: "jwk" }), kid: "mine" };
const PUBLIC = pair.publicKey.export({ format: "jwk" });
const passphrase = { cipher: "aes-128-cbc", passphrase: "test" };

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "mpreg-key-"));
});
afterAll(() => rm(directory, { recursive: true }));

async function read(text: string | Buffer) {
  const file = join(directory, "key.pem");
  await writeFile(file, text);
  return readKeyFile(file, "token jwks");
}

test("a key is the same in every form in which people keep it", async () => {
  for (const text of [
    PEM,
    `\uFEFF${PEM.replaceAll("\n", "\r\n")}`,
    PEM.replace(/^/gm, "    "),
    JSON.stringify(PEM),
    Buffer.from(`\uFEFF${PEM}`, "utf16le"),
    JSON.stringify(JWK),
    JSON.stringify({ keys: [PUBLIC, JWK] }),
  ])
    expect((await read(text)).published.x).toBe(PUBLIC.x);
  expect((await read(JSON.stringify(JWK))).published.kid).toBe("mine");
  const older = [
    rsa.privateKey.export({ type: "pkcs1", format: "pem" }),
    elliptic.privateKey.export({ type: "sec1", format: "pem" }),
  ];
  expect(await Promise.all([read(older[0] as string)])).toMatchObject([{ signer: { alg: "RS256" } }]);
  expect(await read(older[1] as string)).toMatchObject({ signer: { alg: "ES256" } });
});

test.each([
  ["an encrypted key", pair.privateKey.export({ type: "pkcs8", format: "pem", ...passphrase }), "is encrypted"],
  ["an older encrypted key", rsa.privateKey.export({ type: "pkcs1", format: "pem", ...passphrase }), "is encrypted"],
  ["a public key", pair.publicKey.export({ type: "spki", format: "pem" }), "is a public key"],
  ["a certificate", "-----BEGIN CERTIFICATE-----\nMIIC\n-----END CERTIFICATE-----\n", "is a certificate"],
  ["a key of ssh-keygen", "-----BEGIN OPENSSH PRIVATE KEY-----\nb3Blbn\n-----END", "is in the format of ssh-keygen"],
  ["a public JWK", JSON.stringify(PUBLIC), "has only public keys"],
  ["two private keys", JSON.stringify({ keys: [JWK, JWK] }), "has 2 private keys"],
  ["a damaged JWK", JSON.stringify({ ...JWK, crv: "none" }), "has no private key"],
  ["another text", "hello", "has no private key"],
])("%s is named, and no advice writes over a file", async (_, text, said) => {
  const refusal = await read(text.toString()).then(String, (error: Error) => error.message);
  expect(refusal).toContain(`key.pem ${said}`);
  expect(refusal).not.toContain(JWK.d);
  const [, written] = /-out (\S+)/.exec(refusal) ?? [];
  expect(written !== undefined && existsSync(written)).toBe(false);
});
