/** Adds a hint about the likely typing mistake to errors of the option parser. */
import type { Command } from "commander";
import { characterName } from "../../hub-core/base/input/typed-value.ts";
import { suggestion } from "./parse-name.ts";

/** Returns a hint line for the user's `args`, or an empty string. */
export function usageAdvice(message: string, command: Command, args: readonly string[]): string {
  const dashed = args.find((arg) => /^[\u2010-\u2015\u2212]-?[a-z]/i.test(arg));
  if (dashed !== undefined) {
    const [dash = ""] = dashed;
    return `${dashed} begins with ${characterName(dash)}: type --${dashed.replace(/^[\u2010-\u2015\u2212-]+/, "")}\n`;
  }
  const [, option] = /unknown option '(.+)'/.exec(message) ?? [];
  if (option !== undefined) {
    const long = `-${option}`;
    if (command.options.some((known) => known.long === long)) return `(Did you mean ${long}?)\n`;
    if (command.registeredArguments.some((argument) => argument.name() === "command"))
      return "(Write -- before the command, so that its flags are not taken for those of mpreg)\n";
    const takesText = command.registeredArguments.some((argument) => argument.name() === "value");
    return takesText ? `(Text that begins with - follows after --, as in: ${command.name()} … -- ${option})\n` : "";
  }
  if (!message.includes("too many arguments")) return "";
  // A misspelled subcommand is taken for an argument of the default one.
  const { parent } = command;
  if (parent && !args.includes(command.name()) && args[1] === command.args[0]) {
    const [typed = ""] = command.args;
    const names = parent.commands.map((each) => each.name());
    return `${parent.name()} has no command ${typed}${suggestion(typed, names)}. It has: ${names.join(", ")}\n`;
  }
  return "(Text with spaces stands in quotes)\n";
}
