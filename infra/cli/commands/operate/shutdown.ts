/** `mpreg shutdown`: gracefully shuts down a hub, or all hubs of a region. */

import type { Command } from "commander";
import { CommandError } from "../../../base/errors.ts";
import {
  byTier,
  type Departure,
  HubRefused,
  regionDeparted,
  unfinishedText,
} from "../../../base/rollout/hub-duties.ts";
import type { Consent } from "../../guard.ts";
import { hubsNamed } from "../../hubs-named.ts";
import { endSteps, print, step } from "../../output.ts";
import { mpregLine } from "../../shell.ts";
import { accessOf, resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { saveArchives } from "../audit-archives.ts";
import { shutdownLosses } from "../hub-losses.ts";
import { orUnknown } from "../look-up.ts";
import { guardChange } from "../preview.ts";
import { waitOf } from "./drain.ts";

interface ShutdownOptions extends TargetOptions, Consent {
  readonly wait?: boolean;
  readonly timeout: string;
}

const FORCE = "With --force it leaves anyway, and the group may refuse writes until it returns";

export function shutdownCommand(command: Command): Command {
  return withTarget(command.argument("<name>", "a hub or a region"))
    .option("--wait", "wait until the hub has left (always on for a region)")
    .option("--timeout <time>", "how long requests in flight may take before the hub leaves", "30s")
    .option("--force", "leave even if a group then has no quorum until the hub returns")
    .action(shutdown);
}

async function shutdown(name: string, options: ShutdownOptions): Promise<void> {
  const withinMs = waitOf(options.timeout, "--timeout");
  const target = await resolveTarget(options, "admin");
  const access = accessOf(target);
  const hubs = await hubsNamed(target, name, options.stateDir);
  const ids = hubs.map(({ hub_id }) => hub_id);
  const losses = await Promise.all([
    orUnknown(shutdownLosses(target, ids)),
    saveArchives(target, ids, options.stateDir),
  ]);
  await guardChange(target, { drain_hubs: ids, services: [] }, options, losses.flat());
  const latest = new Map<string, Departure>();
  const progress = (answer: Departure): void => {
    latest.set(answer.hub_id, answer);
    const left = [...latest.values()].filter(({ state }) => state === "left").length;
    const rest = answer.state === "left" ? "" : `; ${answer.hub_id} has to finish ${unfinishedText(answer)}`;
    step(`${left} of ${hubs.length} hubs left${rest}`);
  };
  const tiers = byTier(hubs.map(({ hub_id, tier }) => ({ id: hub_id, tier })));
  // A region is shut down tier by tier, so the command must wait between tiers.
  const once = !options.wait && hubs.length === 1;
  const keepsQuorum = !options.force;
  const undrain = mpregLine(`undrain ${name}`, options.stateDir);
  const answers = await regionDeparted(access, tiers, { withinMs, progress, once, keepsQuorum }).catch(
    (error: unknown) => {
      if (!(error instanceof HubRefused) || error.status !== 409) throw error;
      const left = [...latest.values()].filter(({ state }) => state === "left").map(({ hub_id }) => hub_id);
      const back = left.length === 0 ? [] : [`Already left: ${left.join(", ")}. ${undrain} brings them back`];
      throw new CommandError([error.message, FORCE, ...back].join("\n"));
    },
  );
  endSteps();
  const needed = answers.filter(({ state, groups = [] }) => keepsQuorum && state === "finishing" && groups.length > 0);
  if (needed.length > 0)
    throw new CommandError([...needed.map(line), "It leaves once the other hubs have taken over", FORCE].join("\n"));
  print(options.json, { hubs: answers }, () =>
    [...answers.map(line), "", `${undrain} brings ${answers.length === 1 ? "it" : "them"} back`].join("\n"),
  );
}

function line({ hub_id, state, told = [], last_voter_of: last = [], ...rest }: Departure): string {
  if (state === "finishing") return `${hub_id} is leaving; still to finish: ${unfinishedText(rest)}`;
  const unfinished = unfinishedText(rest);
  const news = told.length === 0 ? "no hub was linked" : `told ${told.join(", ")}`;
  return [
    `${hub_id} left`,
    news,
    ...(unfinished === "nothing" ? [] : [`unfinished: ${unfinished}`]),
    ...last.map((group) => `group ${group} has no hub left, and needs this one to accept writes again`),
  ].join("; ");
}
