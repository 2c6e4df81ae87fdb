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
import { LOOK_UP_WITHIN_MS, mayView } from "./look-up.ts";

export interface PreviewOptions extends TargetOptions, Consent {
  readonly dryRun?: boolean;
}

/** The change itself is then refused with a better message. */
const WRONG_NAMES = ["id_unknown", "not_single_active"];
/** A simulation of 20,000 clusters takes seconds, and may have to wait for another. */
export const SIMULATING: CallOptions = { timeoutMs: 120_000 };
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
  const warnings = await warningsAbout(target, change);
  for (const line of warningLines({ warnings: warnings.filter((each) => !isLoss(each)) })) progress(line);
  const losses = warnings.filter(isLoss).map(({ message }) => message);
  await guard([...new Set([...moreLosses, ...losses])], consent, advice);
}

/** Never throws, because a change must be possible while the hubs cannot simulate. */
async function warningsAbout(target: Target, change: Supposition): Promise<Consequences["warnings"]> {
  if (!mayView(target)) return [];
  try {
    // An older edge reports no warnings.
    return (await simulated(target, change, { timeoutMs: LOOK_UP_WITHIN_MS })).warnings ?? [];
  } catch (error) {
    if (!WRONG_NAMES.includes(problemIn(error).code ?? ""))
      progress("note: the effect of this change could not be predicted");
    return [];
  }
}
