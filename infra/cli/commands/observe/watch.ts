/** `mpreg watch`: a line for each change of a hub or a cluster. */

import { type Command, Option } from "commander";
import type { CatalogEvent, Merged } from "../../../../client/answers.ts";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import { usageError } from "../../../base/errors.ts";
import { followed } from "../../event-stream.ts";
import { printLine } from "../../output.ts";
import { type TargetOptions, withTarget } from "../../target.ts";

type Thing = Merged<CatalogEvent>;

type Kind = "hubs" | "clusters";

interface WatchOptions extends TargetOptions {
  readonly all?: boolean;
  readonly only?: Kind;
  readonly service?: string;
}

export function watchCommand(command: Command): Command {
  return withTarget(command)
    .addOption(new Option("--only <kind>", "only changes of this kind").choices(["hubs", "clusters"]))
    .option("--service <name>", "only the clusters that offer this service")
    .option("--all", "print the current hubs and clusters first")
    .action(run);
}

/** Runs until the process is stopped. */
async function run({ only, service, all = false, json = false, ...options }: WatchOptions): Promise<void> {
  if (service !== undefined && only === "hubs")
    throw usageError("--service selects clusters, so leave out --only hubs");
  const kinds: readonly Kind[] = only || service !== undefined ? [only ?? "clusters"] : ["hubs", "clusters"];
  const known = new Map<string, Thing>();
  let isPrinting = all;
  for await (const { kind, ...data } of followed(options, { kinds, service, since: "0" })) {
    isPrinting ||= kind === "complete";
    if (kind !== "hubs" && kind !== "clusters") continue;
    const now = data as Thing;
    const key = `${kind}/${nameOf(kind, now)}`;
    if (isPrinting) printLine(json, { kind, ...now }, () => changeLine(kind, now, known.get(key) ?? null));
    if (now.type === "delete") known.delete(key);
    else known.set(key, now);
  }
}

const nameOf = (kind: Kind, { hub_id, cluster_id }: Thing): string => (kind === "hubs" ? hub_id : cluster_id) ?? "";

function changeLine(kind: Kind, now: Thing, before: Thing | null): string {
  const time = new Date().toTimeString().slice(0, 8);
  const what = `${time}  ${kind === "hubs" ? "hub    " : "cluster"}  ${nameOf(kind, now)}`;
  const namespace = now.namespace ?? before?.namespace ?? DEFAULT_NAMESPACE;
  return `${what}  ${outcome(now, before)}${namespace === DEFAULT_NAMESPACE ? "" : `  [namespace ${namespace}]`}`;
}

function outcome(now: Thing, before: Thing | null): string {
  if (now.type === "delete") return "gone";
  const state = now.draining ? `${now.state}, draining` : (now.state ?? "");
  const was = before?.draining ? `${before.state}, draining` : before?.state;
  const why = now.reason ? `  (${now.reason})` : "";
  if (was === undefined) return `new: ${state}${why}`;
  return was === state ? `${state}, ${difference(now, before)}${why}` : `${was} → ${state}${why}`;
}

function difference(now: Thing, before: Thing | null): string {
  if (now.cluster_id !== undefined && now.hub_id !== before?.hub_id) return `now owned by ${now.hub_id}`;
  return before?.vouched && !now.vouched ? "last known state, its hub is down" : "changed";
}
