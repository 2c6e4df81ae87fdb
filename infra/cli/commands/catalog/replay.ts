/** `mpreg replay`: repeats a past routing decision against the catalog that it was made from. */
import type { Command } from "commander";
import { callOk, segment } from "../../../base/api.ts";
import { print } from "../../output.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { decisionText } from "./route.ts";

export function replayCommand(command: Command): Command {
  return withTarget(command.argument("<decision>", "the id from a route answer or from x-mpreg-decision")).action(run);
}

async function run(id: string, options: TargetOptions): Promise<void> {
  const target = await resolveTarget(options, "viewer");
  const param = { id: segment(id) };
  const { made_at } = await callOk(target, ({ api }) => api.decisions[":id"].$get({ param }));
  const answer = await callOk(target, ({ api }) => api.decisions[":id"].replay.$post({ param }));
  print(options.json, answer, () => `as decided at ${made_at}\n${decisionText(answer, undefined)}`);
}
