/** The `mpreg` command. One file per command, and only the one that was asked for is loaded. */
import { CommanderError } from "commander";
import { CommandError, EXIT, usageError } from "./errors.ts";
import { fail } from "./output.ts";
import { programFor } from "./program.ts";

process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  // `mpreg route … | head` closes the pipe early: that is no failure.
  if (error.code !== "EPIPE") fail(new CommandError(`the output cannot be written: ${error.message}`), false);
});

const args = process.argv.slice(2);
// Words after `--` are values, or the flags of the command that `mpreg lock` runs.
const isJson = args.slice(0, args.includes("--") ? args.indexOf("--") : undefined).includes("--json");

programFor(args)
  .then((program) => program.parseAsync())
  .catch((error: unknown) => {
    if (!(error instanceof CommanderError)) fail(error, isJson);
    else if (error.exitCode === 0) process.exitCode = EXIT.ok;
    else if (isJson) fail(usageError(error.message.replace(/^error: /, "")), true);
    else process.exitCode = EXIT.usage;
  });
