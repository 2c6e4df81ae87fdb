/**
 * Reads lines of NAME=value. Node's `parseEnv`, which 0.1.0 used, cuts some values short. Deployments may hold such a
 * shortened secret, so those lines are refused instead of read differently. No message quotes a value.
 */
import type { Environment } from "../../hub-core/base/config/variables.ts";

interface Secrets {
  readonly values: ReadonlyMap<string, string>;
  /** Each begins with the number of its line, as do the warnings. */
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

/** One line, or several if quotes span them. */
const ENTRY = /[ \t]*(?:(?:export[ \t]+)?([\w.-]+)[ \t]*=(?:[ \t]*(["'`])(.*?)\2)?)?([^\n]*)\n/gs;

/** Leaves out the variables that `env` sets. */
export function parseSecrets(text: string, env: Environment): Secrets {
  const values = new Map<string, string>();
  const errors: string[] = [];
  const warnings: string[] = [];
  let next = 1;
  for (const [entry, name, quote, quoted, tail = ""] of `${text}\n`.replace(/\r\n?/g, "\n").matchAll(ENTRY)) {
    const line = next;
    next += entry.split("\n").length - 1;
    const rest = tail.replace(/\s#.*/, "").trim();
    if (name === undefined) {
      if (/^[^#]/.test(rest)) warnings.push(`${line}: this line is ignored, because it is not NAME=value`);
      continue;
    }
    if (env[name]) continue;
    const value = quoted ?? rest;
    const fault = faultOf(rest, quote !== undefined);
    if (fault) errors.push(`${line}: ${name} ${fault}`);
    else if (quote !== "'" && /\$[\w{($]|[\\`]/.test(value))
      warnings.push(
        `${line}: ${name} has a $, \\ or \`, which a shell may read differently. Write the exact value in single quotes`,
      );
    if (values.get(name)) warnings.push(`${line}: ${name} is set again, which replaces its earlier value`);
    values.set(name, quote === '"' ? value.replaceAll("\\n", "\n") : value);
  }
  return { values, errors, warnings };
}

function faultOf(unquoted: string, isAfterQuotes: boolean): string | null {
  if (unquoted === "") return null;
  if (isAfterQuotes || /^["'`]/.test(unquoted))
    return "does not end with its closing quote. Put the whole value in quotes of a kind that it does not contain";
  return unquoted.includes("#")
    ? "has a # outside quotes. Put the value in single quotes. To keep a secret that 0.1.0 deployed, remove the # and all after it"
    : null;
}
