/** `mpreg config`: the settings that are in force, and changes to them while hubs run. */
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { Command } from "commander";
import type { Supposition } from "../../../../client/what-if.ts";
import { callOk, nullOn, problemIn, type Target } from "../../../base/api.ts";
import { CommandError } from "../../../base/errors.ts";
import { passBallot } from "../../ballot.ts";
import { nameOf } from "../../catalog.ts";
import { print } from "../../output.ts";
import {
  changeableName,
  parseSetting,
  type Sections,
  type Setting,
  selected,
  settingsOf,
  withSetting,
} from "../../settings.ts";
import { table } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { guardChange, type PreviewOptions, printDryRun, withDryRun } from "../preview.ts";
import { shortValue } from "../values.ts";

interface Agreed {
  readonly value: Sections;
  /** Version of the configuration key. 0 if it does not exist yet. */
  readonly version: number;
}

const KEY = "mpreg/config";
const ATTEMPTS = 3;
const APPLIED_WITHIN_MS = 3_000;
const POLL_MS = 100;

export function configCommand(config: Command): Command {
  withTarget(config.command("get", { isDefault: true }).description("Show the settings that are in force."))
    .argument("[setting]", "one setting or one section (default: all)")
    .option("--hub <hub>", "the hub to ask (default: the nearest)")
    .action(get);
  withDryRun(withTarget(config.command("set").description("Change one setting on every hub, by a vote of the hubs.")))
    .argument("<setting>", "its name in the configuration file, such as gossip.fanout")
    .argument("<value>", "a number, a time such as 500ms, or JSON for routing.splits")
    .action(change);
  withDryRun(
    withTarget(config.command("unset").description("Return one setting to its value in the configuration file.")),
  )
    .argument("<setting>", "a setting that config set has changed")
    .action((typed: string, options: PreviewOptions) => change(typed, undefined, options));
  return config;
}

async function get(typed: string | undefined, options: TargetOptions & { readonly hub?: string }): Promise<void> {
  const target = await resolveTarget(options, "admin");
  const hub = options.hub === undefined ? undefined : await nameOf(target, "hub", options.hub, options.stateDir);
  const answer = await callOk(target, ({ admin }) => admin.config.$get(), { hub });
  const settings = typed === undefined ? settingsOf(answer) : selected(settingsOf(answer), typed);
  print(options.json, { hub_id: answer.hub_id, settings }, () => {
    // A single value is printed alone, for use in scripts.
    if (typed?.includes(".")) return settings.map(valueText).join("\n");
    return table(
      [
        { title: "setting", value: (one) => one.name },
        { title: "source", value: (one) => one.source },
        { title: "changeable", value: (one) => (one.changeable ? "yes" : "no") },
        { title: "value", value: valueText },
      ],
      settings,
    );
  });
}

function valueText({ value, unit }: Setting): string {
  return typeof value === "string" ? value : `${shortValue(value)}${unit ?? ""}`;
}

async function change(typed: string, text: string | undefined, options: PreviewOptions): Promise<void> {
  const name = changeableName(typed);
  const value = text === undefined ? undefined : parseSetting(name, text);
  const target = await resolveTarget(options, options.dryRun ? "viewer" : "admin");
  // No other setting moves clients.
  const supposed = name === "routing.splits" ? { splits: (value ?? null) as Supposition["splits"] } : null;
  if (options.dryRun) return printDryRun(target, supposed ?? { services: [] }, options);
  if (supposed) await guardChange(target, supposed, options);
  const agreed = await agree(target, name, value, options.stateDir).catch((error: unknown) => {
    throw name === "routing.splits" ? withoutQuorum(error) : error;
  });
  await applied(target, agreed);
  print(options.json, { name, value: value ?? null, agreed }, () =>
    text === undefined ? `${name} has its value from the configuration file` : `${name} is ${text}`,
  );
}

/** A split is most urgently removed during an outage, when a vote may be impossible. */
function withoutQuorum(error: unknown): unknown {
  if (!(error instanceof CommandError) || problemIn(error).status !== 503) return error;
  const advice =
    "These need no quorum: mpreg canary stop SERVICE --to VERSION takes all clients from a version, and mpreg clusters drain CLUSTER from a cluster.";
  return new CommandError(`${error.message}\n${advice}`, error.exitCode, error.body);
}

/**
 * Changes one setting by ballot. All such settings are stored in one key, so it uses compare-and-set to avoid
 * overwriting another operator's change.
 */
async function agree(target: Target, name: string, value: unknown, stateDir: string): Promise<Sections> {
  let before = await readAgreed(target);
  for (let attempt = 1; ; attempt++) {
    const { version } = before;
    const wanted = withSetting(before.value, name, value);
    if (isDeepStrictEqual(wanted, before.value)) return wanted;
    try {
      await passBallot(target, { key: KEY, value: wanted, expect: { version } }, name, stateDir);
      return wanted;
    } catch (error) {
      if (problemIn(error).state !== "rejected" || attempt === ATTEMPTS) throw error;
      before = await readAgreed(target);
      if (before.version === version) throw error;
    }
  }
}

async function readAgreed(target: Target): Promise<Agreed> {
  const input = { param: { key: KEY }, query: { consistency: "linearizable" } } as const;
  const found = await nullOn(
    "key_unknown",
    callOk(target, ({ api }) => api.state[":key{[^]+}"].$get(input)),
  );
  return found ? { value: found.value as Sections, version: Number(found.version) } : { value: {}, version: 0 };
}

/** Local hubs receive a decision a moment after the vote. Without this wait, the next `config get` could show the old value. */
async function applied(target: Target, agreed: Sections): Promise<void> {
  const until = Date.now() + APPLIED_WITHIN_MS;
  while (Date.now() < until) {
    const answer = await callOk(target, ({ admin }) => admin.config.$get()).catch(() => null);
    if (isDeepStrictEqual(answer?.agreed, agreed)) return;
    await sleep(POLL_MS);
  }
}
