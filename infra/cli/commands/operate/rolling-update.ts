/** `mpreg rolling-update`: updates the regions one at a time, without downtime. */
import type { Command } from "commander";
import { CommandError, EXIT, usageError } from "../../../base/errors.ts";
import { counted } from "../../../base/plural.ts";
import { buildsOf } from "../../../base/rollout/region-health.ts";
import { type Outcome, rollingUpdate, type UpdatedRegion } from "../../../base/rollout/rolling-update.ts";
import { oneAtATime } from "../../../local/one-at-a-time.ts";
import { deployedFleet, type Fleet, localFleet } from "../../fleets.ts";
import { endSteps, print, progress, step } from "../../output.ts";
import { regionNamed, separateNames } from "../../parse-name.ts";
import { onStopSignal } from "../../stop-signals.ts";
import { table } from "../../table.ts";
import { jsonOption, stateDirOption, tokenOption } from "../../target.ts";
import { platformSays } from "../run/deploy-account.ts";
import { waitOf } from "./drain.ts";

interface RollingUpdateOptions {
  readonly from?: string;
  readonly token?: string;
  readonly regions?: readonly string[];
  readonly dryRun?: boolean;
  readonly force?: boolean;
  readonly timeout: string;
  readonly watch: string;
  readonly stateDir: string;
  readonly json?: boolean;
}

export function rollingUpdateCommand(command: Command): Command {
  return command
    .argument("[topology]", "file of a federation on Cloudflare (default: update the local planet)")
    .addOption(tokenOption("an admin token, for a federation on Cloudflare"))
    .option("--from <file>", "entry file of the Worker to build (default: this installation's)")
    .option("--regions <region...>", "only these regions, in this order", separateNames)
    .option("--dry-run", "print the steps without running them")
    .option("--force", "update even if the global group loses its quorum while a region restarts")
    .option("--timeout <seconds>", "how long a region may take for each step", "60")
    .option("--watch <seconds>", "how long to observe an updated region before starting the next", "3")
    .addOption(stateDirOption())
    .addOption(jsonOption())
    .action(update);
}

async function update(topology: string | undefined, typed: RollingUpdateOptions): Promise<void> {
  const withinMs = waitOf(typed.timeout, "--timeout");
  const watchMs = waitOf(typed.watch, "--watch");
  if (topology !== undefined && typed.from !== undefined)
    throw usageError("--from works only for the local planet: Cloudflare always gets this installation's build");
  const fleet =
    topology === undefined
      ? await localFleet(typed.stateDir, typed.from)
      : await deployedFleet(topology, typed.stateDir, typed.token);
  const { installer, token } = fleet;
  const known = fleet.regions.map(({ id }) => id);
  const only = typed.regions?.map((name) => regionNamed(name, known));
  const options = { ...typed, ...(only && { regions: only }) };
  const regions = inOrder(fleet, only);
  if (options.dryRun) return plan(regions, installer.build, options);
  if (fleet.prepare) await platformSays(fleet.prepare);
  const stopping = stopBetweenRegions();
  const run = (): Promise<Outcome[]> =>
    rollingUpdate({
      installer,
      regions,
      only: new Set(options.regions ?? regions.map(({ id }) => id)),
      token,
      withinMs,
      watchMs,
      force: options.force ?? false,
      progress: (region, doing) => step(`${region}: ${doing}`),
      done: ({ region, result }) => progress(`${region}: ${SAID[result]}`),
      isToStop: () => stopping.aborted,
    });
  const outcomes = await oneAtATime(options.stateDir, "rolling-update", run);
  endSteps();
  printOutcomes(outcomes, installer.build, options);
}

const SAID: Readonly<Record<Outcome["result"], string>> = {
  updated: "updated",
  current: "runs this build already",
  refused: "not changed",
  restored: "failed, and was rolled back",
  broken: "failed, and could not be rolled back",
  untouched: "not touched",
};

/**
 * Orders regions: the named ones first, then by size. The global hub's region is last, because all others depend on it.
 */
function inOrder({ regions, center }: Fleet, wanted: readonly string[] = []): UpdatedRegion[] {
  const rank = (id: string): number => {
    const named = wanted.indexOf(id);
    return named >= 0 ? named - wanted.length : Number(id === center);
  };
  return regions.toSorted((a, b) => rank(a.id) - rank(b.id) || a.hubs.length - b.hubs.length);
}

/** The first Ctrl-C stops after the current region. The second stops immediately. */
function stopBetweenRegions(): AbortSignal {
  const stopping = new AbortController();
  onStopSignal(
    () => {
      progress("stopping after this region; a second signal stops at once");
      stopping.abort();
    },
    () => {
      progress("stopped at once: a region may still be drained. Run the same command again to continue");
      process.exit(EXIT.failed);
    },
  );
  return stopping.signal;
}

async function plan(regions: readonly UpdatedRegion[], build: string, options: RollingUpdateOptions): Promise<void> {
  const chosen = regions.filter(({ id }) => options.regions?.includes(id) ?? true);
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

function printOutcomes(outcomes: readonly Outcome[], build: string, options: RollingUpdateOptions): void {
  const body = { build, regions: outcomes };
  const left = outcomes.filter(({ result }) => result !== "updated" && result !== "current");
  if (left.length === 0) {
    print(options.json, body, () => `${counted(outcomes.length, "region runs", "regions run")} build ${build}`);
    return;
  }
  const reasons = outcomes.flatMap(({ region, reason }) => (reason === null ? [] : [`${region}: ${reason}`]));
  const done = outcomes.filter((outcome) => !left.includes(outcome)).map(({ region }) => region);
  const lines = [
    `the update stopped early: ${left.map(({ region }) => region).join(", ")} not updated`,
    ...reasons,
    ...(done.length === 0
      ? []
      : [
          `${done.join(", ")} ${done.length === 1 ? "runs" : "run"} build ${build}: builds of two versions work side by side`,
        ]),
    "To continue, run the same command again. It skips regions that already run this build",
  ];
  throw new CommandError(lines.join("\n"), EXIT.failed, body);
}
