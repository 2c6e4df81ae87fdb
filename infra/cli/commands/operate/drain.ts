/** `mpreg drain` and `mpreg undrain`: take a hub or a region out of service, and put it back. */
import type { Command } from "commander";
import type { Supposition } from "../../../../client/what-if.ts";
import { call, type Target } from "../../../base/api.ts";
import { CommandError, EXIT } from "../../../base/errors.ts";
import { byTier, type Drain, hasHandedOver, regionDrained, undrain } from "../../../base/rollout/hub-duties.ts";
import { hubsOrAdvice, type NamedHub } from "../../hubs-named.ts";
import { endSteps, print, step } from "../../output.ts";
import { knownName } from "../../parse-name.ts";
import { durationMs } from "../../parse-time.ts";
import { mpregLine } from "../../shell.ts";
import { table } from "../../table.ts";
import { accessOf, resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { consequencesText, warningLines } from "../consequences-text.ts";
import { guardChange, NOTHING_CHANGED, type PreviewOptions, simulated, withDryRun } from "../preview.ts";

interface DrainOptions extends PreviewOptions {
  readonly wait?: boolean;
  readonly timeout: string;
}

const MOST_WAIT_MS = 600_000;

export function drainCommand(command: Command): Command {
  return withDryRun(withTarget(command.argument("<name>", "a hub or a region")))
    .option("--wait", "wait until the handover has finished (always on for a region)")
    .option("--timeout <time>", "how long to wait", "60s")
    .action(drainAll);
}

export function undrainCommand(command: Command): Command {
  return withTarget(command.argument("<name>", "a hub or a region")).action(undrainAll);
}

async function drainAll(name: string, options: DrainOptions): Promise<void> {
  const withinMs = waitOf(options.timeout, "--timeout");
  const target = await resolveTarget(options, options.dryRun ? "viewer" : "admin");
  const named = await hubsOrAdvice("drain", (id) => `clusters drain ${id}`, target, name, options.stateDir);
  const hubs = named.map(({ hub_id, tier }) => ({ id: hub_id, tier }));
  const supposed = { drain_hubs: hubs.map(({ id }) => id), services: [] };
  const region = named.find((hub) => hub.region === knownName(name, [hub.region]))?.region;
  if (options.dryRun) return previewDrain(target, supposed, region, options);
  await guardChange(target, supposed, options);
  const access = accessOf(target);
  // A region is drained tier by tier, so the command must wait between tiers.
  const once = !options.wait && hubs.length === 1;
  const answers = await regionDrained(access, byTier(hubs), {
    withinMs,
    once,
    progress: (all) => {
      const left = all.reduce((sum, { clusters }) => sum + clusters, 0);
      // Hubs may hand over clusters before their first answer, so the total is unknown.
      step(`clusters left to hand over: ${left}`);
    },
  });
  endSteps();
  const isDone = answers.every(hasHandedOver);
  print(options.json, { hubs: answers, handed_over: isDone }, () => {
    const back = `${mpregLine(`undrain ${name}`, options.stateDir)} puts ${hubs.length === 1 ? "it" : "them"} back`;
    const follow = `still handing over: ${mpregLine(`drain ${name} --wait`, options.stateDir)} follows it`;
    return [drainTable(answers), "", isDone ? `${name} is drained; ${back}` : follow].join("\n");
  });
  if (!once && !isDone)
    throw new CommandError(`${name} has not handed everything over after ${withinMs / 1_000} s`, EXIT.failed, {
      error: "not handed over in time",
    });
}

/** A drain moves no clients. A region is usually drained before it stops, so its preview also shows that. */
async function previewDrain(
  target: Target,
  supposed: Supposition,
  region: string | undefined,
  { json }: PreviewOptions,
): Promise<void> {
  const drained = await simulated(target, supposed);
  const stopped = region === undefined ? null : await simulated(target, { fail: [region] });
  print(json, { dry_run: true, ...drained, if_stopped: stopped }, () =>
    [
      ["no clients are rerouted, because a drained hub's clusters stay in service", ...warningLines(drained)].join(
        "\n",
      ),
      ...(stopped ? [`if ${region} then stops together with its clusters:`, consequencesText(stopped)] : []),
      NOTHING_CHANGED,
    ].join("\n\n"),
  );
}

async function undrainAll(name: string, options: TargetOptions): Promise<void> {
  const target = await resolveTarget(options, "admin");
  const access = accessOf(target);
  const hubs = await hubsOrAdvice("undrain", (id) => `clusters undrain ${id}`, target, name, options.stateDir, [
    "alive",
    "suspect",
    "left",
  ]).catch((error: unknown) => ownHubThatLeft(target, name, error));
  const answers = await Promise.all(hubs.map(({ hub_id }) => undrain(access, hub_id)));
  print(options.json, { hubs: answers }, () => `${name} is back in service; its clusters are being handed back`);
}

/** A node whose hub has left lists no hubs, but its health still names that hub. Throws `error` in any other case. */
async function ownHubThatLeft(target: Target, name: string, error: unknown): Promise<Pick<NamedHub, "hub_id">[]> {
  if (!(error instanceof CommandError) || (error.body as { code?: string } | undefined)?.code !== "hub_left")
    throw error;
  const { body } = await call(target, ({ health }) => health.$get());
  const { node_id = "", region = "" } = body as { node_id?: string; region?: string };
  if (knownName(name, [node_id, region]) === undefined) throw error;
  return [{ hub_id: node_id }];
}

function drainTable(answers: readonly Drain[]): string {
  return table(
    [
      { title: "hub", value: ({ hub_id }) => hub_id },
      { title: "clusters", value: ({ clusters }) => clusters, align: "right" },
      { title: "coordinates", value: ({ coordinates }) => coordinates.join(" ") || "nothing" },
      { title: "can stop", value: (answer) => (hasHandedOver(answer) ? "yes" : "not yet") },
    ],
    answers,
  );
}

/** Parses a timeout flag into milliseconds. */
export function waitOf(text: string, flag: string): number {
  return durationMs(text, flag, { mostMs: MOST_WAIT_MS });
}
