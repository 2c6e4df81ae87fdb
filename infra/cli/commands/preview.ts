/** `--dry-run` of the commands that move clients, and their guard against an unsafe change. */
import type { Command } from "commander";
import type { Consequences } from "../../../client/answers.ts";
import type { Supposition } from "../../../client/what-if.ts";
import { isLoss } from "../../../lib/losses.ts";
import { type CallOptions, callOk, problemIn, type Target } from "../../base/api.ts";
import { type Consent, guard } from "../guard.ts";
import { print, progress, withProgress } from "../output.ts";
import type { TargetOptions } from "../target.ts";
import { consequencesText, warningLines } from "./consequences-text.ts";
import { LOOK_UP_WITHIN_MS, mustView, unknownLosses } from "./look-up.ts";

export interface PreviewOptions extends TargetOptions, Consent {
  readonly dryRun?: boolean;
}

/** A promotion is then refused with a better message. */
const WRONG_NAMES = ["id_unknown", "not_single_active", "former_primary"];
/** A simulation of 20,000 clusters takes seconds, and may have to wait for another. */
export const SIMULATING: CallOptions = { timeoutMs: 120_000 };
/** Without consent, a simulation that takes too long stops the command, so it gets more time than a look-up. */
const PREDICT_WITHIN_MS = 15_000;
export const NOTHING_CHANGED = "dry run, nothing is changed";

export function withDryRun(command: Command): Command {
  return command.option("--dry-run", "show the clients that would move and the load afterwards, and change nothing");
}

export function simulated(target: Target, json: Supposition, options = SIMULATING): Promise<Consequences> {
  return withProgress(
    () => "simulating",
    callOk(target, ({ api }) => api.simulate.$post({ json }), options),
  );
}

export async function printDryRun(target: Target, change: Supposition, { json }: PreviewOptions): Promise<void> {
  const consequences = await simulated(target, change);
  print(json, { dry_run: true, ...consequences }, () => `${consequencesText(consequences)}\n\n${NOTHING_CHANGED}`);
}

/** Prints the warnings of a simulation, and passes those that are losses to the guard, together with `moreLosses`. */
export async function guardChange(
  target: Target,
  change: Supposition,
  consent: Consent,
  moreLosses: readonly string[] = [],
  advice?: string,
): Promise<void> {
  const withinMs = consent.yes || consent.force ? LOOK_UP_WITHIN_MS : PREDICT_WITHIN_MS;
  const losses = await predictedLosses(target, change, withinMs).catch((error: unknown) =>
    change.promote && WRONG_NAMES.includes(problemIn(error).code ?? "") ? [] : unknownLosses(error),
  );
  await guard([...new Set([...moreLosses, ...losses])], consent, advice);
}

/** Prints the warnings that are no losses. */
async function predictedLosses(target: Target, change: Supposition, timeoutMs: number): Promise<string[]> {
  mustView(target);
  const { warnings } = await simulated(target, change, { timeoutMs });
  for (const line of warningLines({ warnings: warnings.filter((each) => !isLoss(each)) })) progress(line);
  return warnings.filter(isLoss).map(({ message }) => message);
}
