/** Entry point of `mpreg`. Each command has its own file, and only the requested one is loaded. */
import { type Command, CommanderError } from "commander";
import "../base/distant-hosts.ts";
import { CommandError, EXIT, usageError } from "../base/errors.ts";
import { endCommand } from "./after-command.ts";
import { worksInOneNamespace } from "./folder-defaults.ts";
import { asksForJson, withJsonAfterCommand } from "./json-flag.ts";
import { openProject } from "./open-project.ts";
import { fail } from "./output.ts";
import { PART_NAMES, programFor } from "./program.ts";

process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  // Ignore EPIPE, which `mpreg route … | head` causes by closing the pipe early.
  if (error.code !== "EPIPE") fail(new CommandError(`the output cannot be written: ${error.message}`), false);
});

const typed = withJsonAfterCommand(process.argv.slice(2));
// For `help deregister`, commander would print the list of all commands without a hint.
const args =
  typed[0] === "help" && /^(?!help$)\w/.test(typed[1] ?? "") && !PART_NAMES.includes(typed[1] ?? "")
    ? typed.slice(1)
    : typed;
const isJson = asksForJson(args);
let running: Command | undefined;

openProject(args)
  .then(() => programFor(args))
  .then((program) =>
    program
      .hook("preAction", (_, command) => {
        running = command;
      })
      .parseAsync(args, { from: "user" }),
  )
  .catch(async (error: unknown) => {
    // Imported lazily, because only an error needs the table of error codes.
    if (running && !isJson && !(error instanceof CommanderError))
      fail((await import("./problem-advice.ts")).withAdvice(error, running), false);
    else if (!(error instanceof CommanderError)) fail(error, isJson);
    else if (error.exitCode === 0) process.exitCode = EXIT.ok;
    else if (isJson) fail(usageError(error.message.replace(/^error: /, "")), true);
    else process.exitCode = EXIT.usage;
    if (running && worksInOneNamespace(running))
      await (await import("./other-namespaces.ts")).explainMiss(error, running);
  })
  .finally(endCommand);
