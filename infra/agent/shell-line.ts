/** Quotes around a command may belong to its program's path, or enclose the whole line. Only the shell can tell. */
import { cleanedSecret } from "../../hub-core/base/input/typed-value.ts";
import { quoted } from "../base/quoted.ts";

const FIRST_WORD = /^(?:"(?:\\.|[^"\\])*"|'[^']*'|`[^`]*`|\\.|[^\s"'`\\;&|<>()])+/s;

/** Returns a script that runs `command` as written if it names a program, and otherwise without its outer quotes. */
export function shellLine(command: string): string {
  const line = command.trim();
  if (!/^(["'`]).*\1$/s.test(line)) return command;
  const [word = line] = FIRST_WORD.exec(line) ?? [];
  if (word !== line && !/\s/.test(word)) return command;
  const inner = cleanedSecret(line).value;
  // Looking for the program would run a command substitution twice.
  if (/\$\(|`/.test(word)) return word === line ? inner : command;
  const lookUp = quoted(`command -v ${word}`);
  return `if (eval ${lookUp}) >/dev/null 2>&1; then eval ${quoted(command)}; else eval ${quoted(inner)}; fi`;
}
