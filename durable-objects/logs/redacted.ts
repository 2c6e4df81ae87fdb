/**
 * Patterns of secrets, each with its replacement. No secret is logged on purpose, but an error message may quote one.
 */

const SECRETS: readonly (readonly [RegExp, string])[] = [
  // A JWT: three parts in base64url, the first of which is JSON.
  [/\beyJ[\w-]+\.[\w-]+\.[\w-]*/g, "[token]"],
  [/\b(bearer|basic)\s+[^\s"',]+/gi, "$1 [redacted]"],
  [/\/\/[^\s/@]+@/g, "//[redacted]@"],
];
/** Every write logs a line, and one search is much cheaper than three replacements. */
const ANY_SECRET = new RegExp(SECRETS.map(([secret]) => secret.source).join("|"), "i");

export function redacted<T>(value: T): T | string {
  if (typeof value !== "string" || !ANY_SECRET.test(value)) return value;
  return SECRETS.reduce<string>((text, [secret, instead]) => text.replace(secret, instead), value);
}
