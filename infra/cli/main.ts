/** The `mpreg` command. One file per command, and only the one that was asked for is loaded. */
import { CommanderError } from "commander";
import { CommandError, EXIT, usageError } from "./errors.ts";
import { asksForJson, withJsonAfterCommand } from "./json-flag.ts";
import { fail } from "./output.ts";
import { programFor } from "./program.ts";

process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  // `mpreg route … | head` closes the pipe early: that is no failure.
  if (error.code !== "EPIPE") fail(new CommandError(`the output cannot be written: ${error.message}`), false);
});

const args = withJsonAfterCommand(process.argv.slice(2));
const isJson = asksForJson(args);

programFor(args)
  .then((program) => program.parseAsync(args, { from: "user" }))
  .catch((error: unknown) => {
    if (!(error instanceof CommanderError)) fail(error, isJson);
    else if (error.exitCode === 0) process.exitCode = EXIT.ok;
    else if (isJson) fail(usageError(error.message.replace(/^error: /, "")), true);
    else process.exitCode = EXIT.usage;
  });
