/** Asks before a deployment changes something. */
import { createInterface } from "node:readline/promises";
import { CommandError, usageError } from "../base/errors.ts";

/** Throws unless the user agrees. `flag` names what answers the question without a terminal. */
export async function confirm(question: string, flag: string, refused = "nothing was deployed"): Promise<void> {
  if (!process.stdin.isTTY) throw usageError(`cannot ask for confirmation without a terminal: give ${flag}`);
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await terminal.question(`${question} [y/N] `);
  terminal.close();
  if (!/^y(es)?$/i.test(answer.trim())) throw new CommandError(refused);
}
