/**
 * Diagnoses YAML errors caused by pasted text, such as typographic quotes or unusual spaces. A cause is reported only
 * if repairing it makes the text parse.
 */
import { characterName } from "../input/typed-value.ts";
import type { YamlFault } from "./yaml-structure.ts";

interface Repair {
  readonly pattern: RegExp;
  readonly repaired: (found: string) => string;
  readonly reason: (found: string) => string;
}

const standsFor = (found: string, plain: string): string => `${characterName(found)} appears where YAML needs ${plain}`;

const REPAIRS: readonly Repair[] = [
  {
    pattern: /^[ \t]*(```|~~~).*$/gm,
    repaired: () => "",
    reason: (found) => `the line ${found.trim()} belongs to a Markdown document and not to the file: remove it`,
  },
  {
    pattern: /[^\S \t\r\n]|[\u200B-\u200F\u2060\uFEFF]/g,
    repaired: () => " ",
    reason: (found) => standsFor(found, "a plain space"),
  },
  {
    pattern: /^[ \t]*\/\/.*$/gm,
    repaired: () => "",
    reason: () => "// does not begin a comment: use #",
  },
  {
    // A variable must be quoted inside a flow mapping or if it contains ": ". Show only its name, because its default
    // may be secret.
    pattern: /(?<!["'\w$])\$\{\w[^{}\n]*\}/g,
    repaired: () => "X",
    reason: (found) => `the value with \${${/\w+/.exec(found)?.[0]}} needs quotes around it`,
  },
  { pattern: /[\u201C\u201D\u201E\u201F]/g, repaired: () => '"', reason: (found) => standsFor(found, 'a straight "') },
  { pattern: /[\u2018\u2019\u201A\u201B]/g, repaired: () => "'", reason: (found) => standsFor(found, "a straight '") },
];

/** Returns null if no known repair makes the text parse. */
export function causeOf(text: string, parses: (text: string) => boolean): YamlFault | null {
  let repairedText = text;
  for (const { pattern, repaired, reason } of REPAIRS) {
    const before = repairedText;
    repairedText = before.replace(pattern, repaired);
    if (repairedText === before || !parses(repairedText)) continue;
    const [first = null] = text.matchAll(pattern);
    return first && { offset: first.index, reason: reason(first[0]) };
  }
  return null;
}
