/** Entry point of `mpreg`. Each command has its own file, and only the requested one is loaded. */
import { CommanderError } from "commander";
import "../base/distant-hosts.ts";
import { CommandError, EXIT, usageError } from "../base/errors.ts";
import { endCommand } from "./after-command.ts";
import { asksForJson, withJsonAfterCommand } from "./json-flag.ts";
import { openProject } from "./open-project.ts";
import { fail } from "./output.ts";
import { programFor } from "./program.ts";

process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  // Ignore EPIPE, which `mpreg route … | head` causes by closing the pipe early.
  if (error.code !== "EPIPE") fail(new CommandError(`the output cannot be written: ${error.message}`), false);
});

const args = withJsonAfterCommand(process.argv.slice(2));
const isJson = asksForJson(args);

openProject(args)
  .then(() => programFor(args))
  .then((program) => program.parseAsync(args, { from: "user" }))
  .catch((error: unknown) => {
    if (!(error instanceof CommanderError)) fail(error, isJson);
    else if (error.exitCode === 0) process.exitCode = EXIT.ok;
    else if (isJson) fail(usageError(error.message.replace(/^error: /, "")), true);
    else process.exitCode = EXIT.usage;
  })
  .finally(endCommand);
