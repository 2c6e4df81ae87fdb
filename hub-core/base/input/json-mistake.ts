/** Explains JSON syntax errors in readable terms, with line and column. */
import { characterName } from "./typed-value.ts";

export interface JsonMistake {
  readonly line: number;
  readonly column: number;
  readonly reason: string;
}

const QUOTES = /[\u201C\u201D\u201E\u201F\u00AB\u00BB\u2018\u2019\u201A\u201B'`\u00B4]/;

/** Locates and explains the `error` that `JSON.parse` threw for `text`. */
export function jsonMistake(text: string, error: SyntaxError): JsonMistake {
  const at = /^Unterminated string/.test(error.message) ? openQuote(text) : positionOf(text, error);
  return { ...placeOf(text, at), reason: reasonAt(text, at, error) };
}

/** Finds the first duplicate property name within an object of a valid JSON text. Returns null if there is none. */
export function repeatedName(text: string): JsonMistake | null {
  const names: Set<string>[] = [];
  for (const { 0: token, 1: name = "", 2: colon, index } of text.matchAll(/("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[{}]/g)) {
    if (token === "{") names.push(new Set());
    else if (token === "}") names.pop();
    else if (colon !== undefined) {
      const known = names.at(-1);
      const key = JSON.parse(name) as string;
      if (known?.has(key)) return { ...placeOf(text, index), reason: `the name ${name} is there twice in one object` };
      known?.add(key);
    }
  }
  return null;
}

function placeOf(text: string, at: number): { readonly line: number; readonly column: number } {
  const lines = text.slice(0, at).split("\n");
  return { line: lines.length, column: (lines.at(-1) ?? "").length + 1 };
}

/**
 * V8 reports the position of every error except an unexpected token. That position is found by binary search, because a
 * prefix of the text fails with the same message only if it contains the token.
 */
function positionOf(text: string, { message }: SyntaxError): number {
  const told = /at position (\d+)/.exec(message);
  if (told) return Number(told[1]);
  let good = 0;
  let bad = text.length + 1;
  while (bad - good > 1) {
    const middle = Math.floor((good + bad) / 2);
    if (hasUnexpectedToken(text.slice(0, middle))) bad = middle;
    else good = middle;
  }
  // Point to the start of the word. In `tru,` V8 blames the comma, but the error is `tru`.
  return good - (/[A-Za-z]*$/.exec(text.slice(Math.max(0, good - 40), good))?.[0].length ?? 0);
}

function hasUnexpectedToken(text: string): boolean {
  try {
    JSON.parse(text);
    return false;
  } catch (error) {
    return /^Unexpected token/.test(String((error as Error).message));
  }
}

/** Returns the position of the opening quote of the unterminated string. */
function openQuote(text: string): number {
  return text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"/gs, (string) => " ".repeat(string.length)).indexOf('"');
}

function reasonAt(text: string, at: number, { message }: SyntaxError): string {
  const character = String.fromCodePoint(text.codePointAt(at) ?? 0);
  const before = text.slice(0, at).trimEnd().at(-1);
  if (at >= text.length) return "the text ends before the value is complete";
  if (character === '"' && /^Unterminated/.test(message)) {
    const typographic = /[\u201C\u201D\u201E\u201F\u00AB\u00BB]/.exec(text.slice(at))?.[0];
    const hint = typographic === undefined ? "" : `: ${characterName(typographic)} does not end it`;
    return `the string that begins here has no closing quotation mark${hint}`;
  }
  if (before === "," && /[}\]]/.test(character)) return `there is a comma before the closing ${character}: remove it`;
  if (QUOTES.test(character)) return `${characterName(character)} in the place of a straight double one (")`;
  if (/[/#]/.test(character)) return "JSON has no comments";
  if (/^Unexpected token/.test(message) && /[,:}\]]/.test(character))
    return `a value is missing before the ${character}`;
  if (/[^!-~]/.test(character)) return `${characterName(character)} is not allowed here`;
  const word = /^[A-Za-z_$][\w$.-]*/.exec(text.slice(at, at + 40))?.[0];
  if (word !== undefined && !/after|escape/i.test(message))
    return `${word} is no JSON value: text and names need double quotation marks`;
  const expected = message.replace(/( in JSON)? at position.*|, .*/s, "");
  return `${expected.charAt(0).toLowerCase()}${expected.slice(1)}, found ${character}`;
}
