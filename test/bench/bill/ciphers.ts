/** Runs the frequent calls of Web Crypto in this thread. Waiting for Node's other threads took a fifth of a run. */
import { createCipheriv, createDecipheriv, createHmac, KeyObject } from "node:crypto";

type Bytes = ArrayBuffer | Uint8Array;

interface Algorithm {
  readonly iv: Bytes;
  readonly additionalData?: Bytes;
}

const TAG_BYTES = 16;

/** Takes the name and the arguments of a method of `crypto.subtle`. Returns undefined if only Node's method can answer. */
export function cipherAtOnce(method: string, input: readonly unknown[]): ArrayBuffer | boolean | undefined {
  const [algorithm, key, first, second] = input as [Algorithm, unknown, Bytes, Bytes];
  if (!(key instanceof CryptoKey)) return undefined;
  const { name, hash, length } = key.algorithm as { name: string; hash: { name: string }; length: number };
  const secret = KeyObject.from(key as never);
  const data = new Uint8Array(first);
  if (name === "HMAC") {
    const hmac = createHmac(hash.name, secret);
    return method === "sign"
      ? joined(hmac.update(data).digest())
      : Buffer.compare(hmac.update(new Uint8Array(second)).digest(), data) === 0;
  }
  if (name !== "AES-GCM" || length !== 256 || algorithm.additionalData) return undefined;
  const iv = new Uint8Array(algorithm.iv);
  if (method === "encrypt") {
    const cipher = createCipheriv("aes-256-gcm", secret, iv);
    return joined(cipher.update(data), cipher.final(), cipher.getAuthTag());
  }
  const decipher = createDecipheriv("aes-256-gcm", secret, iv).setAuthTag(data.subarray(-TAG_BYTES));
  return joined(decipher.update(data.subarray(0, -TAG_BYTES)), decipher.final());
}

function joined(...parts: Uint8Array[]): ArrayBuffer {
  return new Uint8Array(Buffer.concat(parts)).buffer;
}
