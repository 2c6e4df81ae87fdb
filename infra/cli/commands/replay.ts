/** `mpreg replay`: repeats a past routing decision against the catalog that it was made from. */
import type { Command } from "commander";
import { callOk } from "../api.ts";
import { print } from "../output.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../target.ts";
import { type Decision, decisionText } from "./route.ts";

export function replayCommand(command: Command): Command {
  return withTarget(command.argument("<decision>", "the id from a route answer or from x-mpreg-decision")).action(run);
}

async function run(id: string, options: TargetOptions): Promise<void> {
  const target = await resolveTarget(options, "viewer");
  const path = `/api/decisions/${encodeURIComponent(id)}`;
  const { made_at } = await callOk<{ made_at: string }>(target, "GET", path);
  const answer = await callOk<Decision>(target, "POST", `${path}/replay`);
  print(options.json, answer, () => `as decided at ${made_at}\n${decisionText(answer, undefined)}`);
}
