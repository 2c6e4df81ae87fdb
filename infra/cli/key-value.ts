/** Decides whether the value of a key, which was typed or is in a file, is JSON or text. */
import type { Command } from "commander";
import { jsonMistake, repeatedName } from "../../hub-core/base/input/json-mistake.ts";
import { parseExactly } from "../../hub-core/base/json/exact-json.ts";
import { usageError } from "../base/errors.ts";
import { readText } from "../base/runtime/files.ts";
import { visibleJson } from "./visible.ts";

export interface ValueOptions {
  readonly file?: string;
  readonly asJson?: boolean;
  readonly asText?: boolean;
}

/** Adds the options of commands that take a `[value]` argument. */
export function withValue(command: Command): Command {
  return command
    .option("--file <file>", "read the value from a file, without its last line break; - is standard input")
    .option("--as-json", "store the value as JSON, even a number such as 2.10")
    .option("--as-text", "store the value as text, even if it is valid JSON");
}

export async function givenValue(typed: string | undefined, options: ValueOptions): Promise<unknown> {
  const { file } = options;
  if ((typed === undefined) === (file === undefined)) throw usageError("give a value, or --file with one");
  if (typed !== undefined) return parseValue(typed, options);
  const text = file === "-" ? await readText("standard input", process.stdin) : await readText(file as string);
  return parseValue(text.replace(/\r?\n$/, ""), options);
}

/**
 * Text that is not JSON is stored as text, so that a word needs no quotes within quotes. A number is JSON only if JSON would write it
 * with the same characters: 2.10 may be a version, 007 an id and 4e91234 a commit. Text that begins as an object or a list has to be
 * one, because a mistake in it is more likely than text with such a beginning.
 */
export function parseValue(
  typed: string,
  { asJson = false, asText = false }: Omit<ValueOptions, "file"> = {},
): unknown {
  if (asJson && asText) throw usageError("--as-json and --as-text exclude each other");
  if (asText) return typed;
  const isContainer = /^\s*[[{]/.test(typed);
  const json = jsonOf(typed);
  if ("value" in json && (asJson || isContainer || isPlain(typed))) return json.value;
  if (!asJson && !isContainer) return typed;
  const reason = "reason" in json ? json.reason : "";
  const other = asJson ? "" : ". --as-text stores it as text";
  throw usageError(`${shortened(typed)} is not valid JSON: ${reason}${other}`);
}

function jsonOf(text: string): { readonly value: unknown } | { readonly reason: string } {
  try {
    const value = parseExactly(text);
    const repeated = repeatedName(text);
    return repeated === null ? { value } : { reason: repeated };
  } catch (error) {
    if (error instanceof RangeError) return { reason: "it is nested too deep" };
    return { reason: jsonMistake(error as SyntaxError) };
  }
}

/** `true`, `false`, `null`, a text in quotes, or a number in the spelling that JSON itself writes, of any length. */
function isPlain(typed: string): boolean {
  return /^(".*"|true|false|null|-?[1-9]\d*|-?(0|[1-9]\d*)\.\d*[1-9])$/s.test(typed) || String(Number(typed)) === typed;
}

const SHOWN = 60;

/** Truncates a value for use in a message. */
function shortened(text: string): string {
  const characters = [...text.slice(0, 2 * SHOWN + 1)];
  return characters.length > SHOWN ? `${characters.slice(0, SHOWN).join("")}…` : text;
}

/** Describes a value, labelling strings (`the text "2.10"`) so that they are not mistaken for numbers. */
export function describedValue(value: unknown): string {
  return `${typeof value === "string" ? "the text " : ""}${shortened(visibleJson(value))}`;
}
