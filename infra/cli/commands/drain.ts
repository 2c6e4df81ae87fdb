/** `mpreg drain` and `mpreg undrain`: take a hub or a region out of service, and put it back. */
import type { Command } from "commander";
import { byTier, type Drain, hasHandedOver, regionDrained, undrain } from "../../rollout/hub-duties.ts";
import { CommandError, EXIT } from "../errors.ts";
import { hubsNamed } from "../hubs-named.ts";
import { endSteps, print, step, terminalWidth } from "../output.ts";
import { durationMs } from "../parse-time.ts";
import { mpregLine } from "../shell.ts";
import { table } from "../table.ts";
import { accessOf, resolveTarget, type TargetOptions, withTarget } from "../target.ts";

interface DrainOptions extends TargetOptions {
  readonly wait?: boolean;
  readonly timeout: string;
}

const MOST_WAIT_MS = 600_000;

export function drainCommand(command: Command): Command {
  return withTarget(command.argument("<name>", "a hub or a region"))
    .option("--wait", "wait until the handover has finished (always on for a region)")
    .option("--timeout <seconds>", "how long to wait", "60")
    .action(drainAll);
}

export function undrainCommand(command: Command): Command {
  return withTarget(command.argument("<name>", "a hub or a region")).action(undrainAll);
}

async function drainAll(name: string, options: DrainOptions): Promise<void> {
  const withinMs = waitOf(options.timeout, "--timeout");
  const target = await resolveTarget(options, "admin");
  const hubs = (await hubsNamed(target, name, options.stateDir)).map(({ hub_id, tier }) => ({ id: hub_id, tier }));
  const access = accessOf(target);
  // A region is drained tier by tier, so the command must wait between tiers.
  const once = !options.wait && hubs.length === 1;
  let total = 0;
  const answers = await regionDrained(access, byTier(hubs), {
    withinMs,
    once,
    progress: (all) => {
      const left = all.reduce((sum, { clusters }) => sum + clusters, 0);
      total = Math.max(total, left);
      step(`${total - left} of ${total} clusters handed over`);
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

async function undrainAll(name: string, options: TargetOptions): Promise<void> {
  const target = await resolveTarget(options, "admin");
  const access = accessOf(target);
  const hubs = await hubsNamed(target, name, options.stateDir, ["alive", "suspect", "left"]);
  const answers = await Promise.all(hubs.map(({ hub_id }) => undrain(access, hub_id)));
  print(
    options.json,
    { hubs: answers },
    () => `${name} is back in service; its clusters are handed back within seconds`,
  );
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
    terminalWidth(),
  );
}

/** Parses a timeout flag into milliseconds. */
export function waitOf(text: string, flag: string): number {
  return durationMs(text, flag, { unit: "s", mostMs: MOST_WAIT_MS });
}
