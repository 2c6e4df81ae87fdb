/** `mpreg rolling-update`: updates the regions one at a time, without downtime. */
import type { Command } from "commander";
import { CommandError, EXIT, usageError } from "../../../base/errors.ts";
import { counted } from "../../../base/plural.ts";
import { quoted } from "../../../base/quoted.ts";
import { buildsOf } from "../../../base/rollout/region-health.ts";
import { inRollOutOrder, type Outcome, rollOut, runsBuild } from "../../../base/rollout/roll-out.ts";
import { type UpdatedRegion, type UpdateOptions, updateRegion } from "../../../base/rollout/rolling-update.ts";
import { readFederationState } from "../../../local/federation-state.ts";
import { oneAtATime } from "../../../local/one-at-a-time.ts";
import { deployedFleet, localFleet } from "../../fleets.ts";
import { type Consent, guard } from "../../guard.ts";
import { endSteps, print, progress, step } from "../../output.ts";
import { regionNamed, separateNames } from "../../parse-name.ts";
import { FEDERATION_FILE, projectFederation } from "../../project.ts";
import { mpregLine } from "../../shell.ts";
import { onStopSignal } from "../../stop-signals.ts";
import { table } from "../../table.ts";
import { jsonOption, stateDirOption, tokenOption } from "../../target.ts";
import { platformSays, warnOfIgnoredUrl } from "../run/deploy-account.ts";
import { waitOf } from "./drain.ts";

interface RollingUpdateOptions extends Consent {
  readonly from?: string;
  readonly token?: string;
  readonly regions?: readonly string[];
  readonly dryRun?: boolean;
  readonly timeout: string;
  readonly watch: string;
  readonly stateDir: string;
  readonly json?: boolean;
}

export function rollingUpdateCommand(command: Command): Command {
  return command
    .argument(
      "[topology]",
      `file of a federation on Cloudflare (default: the local planet while one runs, or else ${FEDERATION_FILE})`,
    )
    .addOption(tokenOption("an admin token, for a federation on Cloudflare"))
    .option("--from <file>", "entry file of the Worker to build (default: this installation's)")
    .option("--regions <region...>", "only these regions, in this order", separateNames)
    .option("--dry-run", "print the steps without running them")
    .option("--force", "update even if the global group loses its quorum while a region restarts")
    .option("--timeout <time>", "how long a region may take for each step", "60s")
    .option("--watch <time>", "how long to observe an updated region before starting the next", "3s")
    .addOption(stateDirOption())
    .addOption(jsonOption())
    .action(update);
}

async function update(named: string | undefined, options: RollingUpdateOptions): Promise<void> {
  const withinMs = waitOf(options.timeout, "--timeout");
  const watchMs = waitOf(options.watch, "--watch");
  if (named !== undefined && options.from !== undefined)
    throw usageError("--from works only for the local planet: Cloudflare always gets this installation's build");
  const topology = named ?? (await ownFederation(options));
  const fleet =
    topology === undefined
      ? await localFleet(options.stateDir, options.from)
      : await deployedFleet(topology, options.stateDir, options.token);
  const { installer, token } = fleet;
  warnOfIgnoredUrl(
    `This command updates ${topology ? `the federation of ${topology}` : "the local planet"}`,
    fleet.regions,
  );
  const known = fleet.regions.map(({ id }) => id);
  const only = options.regions?.map((name) => regionNamed(name, known));
  const regions = inRollOutOrder(fleet.regions, fleet.center, only);
  const chosen = regions.filter(({ id }) => only?.includes(id) ?? true);
  if (options.dryRun) return plan(chosen, installer.build, options);
  const ids = chosen.map(({ id }) => id);
  // The drain of an interrupted update looks like that of an operator.
  const drained = (await Promise.all(chosen.map(stateOf))).flatMap(({ draining }) => draining);
  if (drained.length > 0) await guard([`the update ends the drain of ${drained.join(", ")}`], options);
  await platformSays(async () => fleet.prepare?.(ids, options));
  const undrain = ({ id, url }: UpdatedRegion): string =>
    mpregLine(`undrain ${quoted(id)}${topology === undefined ? "" : ` --url ${quoted(url)}`}`, options.stateDir);
  const ended: Outcome[] = [];
  const signal = stopBetweenRegions(() => interruptionLines(chosen, ended, undrain));
  const updating: UpdateOptions = {
    installer,
    regions,
    token,
    withinMs,
    watchMs,
    force: options.force ?? false,
    progress: (region, doing) => step(`${region}: ${doing}`),
  };
  const done = (outcome: Outcome): void => {
    ended.push(outcome);
    progress(`${outcome.region}: ${SAID[outcome.result]}`);
  };
  const run = (): Promise<Outcome[]> =>
    rollOut(chosen, { update: (region) => updateRegion(region, updating), done, signal });
  const outcomes = await oneAtATime(options.stateDir, "rolling-update", run);
  endSteps();
  const { build } = installer;
  const body = { build, regions: outcomes };
  const left = outcomes.filter((outcome) => !runsBuild(outcome));
  if (left.length === 0)
    return print(options.json, body, () => `${counted(outcomes.length, "region runs", "regions run")} build ${build}`);
  const states = await Promise.all(regions.map(stateOf));
  const lines = [
    `the update stopped early: ${left.map(({ region }) => region).join(", ")} not updated`,
    ...outcomes.flatMap(({ region, reason }) => (reason === null ? [] : [`${region}: ${reason}`])),
    "The regions now report this, and builds of two versions work side by side:",
    ...states.map((state) => `  ${stateText(state)}`),
    CONTINUE,
    ...regions.flatMap((region, i) =>
      states[i]?.draining.length || states[i]?.silent.length
        ? `To put ${region.id} back into service without that, run ${undrain(region)}`
        : [],
    ),
  ];
  throw new CommandError(lines.join("\n"), EXIT.failed, { ...body, states });
}

