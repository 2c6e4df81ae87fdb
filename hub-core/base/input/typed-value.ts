/**
 * Reads short values that people type or paste. White space around a value is removed, and an invalid character is
 * refused. Quotes around it are removed only for the keys of files, for which the reference promises that.
 */

/**
 * - `token`: a JWT or another bearer token
 * - `secret`: a signing key or passphrase; it may have several lines, as `openssl rand -base64 64` prints them
 * - `url`
 * - `identifier`: one word, as the id of a hub
 * - `name`: one line that may have spaces, as the issuer of a token
 * - `subject`: the holder of a token; all quotes belong to it
 *
 * Straight quotes belong to the following kinds, as in an ETag:
 * - `header`: the value of an HTTP header
 * - `tag`
 * - `line`: free text on one line; nothing is removed from it
 * - `command`: free text for a shell; tabs and line breaks belong to it too
 */
export type TypedKind =
  "token" | "secret" | "url" | "identifier" | "name" | "subject" | "header" | "tag" | "line" | "command";

export type TypedValue =
  | { readonly ok: true; readonly value: string }
  /**
   * `reason` is worded to follow the value's name: "--token contains the character ” (U+201D) at
   * character 9 …".
   */
  | { readonly ok: false; readonly reason: string };

interface Rule {
  /** The name of this kind of value in error messages, such as "a token". */
  readonly called: string;
  readonly impossible: RegExp;
}

const NOT_IN_NAME = /(?! )[\s\p{C}\uFFFD\u201C\u201D\u201E\u201F]/u;
export const NOT_IN_SECRET = /(?![ \t\n])[\s\p{C}\uFFFD]|^[\u201C\u201D\u201E\u201F]|[\u201C\u201D\u201E\u201F]$/u;

const RULES: Readonly<Record<TypedKind, Rule>> = {
  token: { called: "a token", impossible: /[^A-Za-z0-9._~+/=-]/u },
  secret: { called: "a secret", impossible: NOT_IN_SECRET },
  url: { called: "a URL", impossible: /[\s\p{C}\uFFFD"<>`\u2010-\u201F\u2026\u2212]/u },
  identifier: { called: "an identifier", impossible: /[\s\p{C}\uFFFD"'`\u2010-\u201F\u2026\u2212]/u },
  name: { called: "a name", impossible: NOT_IN_NAME },
  subject: { called: "a subject", impossible: /[\p{Cc}\p{Cs}]/u },
  tag: { called: "a tag", impossible: NOT_IN_NAME },
  line: { called: "this text", impossible: NOT_IN_NAME },
  command: { called: "a command", impossible: /(?![ \t\n])[\s\p{C}\uFFFD\u201C\u201D\u201E\u201F]/u },
  header: { called: "a header", impossible: /[^\t -~\u00A1-\u00FF]/u },
};

/** Word processors may replace either quote of a pair with a typographic quote of any language. */
const DOUBLE_QUOTES = '"“”„‟«»＂';
const SINGLE_QUOTES = "'‘’‚‛‹›`´";
const STRAIGHT_QUOTES = "\"'`";
const WITH_STRAIGHT_QUOTES: readonly TypedKind[] = ["header", "tag", "command"];

/** Reads the value of a flag or a variable, which may be empty. */
export function typedValue(text: string, kind: TypedKind): TypedValue {
  return isInQuotes(text, kind) ? { ok: false, reason: IN_QUOTES } : fieldValue(text, kind);
}

export const IN_QUOTES = "has quotes around its value: remove them";

export function isInQuotes(text: string, kind: TypedKind): boolean {
  const characters = [...text];
  const { start, end } = bare(characters, () => false);
  return end - start >= 2 && isWrapped(characters, start, end, kind);
}

/** Returns the cleaned value of a file's key, which may be empty, or an error that names the first invalid character. */
export function fieldValue(text: string, kind: TypedKind): TypedValue {
  const { value, start } = cleaned(text, kind);
  const found = RULES[kind].impossible.exec(value);
  if (!found) return { ok: true, value };
  if (kind === "token" && /^(authorization:\s*)?bearer\s/i.test(value))
    return { ok: false, reason: "begins with a part of a header: write only the token, which follows Bearer" };
  const position = start + [...value.slice(0, found.index)].length + 1;
  return {
    ok: false,
    reason: `contains ${characterName(found[0])} at character ${position}, which ${RULES[kind].called} cannot have`,
  };
}

/** Small scripts use this, because it needs no rules. */
export function cleanedSecret(text: string): { value: string; start: number } {
  const characters = [...text];
  const { start, end } = bare(characters);
  return { value: characters.slice(start, end).join("").replace(/\r\n?/g, "\n"), start };
}

export function cleaned(text: string, kind: TypedKind): { value: string; start: number } {
  if (kind === "secret") return cleanedSecret(text);
  if (kind === "line") return { value: text, start: 0 };
  // Most values begin and end with a character that is never removed.
  if (/^[\w/]{2}$/.test(text.charAt(0) + text.slice(-1))) return { value: text, start: 0 };
  const characters = [...text];
  const { start, end } = bare(characters, (start, end) => isWrapped(characters, start, end, kind));
  if (kind === "command" && /^[ \t\n]*$/.test(characters.toSpliced(start, end - start).join("")))
    return { value: text, start: 0 };
  return { value: characters.slice(start, end).join(""), start };
}

/** Describes a character for an error message, for example "the character ” (U+201D)". */
export function characterName(character: string): string {
  const code = `U+${(character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0")}`;
  if (character === " ") return "a space";
  if (character === "\n") return "a line break";
  return /[\s\p{C}\p{M}]/u.test(character) ? `the invisible character ${code}` : `the character ${character} (${code})`;
}

interface Part {
  readonly start: number;
  readonly end: number;
}

/** Returns the range that remains after stripping surrounding white space, invisible characters and pairs of quotes. */
function bare(
  characters: readonly string[],
  isPair = (start: number, end: number): boolean => isQuoted(characters[start] ?? "", characters[end - 1] ?? ""),
): Part {
  let start = 0;
  let end = characters.length;
  for (;;) {
    while (start < end && isInvisible(characters[start])) start++;
    while (start < end && isInvisible(characters[end - 1])) end--;
    if (end - start < 2 || !isPair(start, end)) return { start, end };
    start++;
    end--;
  }
}

/** In `"a" and "b"`, the first and the last quote are no pair. In `""a""` and `'O'Brien'`, they are. */
function closesEarly(characters: readonly string[], start: number, end: number): boolean {
  const first = characters[start] ?? "";
  const second = characters[start + 1] ?? "";
  const last = characters[end - 1] ?? "";
  if (isInvisible(second) || isQuoted(second, second)) return false;
  const closing = characters.indexOf(last, start + 1);
  return characters.slice(closing + 1, end - 1).includes(first);
}

function isInvisible(character = ""): boolean {
  return /^[\s\p{Cc}\p{Cf}]$/u.test(character);
}

function isWrapped(characters: readonly string[], start: number, end: number, kind: TypedKind): boolean {
  const first = characters[start] ?? "";
  const last = characters[end - 1] ?? "";
  if (kind === "subject") return false;
  if (WITH_STRAIGHT_QUOTES.includes(kind) && STRAIGHT_QUOTES.includes(first) && STRAIGHT_QUOTES.includes(last))
    return false;
  return isQuoted(first, last) && !(kind === "name" && closesEarly(characters, start, end));
}

function isQuoted(first: string, last: string): boolean {
  return [DOUBLE_QUOTES, SINGLE_QUOTES].some((quotes) => quotes.includes(first) && quotes.includes(last));
}
