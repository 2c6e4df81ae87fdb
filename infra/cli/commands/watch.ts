/** `mpreg watch`: a line for each change of a hub or a cluster. */

import { type Command, Option } from "commander";
import type { CatalogEvent, Merged } from "../../../client/answers.ts";
import { CommandError } from "../../base/errors.ts";
import { followed } from "../event-stream.ts";
import { printLine, progress } from "../output.ts";
import { type TargetOptions, withTarget } from "../target.ts";
import { withQuery } from "./values.ts";

type Thing = Merged<CatalogEvent>;

type Kind = "hubs" | "clusters";

interface WatchOptions extends TargetOptions {
  readonly all?: boolean;
  readonly only?: Kind;
}

export function watchCommand(command: Command): Command {
  return withTarget(command)
    .addOption(new Option("--only <kind>", "only changes of this kind").choices(["hubs", "clusters"]))
    .option("--all", "print the current hubs and clusters first")
    .action(run);
}

/** Runs until the process is stopped. If the history is compacted, it diffs a new snapshot against the known state. */
async function run({ only, all = false, json = false, ...options }: WatchOptions): Promise<void> {
  const kinds: readonly Kind[] = only ? [only] : ["hubs", "clusters"];
  const known = new Known((kind, now, before) => {
    printLine(json, { kind, ...now }, () => changeLine(kind, now, before));
  });
  for (let isFirst = true; ; isFirst = false) {
    const isEnded = await follow(options, kinds, known, isFirst && !all);
    if (isEnded) return;
    progress("the change history was compacted: comparing with a new snapshot");
  }
}

async function follow(
  target: TargetOptions,
  kinds: readonly Kind[],
  known: Known,
  isSilent: boolean,
): Promise<boolean> {
  let whole: Set<string> | null = new Set();
  try {
    for await (const { event, data } of followed(
      target,
      withQuery("/api/watch", { kinds: kinds.join(), since: "0" }),
    )) {
      if (event === "complete") {
        if (whole) known.only(whole);
        whole = null;
      } else {
        const key = known.hear(event as Kind, data as Thing, whole !== null && isSilent);
        whole?.add(key);
      }
    }
    return true;
  } catch (error) {
    if (error instanceof CommandError && (error.body as { code?: string } | null)?.code === "compacted") return false;
    throw error;
  }
}

/** The last known state of each hub and cluster. */
class Known {
  readonly #things = new Map<string, { readonly kind: Kind; readonly thing: Thing }>();
  readonly #tell: (kind: Kind, now: Thing, before: Thing | null) => void;

  constructor(tell: (kind: Kind, now: Thing, before: Thing | null) => void) {
    this.#tell = tell;
  }

  hear(kind: Kind, thing: Thing, isSilent: boolean): string {
    const key = `${kind}/${nameOf(kind, thing)}`;
    const before = this.#things.get(key)?.thing ?? null;
    if (thing.type === "delete") this.#things.delete(key);
    else this.#things.set(key, { kind, thing });
    if (!isSilent && JSON.stringify(before) !== JSON.stringify(thing)) this.#tell(kind, thing, before);
    return key;
  }

  /** Reports every entry that is missing from the snapshot `whole` as deleted. */
  only(whole: ReadonlySet<string>): void {
    for (const [key, { kind, thing }] of this.#things) {
      if (whole.has(key)) continue;
      const { hub_id, cluster_id } = thing;
      this.hear(kind, { type: "delete", ...(kind === "hubs" ? { hub_id } : { cluster_id }) } as Thing, false);
    }
  }
}

const nameOf = (kind: Kind, { hub_id, cluster_id }: Thing): string => (kind === "hubs" ? hub_id : cluster_id) ?? "";

function changeLine(kind: Kind, now: Thing, before: Thing | null): string {
  const time = new Date().toTimeString().slice(0, 8);
  const what = `${time}  ${kind === "hubs" ? "hub    " : "cluster"}  ${nameOf(kind, now)}`;
  return `${what}  ${outcome(now, before)}`;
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
