/** Asks the user before a command changes something. */
import { createInterface } from "node:readline/promises";
import { CommandError, usageError } from "../base/errors.ts";
import { endSteps } from "./output.ts";

/** Throws unless the user agrees. `flag` names what answers the question without a terminal. */
export async function confirm(question: string, flag: string, refused = "nothing was deployed"): Promise<void> {
  if (!process.stdin.isTTY) throw usageError(`cannot ask for confirmation without a terminal: give ${flag}`);
  endSteps();
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  // Ctrl-C and Ctrl-D close the terminal without an answer.
  const closed = new Promise<string>((resolve) => terminal.once("close", () => resolve("")));
  const answer = await Promise.race([terminal.question(`${question} [y/N] `).catch(() => ""), closed]);
  terminal.close();
  if (!/^y(es)?$/i.test(answer.trim())) throw new CommandError(refused);
}

export function isInCi(): boolean {
  return !/^(|0|false)$/i.test(process.env.CI ?? "");
}
