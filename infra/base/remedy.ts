/** Finds the advice that the table of error codes adds to a message. */
import { type DeclaredError, ERROR_CODES, type ErrorCode } from "../../hub-core/base/error-codes.ts";

const COMMAND = /`mpreg((?: [a-z][a-z-]*)+)[^`]*`/g;
const FLAG = /--[a-z][a-z-]*/g;

/** The sentences of the code's remedy that `message` does not say already. A newer edge's code has none. */
export function remedyOf(code: unknown, message: string): string[] {
  if (typeof code !== "string" || !Object.hasOwn(ERROR_CODES, code)) return [];
  const { remedy }: DeclaredError = ERROR_CODES[code as ErrorCode];
  return remedy.split(/(?<=\.) (?=[A-Z`])/).filter((sentence) => !isSaid(sentence, message.replace(code, "")));
}

/** The commands that a sentence names, such as `clusters show`. */
export function commandsIn(sentence: string): string[] {
  return [...sentence.matchAll(COMMAND)].map(([, words = ""]) => words.trim());
}

/** The flags that a sentence suggests for the command that has failed. */
export function flagsIn(sentence: string): string[] {
  return sentence.replace(COMMAND, "").match(FLAG) ?? [];
}

/** A sentence is said if the message names all its commands, all its flags, or most of its words. */
function isSaid(sentence: string, message: string): boolean {
  const commands = commandsIn(sentence);
  const flags = flagsIn(sentence);
  if (commands.length > 0) return commands.every((words) => message.includes(`mpreg ${words}`));
  if (flags.length > 0 && flags.every((flag) => message.includes(flag))) return true;
  const said = new Set(stemsOf(message));
  const stems = stemsOf(sentence);
  return stems.filter((stem) => said.has(stem)).length > stems.length / 2;
}

function stemsOf(text: string): string[] {
  const words = text.toLowerCase().replace(/\btry again\b|\brepeat\b/g, "retry");
  return (words.match(/[a-z]{4,}/g) ?? []).map((word) => word.slice(0, 5));
}