/** A running planet comes first, as it does for other commands. Undefined stands for the planet. */
async function ownFederation({ stateDir, from }: RollingUpdateOptions): Promise<string | undefined> {
  const file = projectFederation();
  if (file === undefined || from !== undefined) return undefined;
  if (await readFederationState(stateDir)) {
    progress(
      `using the local planet, which reads changes of its federation file only at mpreg start. For the regions on Cloudflare, run ${mpregLine(`rolling-update ${quoted(file)}`, stateDir)}`,
    );
    return undefined;
  }
  progress(`using the deployment of ${file}`);
  return file;
}

const CONTINUE = "To continue, run the same command again. It skips regions that already run this build";

const SAID: Readonly<Record<Outcome["result"], string>> = {
  updated: "updated",
  current: "runs this build already",
  refused: "not changed",
  restored: "failed, and was rolled back",
  broken: "failed, and could not be rolled back",
  untouched: "not touched",
};

/** The first Ctrl-C stops after the current region. The second stops immediately. */
function stopBetweenRegions(states: () => readonly string[]): AbortSignal {
  const stopping = new AbortController();
  onStopSignal(
    () => {
      progress("stopping after this region; a second signal stops at once");
      stopping.abort();
    },
    () => {
      progress(["stopped at once", ...states()].join("\n"));
      process.exit(EXIT.failed);
    },
  );
  return stopping.signal;
}

async function plan(chosen: readonly UpdatedRegion[], build: string, options: RollingUpdateOptions): Promise<void> {
  const steps = await Promise.all(
    chosen.map(async (region) => {
      const [running] = [...(await buildsOf(region)).values()];
      return { region: region.id, hubs: region.hubs.length, from: running?.build ?? null, to: build };
    }),
  );
  print(options.json, { build, dry_run: true, regions: steps }, () =>
    table(
      [
        { title: "region", value: ({ region }) => region },
        { title: "hubs", value: ({ hubs }) => hubs, align: "right" },
        { title: "runs", value: ({ from }) => from ?? "unknown" },
        { title: "would run", value: ({ from, to }) => (from === to ? "the same" : to) },
      ],
      steps,
    ),
  );
}

/** Regions are updated in order, so the first one without an outcome is under way. */
function interruptionLines(
  regions: readonly UpdatedRegion[],
  ended: readonly Outcome[],
  undrain: (region: UpdatedRegion) => string,
): string[] {
  const [current, ...waiting] = regions.slice(ended.length);
  return [
    ...ended.map(({ region, result }) => `  ${region}: ${SAID[result]}`),
    ...(current ? [`  ${current.id}: may run either build, and may still be drained`] : []),
    ...waiting.map(({ id }) => `  ${id}: ${SAID.untouched}`),
    CONTINUE,
    ...(current ? [`To put ${current.id} back into service without that, run ${undrain(current)}`] : []),
  ];
}

interface RegionState {
  readonly region: string;
  readonly builds: readonly string[];
  /** The ids of hubs. */
  readonly draining: readonly string[];
  readonly silent: readonly string[];
}

async function stateOf(region: UpdatedRegion): Promise<RegionState> {
  const hubs = await buildsOf(region);
  return {
    region: region.id,
    builds: [...new Set([...hubs.values()].flatMap((hub) => (hub ? (hub.build ?? "unknown") : [])))],
    draining: region.hubs.filter((id) => hubs.get(id)?.draining),
    silent: region.hubs.filter((id) => !hubs.get(id)),
  };
}

function stateText({ region, builds, draining, silent }: RegionState): string {
  if (builds.length === 0) return `${region} does not answer, and may still be drained`;
  const faults = [
    ...(draining.length > 0 ? [`still drained: ${draining.join(", ")}`] : []),
    ...(silent.length > 0 ? [`no answer from ${silent.join(", ")}`] : []),
  ];
  return `${region} runs build ${builds.join(" and ")}, ${faults.join("; ") || "not drained"}`;
}
