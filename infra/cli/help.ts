/** The tree of commands as the help, the command reference and shell completion present it. */
import type { Command } from "commander";
import { EXAMPLES, FIRST_DAY } from "./examples.ts";

/** Visible subcommands, without commander's own `help`. */
export function subcommandsOf(command: Command): Command[] {
  const visible = command.createHelp().visibleCommands(command);
  return command.commands.filter((each) => visible.includes(each));
}

/** The subcommand that runs when none is named. Commander has no public accessor for it. */
export function defaultSubcommand(command: Command): Command | undefined {
  const { _defaultCommandName: name } = command as unknown as { readonly _defaultCommandName?: string | null };
  return command.commands.find((each) => each.name() === name);
}

/** The command and all below it, in the order of the help. */
export function commandTree(command: Command): Command[] {
  return [command, ...subcommandsOf(command).flatMap(commandTree)];
}

/** The full name of a command, such as `mpreg state get`. */
export function pathOf(command: Command): string {
  return command.parent ? `${pathOf(command.parent)} ${command.name()}` : command.name();
}

/** The examples of a command and of its subcommands. */
export function examplesOf(command: Command): string[] {
  return EXAMPLES.filter((line) => `${line} `.startsWith(`${pathOf(command)} `));
}

/** The text below the options. */
export function helpFooter(command: Command): string {
  const examples = command.parent ? examplesOf(command) : FIRST_DAY;
  const implied = defaultSubcommand(command);
  return [
    ...(implied ? ["", `The default command is ${implied.name()}.`] : []),
    "",
    examples.length === 1 ? "Example:" : "Examples:",
    ...examples.map((line) => `  ${line}`),
  ].join("\n");
}
