/**
 * The one guard of all commands. A command calls it before it leaves a service without a healthy cluster, or removes
 * or overwrites something that it does not name.
 */

import type { Command } from "commander";
import { acceptsLosses } from "../../lib/losses.ts";
import { CommandError, EXIT } from "../base/errors.ts";
import { confirm, isInCi } from "./confirm.ts";
import { progress } from "./output.ts";
import { firstOf } from "./table.ts";
import { visibleLine } from "./visible.ts";

/** The flags that answer the question. `--force` implies it, because it overrules the stricter refusals. */
export interface Consent {
  readonly yes?: boolean | undefined;
  readonly force?: boolean | undefined;
}

const MOST_LISTED = 20;

/**
 * Prints the losses, and throws unless the command may go on. Each loss is one clause, such as "checkout would have no
 * healthy cluster". `advice` is a sentence without its period, and says how to avoid the losses.
 */
export async function guard(
  losses: readonly string[],
  { yes, force }: Consent,
  advice?: string,
  outcome = "nothing was changed",
): Promise<void> {
  if (losses.length === 0) return;
  for (const loss of firstOf(losses, MOST_LISTED, "")) progress(`warning: ${visibleLine(loss)}`);
  if (yes || force) return;
  // A question that nobody sees would stop a script for good.
  const canAsk = process.stdin.isTTY && process.stderr.isTTY && !isInCi();
  const refusal = `${outcome}. ${advice ? `${advice}. ` : ""}To go on in any case, add --yes`;
  if (canAsk) return confirm("Go on?", "--yes", refusal);
  throw new CommandError(refusal, EXIT.failed, { error: refusal, losses });
}

/** Gives the command the flag `--yes`, and sets that flag if `MPREG_CONFIRM` is 0. */
export function acceptYes(command: Command): void {
  if (!command.options.some(({ long }) => long === "--yes")) command.option("--yes", "go on without asking");
  command.hook("preAction", () => {
    if (acceptsLosses(process.env)) command.setOptionValueWithSource("yes", true, "env");
  });
}
