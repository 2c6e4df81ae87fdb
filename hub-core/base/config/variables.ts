/**
 * Substitutes environment variables in shell notation: `${X}`, `${X:-default}`, `${X-default}`, `${X:?message}` and
 * `${X?message}`. `$$` escapes a dollar sign. In secrets it does so only where a single `$` would start a variable,
 * because earlier releases kept `$$` as part of the key.
 */

import type { TextField, Variables } from "../input/text-fields.ts";
import { MAX_ERRORS } from "./config-error.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

export interface VariableFault {
  /** The part of the source text that could not be substituted. */
  readonly written: string;
  readonly expected: string;
  /** Error text that follows the key's name, such as "needs the environment variable X". */
  readonly reason: string;
}

export interface Filled {
  readonly text: string;
  readonly faults: readonly VariableFault[];
}

export interface NamedVariable {
  readonly name: string;
  /** True if the reference has no default. */
  readonly isNeeded: boolean;
}

interface Reference {
  readonly name: string;
  /** The shell operator after the name (`:-`, `-`, `:?` or `?`), or an empty string. */
  readonly operator: string;
  readonly word: string;
}

/** Maximum depth of variables nested in defaults. */
const MAX_NESTING = 8;
/** Maximum length of one value with its variables substituted. */
const MAX_LENGTH = 1_048_576;
const REFERENCE = /^([A-Za-z_][A-Za-z0-9_]*)(?:(:?[-?])(.*))?$/s;
const BARE = /\$([A-Za-z_][A-Za-z0-9_]*)/y;
const PASS_AS_IS = "to use this text literally, pass it in an environment variable";
const TOO_LONG: VariableFault = {
  written: "a long text",
  expected: `at most ${MAX_LENGTH} characters`,
  reason: `has more than ${MAX_LENGTH} characters with its variables filled in`,
};

const SECRET_KEY = /secret|password|passphrase|credential|private(?!_networks)|header|^token$/i;

/** Metadata has no schema that could declare a password, and deployed files rely on these keys to keep `pa$$word`. */
export function undeclaredField(path: readonly PropertyKey[]): Pick<TextField, "variables"> {
  return { variables: path.some((step) => SECRET_KEY.test(String(step))) ? "password" : "strict" };
}

/** Reads the text of a file as its field declares. Values that are no text, such as numbers, have no `field`. */
export function expanded(
  written: string,
  env: Environment,
  field?: Pick<TextField, "variables"> & Partial<TextField>,
): Filled {
  const { variables = "strict", form } = field ?? {};
  if (variables === "none") return { text: written, faults: [] };
  const placeholder = form === null ? null : foreignPlaceholder(written, variables);
  const { text, faults } = fillVariables(written, env, variables);
  return { text, faults: placeholder ? [placeholder, ...faults] : faults };
}

export function fillVariables(text: string, env: Environment, variables: Variables = "strict", nesting = 0): Filled {
  const faults: VariableFault[] = [];
  let filled = "";
  let from = 0;
  for (;;) {
    const at = text.indexOf("$", from);
    if (at < 0 || faults.length > MAX_ERRORS) return { text: filled + text.slice(from), faults };
    if (filled.length > MAX_LENGTH) return { text: "", faults: [TOO_LONG] };
    filled += text.slice(from, at);
    from = at + 1;
    if (text[from] === "$") {
      filled += variables === "password" && !isEscape(text, at) ? "$$" : "$";
      from++;
    } else if (text[from] === "{") {
      const end = closingBrace(text, from);
      const written = text.slice(at, end + 1 || undefined);
      const value =
        end < 0
          ? fault(quotable(written, variables), "has no } at its end")
          : filledIn(written, env, variables, nesting);
      filled += value.text;
      faults.push(...value.faults);
      from = at + written.length;
    } else {
      const name = bareName(text, at, env, variables);
      if (name !== null) faults.push(withoutBraces(name));
      filled += "$";
    }
  }
}

/** In a secret, `$$` is an escape only before a brace or before a name that makes up the whole value. */
function isEscape(text: string, at: number): boolean {
  return text[at + 2] === "{" || /^\s*\$\$[A-Z_][A-Z0-9_]*\s*$/.test(text);
}

/** Returns all variables that `text` refers to, including those in defaults. */
export function namedVariables(text: string, nesting = 0): NamedVariable[] {
  const found: NamedVariable[] = [];
  for (let at = text.indexOf("$"); at >= 0; at = text.indexOf("$", at)) {
    if (text[at + 1] !== "{") {
      at += text[at + 1] === "$" ? 2 : 1;
      continue;
    }
    const end = closingBrace(text, at + 1);
    if (end < 0) break;
    const { name, operator, word } = referenceIn(text.slice(at, end + 1)) ?? { name: null, operator: "", word: "" };
    const hasDefault = operator.endsWith("-");
    if (name !== null) found.push({ name, isNeeded: !hasDefault });
    if (hasDefault && nesting < MAX_NESTING)
      for (const inner of namedVariables(word, nesting + 1)) found.push({ ...inner, isNeeded: false });
    at = end + 1;
  }
  return found;
}

