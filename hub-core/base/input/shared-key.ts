/**
 * Normalises shared HS256 keys from files and variables. The first release treated a trailing line break as part of the
 * key, and regions are updated at different times. Tokens are therefore signed as in that release, and verified with
 * and without the line break.
 */
import { cleanedSecret, NOT_IN_SECRET } from "./typed-value.ts";

const LINE_BREAK = /^\r?\n$/;

/** Strips surrounding white space and quotes from a key. A key with invalid characters is returned unchanged. */
export function bareKey(written: string): string {
  const { value } = cleanedSecret(written);
  return NOT_IN_SECRET.test(value) ? written : value;
}

/**
 * Returns the key to sign with. It keeps a trailing line break if `written`, or a form of the same key in `earlier`,
 * has one.
 */
export function signingKey(written: string, earlier: readonly string[] = []): string {
  const bare = bareKey(written);
  const isBroken = (key: string): boolean => key.startsWith(bare) && LINE_BREAK.test(key.slice(bare.length));
  return [written, ...earlier].find(isBroken) ?? bare;
}

/** Returns every form of the key that is accepted for verification, the stripped form first. An empty key has none. */
export function acceptedKeys(written: string): readonly string[] {
  const bare = bareKey(written);
  return bare === "" ? [] : [...new Set([bare, `${bare}\n`, `${bare}\r\n`, written])];
}
