/**
 * Encrypts backup lines with a per-file key. Each line authenticates its number and whether it is the last, which
 * detects reordering and truncation.
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes, scryptSync } from "node:crypto";
import { z } from "zod";

const KEY_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
/** OWASP's recommended scrypt parameters. They take 128 MiB and a fraction of a second. */
const SCRYPT = { N: 2 ** 17, r: 8, p: 1 } as const;
const MAX_MEMORY = 256 * 1_024 * 1_024;

export type Secret = { readonly passphrase: string } | { readonly key: Buffer };

export const sealSchema = z.strictObject({
  cipher: z.literal("AES-256-GCM"),
  salt: z.string().regex(/^[0-9a-f]{32}$/),
  key: z.discriminatedUnion("from", [
    z.strictObject({
      from: z.literal("passphrase"),
      kdf: z.literal("scrypt"),
      N: z.literal(SCRYPT.N),
      r: z.literal(8),
      p: z.literal(1),
    }),
    z.strictObject({ from: z.literal("key"), kdf: z.literal("HKDF-SHA-256") }),
  ]),
});
export type SealHeader = z.output<typeof sealSchema>;

export function sealWith(secret: Secret): SealHeader {
  const key =
    "passphrase" in secret
      ? ({ from: "passphrase", kdf: "scrypt", ...SCRYPT } as const)
      : ({ from: "key", kdf: "HKDF-SHA-256" } as const);
  return { cipher: "AES-256-GCM", salt: randomBytes(16).toHex(), key };
}

export class Seal {
  readonly #key: Buffer;

  constructor({ salt }: SealHeader, secret: Secret) {
    const salted = Buffer.from(salt, "hex");
    this.#key =
      "passphrase" in secret
        ? scryptSync(secret.passphrase, salted, KEY_BYTES, { ...SCRYPT, maxmem: MAX_MEMORY })
        : Buffer.from(hkdfSync("sha256", secret.key, salted, "mpreg-backup", KEY_BYTES));
  }

  close(text: string, line: number, isLast: boolean): string {
    const nonce = randomBytes(NONCE_BYTES);
    const cipher = createCipheriv("aes-256-gcm", this.#key, nonce).setAAD(placeOf(line, isLast));
    return Buffer.concat([nonce, cipher.update(text, "utf8"), cipher.final(), cipher.getAuthTag()]).toBase64();
  }

  /** Decrypts a line. Returns null if the key is wrong or the line was modified or moved. */
  open(sealed: string, line: number, isLast: boolean): string | null {
    const bytes = Buffer.from(sealed, "base64");
    if (bytes.length < NONCE_BYTES + TAG_BYTES) return null;
    const decipher = createDecipheriv("aes-256-gcm", this.#key, bytes.subarray(0, NONCE_BYTES))
      .setAAD(placeOf(line, isLast))
      .setAuthTag(bytes.subarray(-TAG_BYTES));
    const opened = decipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES));
    try {
      return Buffer.concat([opened, decipher.final()]).toString("utf8");
    } catch {
      return null;
    }
  }
}

function placeOf(line: number, isLast: boolean): Buffer {
  return Buffer.from(`${line}${isLast ? " last" : ""}`);
}