/** Placeholder syntax of template engines, shells and PowerShell. */
const FOREIGN = /\{\{[^{}]*\}\}|<%[\w\s.,:$@|'"()[\]=-]*%>|#\{\s*[\w.]+\s*\}|\$\([\w. /-]+\)|(?<!\$)\$env:\w+/i;
/**
 * Patterns that count as placeholders only if they are the whole value, because a secret may contain them: `$(<
 * key.txt)`, `%KEY%`, `@KEY@`, `<your-key>`.
 */
const FOREIGN_WHOLE = /^(?:\$\(.+\)|([%@]|__)[A-Z][A-Z0-9_]*\1|<[A-Za-z]+(?:[ _-][A-Za-z]+)+>)$/s;

/** Reports a placeholder that another tool should have substituted, or returns null. */
export function foreignPlaceholder(text: string, variables: Variables): VariableFault | null {
  const [written] =
    FOREIGN.exec(text) ??
    FOREIGN_WHOLE.exec(text.trim()) ??
    // Match %NAME%, but not the percent-encoding of URLs.
    (variables !== "strict" ? null : /%(?![0-9A-Fa-f]{2})[A-Za-z_]\w*%/.exec(text)) ??
    [];
  if (written === undefined) return null;
  const expected = `a value, or a variable written as \${NAME}`;
  const reason = `contains ${written}, which nothing has filled in: write \${NAME} for an environment variable; ${PASS_AS_IS}`;
  return { written, expected, reason };
}

/** Returns the index of the matching brace, or -1. Braces may nest, so that a default can be JSON. */
function closingBrace(text: string, opening: number): number {
  let depth = 0;
  for (let i = opening; i < text.length; i++) {
    if (text[i] === "{") depth++;
    else if (text[i] === "}" && --depth === 0) return i;
  }
  return -1;
}

function referenceIn(written: string): Reference | null {
  const [, name, operator = "", word = ""] = REFERENCE.exec(written.slice(2, -1)) ?? [];
  return name === undefined ? null : { name, operator, word };
}

function filledIn(written: string, env: Environment, variables: Variables, nesting: number): Filled {
  const reference = referenceIn(written);
  if (!reference) return fault(quotable(written, variables), "is not understood");
  const { name, operator, word } = reference;
  const value = env[name];
  // With a colon an empty variable counts as one that is not set.
  if (value !== undefined && !(value === "" && operator.startsWith(":"))) return { text: value, faults: [] };
  if (operator.endsWith("-")) {
    return nesting < MAX_NESTING
      ? fillVariables(word, env, variables, nesting + 1)
      : fault(written, "is nested too deep");
  }
  const state = value === undefined ? "not set" : "empty";
  const advice = word === "" ? `export ${name}=… first` : word;
  const expected = `the environment variable ${name}`;
  const reason = `needs the environment variable ${name}, which is ${state}: ${advice}`;
  return { text: "", faults: [{ written, expected, reason }] };
}

function fault(written: string, problem: string): Filled {
  const expected = `a variable as \${NAME}, \${NAME:-default} or \${NAME:?message}`;
  const reason = `contains ${written}, which ${problem}; expected ${expected}, and $$ for a dollar sign`;
  return { text: "", faults: [{ written, expected, reason }] };
}

function withoutBraces(name: string): VariableFault {
  const reason = `contains $${name}, which is not filled in: write \${${name}} for the variable, or $$${name} for the text`;
  return { written: `$${name}`, expected: `\${${name}}`, reason };
}

/** Errors show only the part of a passphrase that looks like the name of a variable. */
function quotable(written: string, variables: Variables): string {
  if (variables === "strict") return written;
  return /^\$\{\s*[A-Z][A-Z0-9_]*/.exec(written)?.[0] ?? "${";
}

/**
 * Returns the name in `$NAME` if it is probably meant as a variable, because it is set, is the whole value or is upper
 * case. `?$select=id` in a URL and a secret like `pa$word` do not qualify.
 */
function bareName(text: string, at: number, env: Environment, variables: Variables): string | null {
  BARE.lastIndex = at;
  const name = BARE.exec(text)?.[1];
  if (name === undefined) return null;
  const isWhole = text.trim() === `$${name}`;
  const isCapital = name === name.toUpperCase();
  const isMeant = variables !== "strict" ? isWhole && isCapital : isWhole || isCapital;
  return isMeant || env[name] !== undefined ? name : null;
}
