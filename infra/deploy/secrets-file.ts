/**
 * Reads lines of NAME=value with dotenv, as wrangler does when it uploads the same file. dotenv reports no mistakes, and
 * cuts or extends some values, so a value must equal what its line spells. No message quotes a value.
 */
import { parse } from "dotenv";
import type { Environment } from "../../hub-core/base/config/variables.ts";

interface Secrets {
  readonly values: ReadonlyMap<string, string>;
  /** Each begins with the number of its line, as do the warnings. */
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

/** One line, or several if quotes span them. */
const ENTRY = /[ \t]*(?:(?:export[ \t]+)?([\w.-]+)[ \t]*=(?:[ \t]*(["'`])(.*?)\2)?)?([^\n]*)\n/gs;

const UNCLEAR =
  "has a #, a quote or a \\ that programs read differently. Put the whole value in quotes of a kind that it does not contain, preferably single ones";

/** dotenv also ends a line at U+2028 and U+2029, and looks for entries inside a value whose quotes do not match. */
const HIDES_ENTRY =
  "wrangler would find another NAME=value here, after an invisible line break or a quote without its partner. Type the line again";

/** The default parser takes quadratic time for empty lines. */
const FAST = { fast: true };

/** Leaves out the variables that `env` sets. */
export function parseSecrets(text: string, env: Environment): Secrets {
  const spelled = new Map<string, { readonly line: number; readonly value: string }>();
  const hiding: string[] = [];
  const errors: string[] = [];
  const warnings: string[] = [];
  let next = 1;
  for (const [entry, name, quote, quoted, tail = ""] of `${text}\n`.replace(/\r\n?/g, "\n").matchAll(ENTRY)) {
    const line = next;
    next += entry.split("\n").length - 1;
    const rest = tail.replace(/\s#.*/, "").trim();
    if (name === undefined && /^[^#]/.test(rest))
      errors.push(`${line}: this line is not NAME=value. Correct or remove it`);
    if (Object.keys(parse(entry, FAST)).some((found) => found !== name)) hiding.push(`${line}: ${HIDES_ENTRY}`);
    if (name === undefined || env[name]) continue;
    const value = quoted ?? rest;
    if (quote !== "'" && /\$[\w{($]|[\\`]/.test(value))
      warnings.push(
        `${line}: ${name} has a $, \\ or \`, which a shell may read differently. Write the exact value in single quotes`,
      );
    if (spelled.get(name)?.value) warnings.push(`${line}: ${name} is set again, which replaces its earlier value`);
    if (quote === undefined ? /^["'`]/.test(rest) : rest !== "") errors.push(`${line}: ${name} ${UNCLEAR}`);
    else spelled.set(name, { line, value: quote === '"' ? value.replaceAll("\\n", "\n") : value });
  }
  const read = parse(text, FAST);
  const values = new Map<string, string>();
  for (const [name, { line, value }] of spelled) {
    if (read[name] === value) values.set(name, value);
    else errors.push(`${line}: ${name} ${UNCLEAR}`);
  }
  return { values, errors: errors.length > 0 ? errors : hiding, warnings };
}
