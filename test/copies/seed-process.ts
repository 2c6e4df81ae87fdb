/** Plays and judges each seed that its parent sends. It needs a process of its own, because it replaces the clock. */
import { hash32 } from "../../hub-core/base/random.ts";
import { check, type Rule } from "./check.ts";
import { excerpt, timeline } from "./excerpt.ts";
import { play } from "./play.ts";

export interface SeedVerdict {
  readonly seed: number;
  readonly setting: string;
  readonly minutes: number;
  readonly answers: number;
  /** The same for every run of a seed. */
  readonly digest: number;
  readonly timeline: string;
  /** The excerpt is that of the first violation of a rule by a kind of item. */
  readonly broken: readonly {
    readonly rule: Rule;
    readonly kind: string;
    readonly count: number;
    readonly excerpt: string;
  }[];
}

async function judge(seed: number): Promise<SeedVerdict> {
  const { setting, history } = await play(seed);
  const groups = Map.groupBy(check(history), ({ rule, reading }) => `${rule} ${reading?.kind}`).values();
  return {
    seed,
    setting,
    minutes: Math.round((history.readings.at(-1)?.end ?? 0) / 60_000),
    answers: history.readings.length,
    digest: hash32(JSON.stringify(history)),
    timeline: timeline(history),
    broken: [...groups].flatMap(([first, ...rest]) =>
      first
        ? {
            rule: first.rule,
            kind: first.reading?.kind ?? "",
            count: 1 + rest.length,
            excerpt: excerpt(history, first),
          }
        : [],
    ),
  };
}

process.on("message", async ({ seed }: { seed: number }) => process.send?.(await judge(seed)));
process.send?.("ready");
