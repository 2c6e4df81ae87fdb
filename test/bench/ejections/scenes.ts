/** Traffic that must eject nothing, and faults that must, as the hubs' judgement sees them. */
import { hash32, Random } from "../../../hub-core/base/random.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { Judge } from "../../../hub-core/services/passive-health/judge.test-helper.ts";
import type { Caution } from "../../../hub-core/services/traffic/findings.ts";
import {
  FIRST_WRITE_KIND,
  LATE_MS,
  type Sample,
  WAITING_MARKS_MS,
} from "../../../hub-core/services/traffic/samples.ts";
import { Sampler } from "../../../lib/visit/sampler.ts";

interface Asked {
  readonly copy: string;
  readonly page: number;
  readonly visitor: number;
  readonly at: Millis;
  readonly random: Random;
}

/** Returns nothing for an ordinary response. */
export type Scene = (asked: Asked) => Partial<Pick<Sample, "result" | "ms">> | false;

export const DAY_MS = 86_400_000;
const A = hash32("https://a.example");
const B = hash32("https://b.example");
const FAILED = { result: "failed" } as const;
/** Five minutes in every six hours. */
const isEpisode = (at: Millis): boolean => at % (DAY_MS / 4) > DAY_MS / 4 - 300_000;

export const HARMLESS: Readonly<Record<string, Scene>> = {
  "1 % of all requests fail": ({ random }) => random.float() < 0.01 && FAILED,
  "long polls of up to 30 s": ({ page, random }) => page < 3 && { ms: random.below(30_000) },
  "streams that pause": ({ page, random }) => page < 2 && random.float() < 0.5 && { result: "unanswered", ms: 4_050 },
  "a fifth of the visitors click on within 0.3 s": ({ random }) => {
    const ms = 20 + random.below(200);
    const patienceMs = random.below(1_500);
    return patienceMs < ms ? { result: "unanswered", ms: patienceMs } : { ms };
  },
  "one copy is 600 ms further away": ({ copy, random }) => copy === "a" && { ms: 620 + random.below(900) },
  "one page crashes, at one copy": ({ copy, page }) => copy === "a" && page === 0 && FAILED,
  "one visitor's requests all fail": ({ copy, visitor }) => copy === "a" && visitor === 1 && FAILED,
  "all copies fail, 4 times a day": ({ at }) => isEpisode(at) && FAILED,
  "all copies fail half of the requests, 4 times a day": ({ at, random }) =>
    isEpisode(at) && random.float() < 0.5 && FAILED,
  "all copies take 10 s, 4 times a day": ({ at }) => isEpisode(at) && { ms: 10_000 },
};

export const CONTROL: Scene = ({ copy, at }) => copy === "a" && isEpisode(at) && FAILED;

/**
 * Forty visitors ask for eight pages, of which two are writes. The copy `a` is nearer, half of the requests have a session, and a quarter of the
 * sessions are at `b`. Reports and trials follow the rules of site Workers.
 */
export function simulate(scene: Scene, perMinute: number, lastsMs: DurationMs, seed: number) {
  const random = new Random(seed);
  const judge = new Judge();
  const counts = { suspicions: 0, ejections: 0 };
  let pending: Sample[] = [];
  let states = new Map<string, string>();
  let cautions: Caution[] = [];
  const sampler = new Sampler();
  let id = 0;
  let reportAt = 0;
  const ask = (copy: string, page: number, visitor: number, at: Millis): Sample => {
    const { result = "served", ms = 20 + random.below(200) } = scene({ copy, page, visitor, at, random }) || {};
    const endpoint = copy === "a" ? A : B;
    const sample = {
      namespace: "default",
      service: "web",
      cluster: copy,
      endpoint,
      id: id++,
      at,
      visitor,
      page,
      kind: kindOf(page),
      isDocument: false,
      isRepeat: false,
      result,
      ms,
    };
    for (const mark of [LATE_MS, ...WAITING_MARKS_MS])
      if (result === "served" && mark < ms) pending.push({ ...sample, result: "waiting", ms: mark });
    pending.push(sample);
    if (!isQuick(sample) || states.size > 0) reportAt = 0;
    return sample;
  };
  for (let now = 0; now < lastsMs; now += Math.ceil((-Math.log(1 - random.float()) * 60_000) / perMinute)) {
    if (now >= reportAt) {
      judge.report(
        pending.filter(({ at, ms }) => at + ms <= now),
        now,
      );
      pending = pending.filter(({ at, ms }) => at + ms > now);
      reportAt = pending.every(isQuick) ? now + 25_000 : 0;
      const before = states;
      cautions = [...(judge.health.findings(now).cautions ?? [])];
      states = new Map(cautions.map(({ cluster, state }) => [cluster, state]));
      for (const [copy, state] of states) {
        if (state === "suspect" && !before.has(copy)) counts.suspicions += 1;
        if (state === "ejected" && before.get(copy) !== state) counts.ejections += 1;
      }
    }
    const page = random.below(8);
    const visitor = random.below(40);
    const own = visitor < 20 && visitor % 4 === 0 ? "b" : "a";
    const other = own === "a" ? "b" : "a";
    const {
      state,
      failsAll,
      kinds = [],
      share = 1,
      trials = 0,
    } = cautions.find(({ cluster }) => cluster === own) ?? {};
    const isTelling = kinds.includes(kindOf(page));
    const isNew = state === "ejected" || (visitor >= 20 && state !== "failing" && !states.has(other));
    const triesPeer = state === "suspect" && !states.has(other) && failsAll && isTelling;
    const staying = visitor >= 20 && page < 6 ? Math.max(share, trials) : share;
    const target = { cluster_id: own, hub_id: "hub", url: "" };
    const leaves = isNew ? random.float() >= staying : triesPeer && !sampler.hasTurn(target, now);
    const sample = ask(leaves ? other : own, page, visitor, now);
    if (leaves || !state) continue;
    if (isTelling) sampler.noteRequest(target);
    if (triesPeer && isQuick(sample)) sampler.notePassedTrial(target);
  }
  return counts;
}

function kindOf(page: number): number {
  return page < 6 ? page : FIRST_WRITE_KIND + page;
}

function isQuick({ result, ms }: Sample): boolean {
  return result === "served" && ms < LATE_MS;
}
