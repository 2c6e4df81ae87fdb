/**
 * Patterns of secrets, each with its replacement. No secret is logged on purpose, but an error message may quote one.
 */

const SECRETS: readonly (readonly [RegExp, string])[] = [
  // A JWT: three parts in base64url, the first of which is JSON.
  [/\beyJ[\w-]+\.[\w-]+\.[\w-]*/g, "[token]"],
  [/\b(bearer|basic)\s+[^\s"',]+/gi, "$1 [redacted]"],
  [/\/\/[^\s/@]+@/g, "//[redacted]@"],
];
/** Every match of `SECRETS` contains one of these, also after it was encoded as JSON. */
const SIGN_OF_SECRET = /eyJ|bearer|basic|@/i;

export function mayHaveSecret(text: string): boolean {
  return SIGN_OF_SECRET.test(text);
}

export function redacted<T>(value: T): T | string {
  if (typeof value !== "string" || !mayHaveSecret(value)) return value;
  return SECRETS.reduce<string>((text, [secret, instead]) => text.replace(secret, instead), value);
}

/** A name is logged as it is. But applications do put credentials into keys, so a complete one is still hidden. */
export function withoutCredentials<T>(value: T): T | string {
  if (typeof value !== "string" || !mayHaveSecret(value)) return value;
  return SECRETS.reduce<string>(
    (text, [secret]) => text.replace(secret, (found) => (isCredential(found) ? redacted(found) : found)),
    value,
  );
}

/** A word such as `Support` or `git` is too short for a random token. */
const RANDOM_TOKEN = /^(?=.*(\d|[a-z][A-Z]))[\w.~+/=-]{16,}/;

function isCredential(found: string): boolean {
  if (found.startsWith("eyJ")) return decoded(found).includes('"alg"');
  if (found.startsWith("//")) return found.includes(":") || RANDOM_TOKEN.test(found.slice(2));
  const [scheme = "", word = ""] = found.split(/\s+/);
  return /basic/i.test(scheme) ? /^[ -~]*:[ -~]*$|^[ -~]{4,}:/.test(decoded(word)) : RANDOM_TOKEN.test(word);
}

/** Decodes the base64 or base64url at the beginning of a text. */
function decoded(text: string): string {
  const [groups = ""] = /^([\w+/-]{4})*([\w+/-]{2,3})?/.exec(text) ?? [];
  return atob(groups.replaceAll("-", "+").replaceAll("_", "/"));
}
