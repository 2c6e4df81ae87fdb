/** `mpreg config`: the settings that are in force, and changes to them while hubs run. */
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { Command } from "commander";
import type { Supposition } from "../../../../client/what-if.ts";
import { callOk, isTransient, nullOn, problemIn, type Target } from "../../../base/api.ts";
import { CommandError } from "../../../base/errors.ts";
import { quoted } from "../../../base/quoted.ts";
import { passBallot } from "../../ballot.ts";
import { nameOf } from "../../catalog.ts";
import { guard } from "../../guard.ts";
import { print, progress } from "../../output.ts";
import {
  CONFIG_KEY,
  changeableName,
  entriesOf,
  parseSetting,
  type Sections,
  type Setting,
  selected,
  settingsOf,
  withSetting,
} from "../../settings.ts";
import { table } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { hasOnlyRole, mustRead, orUnknown, readIfPresent } from "../look-up.ts";
import { guardChange, type PreviewOptions, printDryRun, withDryRun } from "../preview.ts";
import { shortValue } from "../values.ts";
import { PROPOSAL_TIMEOUT, settingLosses } from "./setting-losses.ts";
import { parseSplits, SPLITS, type SplitEntries, splitChanges } from "./split-changes.ts";

interface Agreed {
  readonly value: Sections;
  /** Version of the configuration key. 0 if it does not exist yet. */
  readonly version: number;
}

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
    .argument("<value>", "a number, a time such as 500ms, or JSON with the services whose routing.splits change")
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
  if (name === SPLITS) return text === undefined ? unsetSplits(options) : setSplits(parseSplits(text), options);
  const value = text === undefined ? undefined : parseSetting(name, text);
  const target = await resolveTarget(options, options.dryRun ? "viewer" : "admin");
  if (typeof value === "number")
    await guard(await settingLosses(target, name, value), { yes: options.yes || options.dryRun });
  // Only splits move clients.
  if (options.dryRun) return printDryRun(target, { services: [] }, options);
  await commit(target, name, () => value, options, text === undefined ? undefined : `${name} is ${text}`);
}

async function setSplits(typed: SplitEntries, options: PreviewOptions): Promise<void> {
  const target = await resolveTarget(options, options.dryRun ? "viewer" : "admin");
  const before = await inForce(target, SPLITS);
  const { changes, applyTo } = await splitChanges(target, typed, before.value);
  const supposed = { splits: applyTo(before.value) as Supposition["splits"] };
  if (options.dryRun) return printDryRun(target, supposed, options);
  await guardChange(target, supposed, options);
  const lines = Object.entries(changes).map(([key, arms]) =>
    arms === null ? `${key} has no split` : `the split of ${key} is ${JSON.stringify(arms)}`,
  );
  const merged = async ({ routing }: Sections): Promise<unknown> =>
    applyTo(routing?.splits ?? (await splitsOfFile(target)));
  await commit(target, SPLITS, merged, options, lines.join("\n"));
}

/** Agreed splits replace those of the file as a whole, so the first change must take them along. */
async function splitsOfFile(target: Target): Promise<unknown> {
  const [setting] = selected(settingsOf(await callOk(target, ({ admin }) => admin.config.$get())), SPLITS);
  if (setting?.source === "file") return setting.value;
  throw new CommandError(`somebody has just changed ${SPLITS}. Nothing was changed. Run the command again`);
}

async function unsetSplits(options: PreviewOptions): Promise<void> {
  const target = await resolveTarget(options, options.dryRun ? "viewer" : "admin");
  const losses = await orUnknown(unsetLosses(target));
  if (options.dryRun) {
    for (const loss of losses) progress(`warning: ${loss}`);
    return printDryRun(target, { splits: null }, options);
  }
  await guardChange(target, { splits: null }, options, losses);
  await commit(target, SPLITS, () => undefined, options);
}

async function unsetLosses(target: Target): Promise<string[]> {
  const { value, source } = await inForce(target, SPLITS);
  const lost = source === "agreed" ? Object.keys(entriesOf(value)) : [];
  if (lost[0] === undefined) return [];
  const subject = `${SPLITS} would lose ${lost.length === 1 ? "the entry" : "the entries"} for ${lost.join(", ")}`;
  const remedy = `To remove one, run mpreg config set ${SPLITS} ${quoted(JSON.stringify({ [lost[0]]: null }))}`;
  return [`${subject}, because the configuration file's value would apply again. ${remedy}`];
}

/** Gives a setting's new value, or a promise of it. Undefined returns it to the file's value. */
type NewValue = (agreed: Sections) => unknown;

async function commit(
  target: Target,
  name: string,
  newValue: NewValue,
  options: PreviewOptions,
  text = `${name} has its value from the configuration file`,
): Promise<void> {
  const agreed = await agree(target, name, newValue, options.stateDir).catch((error: unknown) => {
    throw name === SPLITS ? withoutQuorum(error) : error;
  });
  await applied(target, agreed);
  print(options.json, { name, value: valueIn(agreed, name) ?? null, agreed }, () => text);
}

function valueIn(sections: unknown, name: string): unknown {
  return name.split(".").reduce((each, part) => entriesOf(each)[part], sections);
}

/** The agreed value comes first, because only an admin may ask a hub for the value of its file. */
async function inForce(target: Target, name: string): Promise<Partial<Pick<Setting, "value" | "source">>> {
  const input = { param: { key: CONFIG_KEY }, query: { consistency: "stale" } } as const;
  const [stored, reported] = await Promise.all([
    readIfPresent(target, ({ api }) => api.state[":key{[^]+}"].$get(input)),
    hasOnlyRole(target, "viewer") ? undefined : mustRead(target, ({ admin }) => admin.config.$get()),
  ]);
  const value = valueIn(stored?.value, name);
  if (value !== undefined) return { value, source: "agreed" };
  return (reported && settingsOf(reported).find((each) => each.name === name)) ?? {};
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
async function agree(target: Target, name: string, newValue: NewValue, stateDir: string): Promise<Sections> {
  // A timeout that is too short also fails the read that precedes its correction. The ballot checks the version.
  let before = await readAgreed(target).catch(async (error: unknown) => {
    const stale = name === PROPOSAL_TIMEOUT && isTransient(error) && (await readAgreed(target, "stale"));
    if (!stale || isDeepStrictEqual(withSetting(stale.value, name, await newValue(stale.value)), stale.value))
      throw error;
    return stale;
  });
  for (let attempt = 1; ; attempt++) {
    const { version } = before;
    const wanted = withSetting(before.value, name, await newValue(before.value));
    if (isDeepStrictEqual(wanted, before.value)) return wanted;
    try {
      await passBallot(target, { key: CONFIG_KEY, value: wanted, expect: { version } }, name, stateDir);
      return wanted;
    } catch (error) {
      if (problemIn(error).state !== "rejected" || attempt === ATTEMPTS) throw error;
      before = await readAgreed(target);
      if (before.version === version) throw error;
    }
  }
}

async function readAgreed(target: Target, consistency: "linearizable" | "stale" = "linearizable"): Promise<Agreed> {
  const input = { param: { key: CONFIG_KEY }, query: { consistency } };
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
  progress(
    "note: the hubs have agreed, but the nearest one does not report the change yet. Check with mpreg config get",
  );
}
