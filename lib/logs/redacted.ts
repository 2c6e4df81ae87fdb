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

/** Applications put credentials into keys, so a match within a name stays only if it is an ordinary word. */
export function withoutCredentials<T>(value: T): T | string {
  if (typeof value !== "string" || !mayHaveSecret(value)) return value;
  return SECRETS.reduce<string>(
    (text, [secret]) => text.replace(secret, (found) => (isCredential(found) ? redacted(found) : found)),
    value,
  );
}

/** Such as `Support` or `git`. */
const SHORT_WORD = /^\p{L}{1,12}$/u;
/** Without a user, the password must be longer, because `Only` decodes to `:yr`. */
const USER_AND_PASSWORD = /^(?!.*[\p{C}\uFFFD])(.+:|:.{3})/su;

function isCredential(found: string): boolean {
  if (found.startsWith("eyJ")) return !SHORT_WORD.test(found.replaceAll(".", ""));
  const word = found.startsWith("//") ? found.slice(2, -1) : found.replace(/^\w+\s+/, "");
  return !SHORT_WORD.test(word) || USER_AND_PASSWORD.test(decoded(word));
}

/** Decodes the base64 at the beginning of a word. */
function decoded(text: string): string {
  const [groups = ""] = /^([a-z]{4})*([a-z]{2,3})?/i.exec(text) ?? [];
  return new TextDecoder().decode(Uint8Array.fromBase64(groups));
}
