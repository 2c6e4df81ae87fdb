/** `mpreg regions`: lists regions, and removes or adds one by ballot. */

import type { Command } from "commander";
import type { RegistryStatus } from "../../../../client/answers.ts";
import { callOk, type Target } from "../../../base/api.ts";
import { counted } from "../../../base/plural.ts";
import { passBallot } from "../../ballot.ts";
import { type Consent, guard } from "../../guard.ts";
import { regionAt } from "../../hubs-named.ts";
import { print } from "../../output.ts";
import { mpregLine } from "../../shell.ts";
import { table } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { regionLosses } from "../hub-losses.ts";
import { orUnknown } from "../look-up.ts";

interface Region {
  readonly region: string;
  readonly state: "active" | "removed";
  readonly hubs: number;
  readonly alive: number;
}

type RemoveOptions = TargetOptions & Consent;

export const PREFIX = "mpreg/regions/";

export function regionsCommand(regions: Command): Command {
  withTarget(regions.command("list", { isDefault: true }).description("List the regions and their state.")).action(
    list,
  );
  withTarget(
    regions
      .command("remove")
      .argument("<region>", "id of the region")
      .description("Remove a region from the federation, by a vote of the hubs."),
  )
    .option("--force", "even if the region has clusters in service")
    .action((region: string, options: RemoveOptions) =>
      decide(region, { state: "removed", ...(options.force ? { force: true } : {}) }, options),
    );
  withTarget(
    regions
      .command("add")
      .argument("<region>", "id of the region")
      .description("Let a removed region join again, by a vote of the hubs."),
  ).action((region: string, options: TargetOptions) => decide(region, { state: "active" }, options));
  return regions;
}

export async function decidedStates(target: Target): Promise<Map<string, Region["state"]>> {
  const query = { consistency: "stale", prefix: PREFIX, limit: "1000" } as const;
  const decided = await callOk(target, ({ api }) => api.state.$get({ query }));
  return new Map(
    decided.keys.map(({ key, value }) => [key.slice(PREFIX.length), (value as Pick<Region, "state">).state]),
  );
}

/** Leaves out the hubs of removed regions, which the catalog lists as `left` for at least another day. */
export async function stayingHubs(target: Target, hubs: RegistryStatus["hubs"]): Promise<RegistryStatus["hubs"]> {
  const states = hubs.some(({ state }) => state === "left") ? await decidedStates(target).catch(() => null) : null;
  return hubs.filter(({ region }) => states?.get(region) !== "removed");
}

async function list(options: TargetOptions): Promise<void> {
  const target = await resolveTarget(options, "viewer");
  const { hubs } = await callOk(target, ({ api }) => api.registry.status.$get());
  const states = await decidedStates(target);
  const names = [...new Set([...hubs.map(({ region }) => region), ...states.keys()])].sort();
  const all: Region[] = names.map((region) => {
    const there = hubs.filter((hub) => hub.region === region);
    const alive = there.filter(({ state }) => state === "alive").length;
    return { region, state: states.get(region) ?? "active", hubs: there.length, alive };
  });
  print(options.json, { regions: all }, () =>
    table(
      [
        { title: "region", value: (one) => one.region },
        { title: "state", value: (one) => one.state },
        { title: "hubs", value: (one) => one.hubs, align: "right" },
        { title: "alive", value: (one) => one.alive, align: "right" },
      ],
      all,
    ),
  );
}

async function decide(typed: string, value: { state: Region["state"]; force?: boolean }, options: RemoveOptions) {
  const target = await resolveTarget(options, "admin");
  const region = await regionAt(target, typed);
  if (value.state === "removed") await guard(await orUnknown(regionLosses(target, region, options.stateDir)), options);
  const proposal = await passBallot(target, { key: `${PREFIX}${region}`, value }, region, options.stateDir);
  const yes = proposal.votes.filter(({ vote }) => vote === "yes").length;
  const back = mpregLine(value.state === "removed" ? `regions add ${region}` : "regions", options.stateDir);
  print(options.json, proposal, () => `${region} is ${value.state}, by ${counted(yes, "vote")}\n${back}`);
}
