/** `mpreg config`: the settings that are in force, and changes to them while hubs run. */
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { Command } from "commander";
import type { Supposition } from "../../../../client/what-if.ts";
import { callOk, isTransient, nullOn, problemIn, type Target } from "../../../base/api.ts";
import { CommandError, usageError } from "../../../base/errors.ts";
import { quoted } from "../../../base/quoted.ts";
import { passBallot } from "../../ballot.ts";
import { nameOf } from "../../catalog.ts";
import { guard } from "../../guard.ts";
import { print, progress } from "../../output.ts";
import { suggestion } from "../../parse-name.ts";
import {
  CONFIG_KEY,
  changeableName,
  entriesOf,
  lostEntries,
  parseSetting,
  type Sections,
  type Setting,
  selected,
  settingsOf,
  withSetting,
} from "../../settings.ts";
import { mpregLine } from "../../shell.ts";
import { table } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { hasOnlyRole, lookUp, mustRead, readIfPresent, unknownLosses } from "../look-up.ts";
import { guardChange, type PreviewOptions, printDryRun, withDryRun } from "../preview.ts";
import { shortValue } from "../values.ts";
import { PROPOSAL_TIMEOUT, settingLosses } from "./setting-losses.ts";

interface Agreed {
  readonly value: Sections;
  /** Version of the configuration key. 0 if it does not exist yet. */
  readonly version: number;
}

const SPLITS = "routing.splits";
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
  // No other setting moves clients, or has entries.
  if (name === SPLITS) {
    const losses: string[] = [];
    const before: Partial<Setting> = await inForce(target, name).catch((error: unknown) => {
      losses.push(...unknownLosses(error));
      return {};
    });
    await checkServices(target, value, before.value);
    const supposed = { splits: (value ?? null) as Supposition["splits"] };
    losses.push(...entryLosses(name, before, value, options));
    if (options.dryRun) {
      for (const loss of losses) progress(`warning: ${loss}`);
      return printDryRun(target, supposed, options);
    }
    await guardChange(target, supposed, options, losses);
  }
  if (typeof value === "number")
    await guard(await settingLosses(target, name, value), { yes: options.yes || options.dryRun });
  if (options.dryRun) return printDryRun(target, { services: [] }, options);
  const agreed = await agree(target, name, value, options.stateDir).catch((error: unknown) => {
    throw name === SPLITS ? withoutQuorum(error) : error;
  });
  await applied(target, agreed);
  print(options.json, { name, value: value ?? null, agreed }, () =>
    text === undefined ? `${name} has its value from the configuration file` : `${name} is ${text}`,
  );
}

/** The agreed value comes first, because only an admin may ask a hub for the value of its file. */
async function inForce(target: Target, name: string): Promise<Partial<Pick<Setting, "value" | "source">>> {
  const input = { param: { key: CONFIG_KEY }, query: { consistency: "stale" } } as const;
  const [stored, reported] = await Promise.all([
    readIfPresent(target, ({ api }) => api.state[":key{[^]+}"].$get(input)),
    hasOnlyRole(target, "viewer") ? undefined : mustRead(target, ({ admin }) => admin.config.$get()),
  ]);
  const value = name.split(".").reduce<unknown>((each, part) => entriesOf(each)[part], stored?.value);
  if (value !== undefined) return { value, source: "agreed" };
  return (reported && settingsOf(reported).find((each) => each.name === name)) ?? {};
}

/** `value` is undefined for `config unset`, which changes nothing unless a ballot has set the value. */
function entryLosses(
  name: string,
  before: Partial<Setting>,
  value: unknown,
  { url, stateDir }: TargetOptions,
): string[] {
  const lost = lostEntries(before.value, value);
  if (lost.length === 0 || (value === undefined && before.source !== "agreed")) return [];
  const names = lost.map(([entry]) => entry).join(", ");
  const all = quoted(JSON.stringify({ ...Object.fromEntries(lost), ...entriesOf(value) }));
  const edge = url === undefined || url === process.env.MPREG_URL ? "" : ` --url ${quoted(url)}`;
  const subject = `${name} would lose ${lost.length === 1 ? "the entry" : "the entries"} for ${names}`;
  const line = mpregLine(`config set ${name} ${all}${edge}`, stateDir);
  if (value !== undefined) return [`${subject}, because a new value replaces all entries. To lose none, run ${line}`];
  const remedy = lost.length > 1 ? `. To remove only some, leave them out of ${line}` : "";
  return [`${subject}, because the configuration file's value would apply again${remedy}`];
}

/** Checks the new entries of `routing.splits`. An entry that is in force stays valid, so that it can be kept. */
async function checkServices(target: Target, splits: unknown, before: unknown): Promise<void> {
  const added = lostEntries(splits, before).map(([service]) => service);
  // Hubs keep a canary's split under NAMESPACE/SERVICE, and a canary would silently replace such an entry.
  const internal = added.find((service) => service.includes("/"));
  if (internal !== undefined)
    throw usageError(
      `${internal} is not the name of a service. Write ${internal.split("/").at(-1) || "the name alone"}, whose split applies in every namespace. For one namespace, use mpreg canary start`,
    );
  if (added.length === 0) return;
  const page = await lookUp(target, ({ api }) => api.services.$get({ query: { limit: "1000" } }));
  if (page?.next_cursor !== null) return;
  const known = page.services.map(({ name }) => name);
  for (const service of added.filter((each) => !known.includes(each)))
    progress(`warning: no cluster offers ${service}${suggestion(service, known)}, so its split has no effect yet`);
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
  // A timeout that is too short also fails the read that precedes its correction. The ballot checks the version.
  let before = await readAgreed(target).catch(async (error: unknown) => {
    const stale = name === PROPOSAL_TIMEOUT && isTransient(error) && (await readAgreed(target, "stale"));
    if (!stale || isDeepStrictEqual(withSetting(stale.value, name, value), stale.value)) throw error;
    return stale;
  });
  for (let attempt = 1; ; attempt++) {
    const { version } = before;
    const wanted = withSetting(before.value, name, value);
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
