/** The subject or the id of a token. Any issuer may have chosen it, and an admin must still be able to type it. */
import { hash32 } from "../random.ts";
import { cutToBytes } from "./cut-to-bytes.ts";
import { cleaned } from "./typed-value.ts";

/** The key of a revocation has 512 bytes, which include its prefix. */
const MAX_BYTES = 489;
const KEPT_BYTES = 128;
const CONTROL = /[\p{Cc}\p{Cs}]/gu;

/** Revocations compare names in this form. A control character within the name becomes `?`, as commands print it. */
export function comparedName(name: string): string {
  const plain = (cleaned(name, "subject").value || name).replace(CONTROL, "?").normalize();
  return fitsKey(plain) ? plain : `${cutToBytes(plain, KEPT_BYTES)}…${hash32(plain).toString(16)}`;
}

/** The name in the key of a revocation. It is exact where possible, so that an admin finds it as it was written. */
export function storedName(name: string): string {
  return fitsKey(name) ? name : comparedName(name);
}

function fitsKey(name: string): boolean {
  return name.search(CONTROL) < 0 && cutToBytes(name, MAX_BYTES) === name;
}
