/** `mpreg completion`: completion of commands, flags and names in bash, zsh and fish. */
import type { Command } from "commander";
import { EXIT } from "../../../base/errors.ts";
import { candidatesFor } from "../../completion/candidates.ts";
import { FILES, SCRIPTS } from "../../completion/scripts.ts";
import { print } from "../../output.ts";
import { jsonOption } from "../../target.ts";

type ProgramFor = (args: readonly string[]) => Promise<Command>;

/** Timeout for fetching names to complete. It is short, because the user's shell is blocked until completion ends. */
const NAMES_WITHIN_MS = 3_000;

export function completionCommand(completion: Command, programFor: ProgramFor): Command {
  for (const [shell, script] of Object.entries(SCRIPTS))
    completion
      .command(shell)
      .description(`Print the completion script for ${shell}.`)
      .addOption(jsonOption())
      .action(({ json }: { readonly json?: boolean }) => print(json, { shell, script }, () => script));
  completion.command("candidates [words...]", { hidden: true }).action(async (words: readonly string[]) => {
    const program = await programFor(words);
    setTimeout(() => process.exit(EXIT.failed), NAMES_WITHIN_MS).unref();
    const found = await candidatesFor(program, words);
    const lines = found === FILES ? [FILES] : found.map(({ word, description = "" }) => `${word}\t${description}`);
    process.stdout.write(lines.map((line) => `${line}\n`).join(""));
  });
  return completion;
}
