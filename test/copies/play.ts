/** Deploys the federation of the guides on the simulated Cloudflare, and plays the history of one seed. */
import { hash32, Random } from "../../hub-core/base/random.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import { deployable } from "../../infra/deploy/deployable.ts";
import { sleep, within } from "../../lib/waits.ts";
import { type DataCentre, Platform, type PlatformObserver } from "../bench/bill/platform.ts";
import { Scheduler } from "../bench/bill/scheduler.ts";
import { federationFile } from "../bench/visitors/deployment.ts";
import { Faults } from "./faults.ts";
import { emptyHistory, type Flood, type History } from "./history.ts";
import { Operator } from "./operator.ts";
import { between, type Stage } from "./stage.ts";
import { Visitors } from "./visitors.ts";

export interface Played {
  readonly setting: string;
  readonly history: History;
}

/** With `edge_freshness: 5s`: DEPLOYMENT.md for routes, SECURITY.md for tokens, and REQUESTS.md for sites. */
const PACED_AGES = { route: 15_000, flag: 60_000, token: 16_000, site: 45_000 };
/** Without the key, a mirror lasts for the gossip interval and the wait between two syncs. */
const EAGER_AGES = { ...PACED_AGES, route: 30_250, token: 0 };
const FAULTS_MS: DurationMs = 660_000;
const LONGEST_MS: DurationMs = 3_000_000;

const scheduler = new Scheduler();

export async function play(seed: number): Promise<Played> {
  const randomFor = (purpose: string): Random => new Random(hash32(purpose, seed));
  const isEager = seed % 7 === 0;
  // Beyond 1,024 clusters, isolates hold parts of the catalog. Beyond 4,096, one service outgrows the stored copy.
  const growth = seed % 50 === 0 ? [3_900, 300] : seed % 10 === 0 ? [900, 200] : [];
  scheduler.restart(randomFor("product"));
  const stage = deploy(isEager);
  const operator = new Operator(stage, randomFor("operator"));
  const visitors = new Visitors(stage, randomFor("visitors"));
  const faults = new Faults(stage, operator, visitors, randomFor("faults"));
  const random = randomFor("pace");
  const repeat = async (work: () => Promise<unknown>): Promise<void> => {
    for (;;) await work();
  };
  const run = async (): Promise<boolean> => {
    // The scheduled runs then fall on other parts of each history.
    await sleep(between(random, 0, 300));
    await operator.settled(0);
    await operator.fill();
    await visitors.start();
    void repeat(() => sleep(between(random, 1, 30)).then(() => operator.changeAny()));
    void repeat(() => sleep(between(random, 240, 1_400)).then(() => visitors.flood()));
    if (random.below(2) === 0) void repeat(() => faults.misleadClock());
    const grow = async (): Promise<void> => {
      for (const count of growth) {
        await operator.paused(() => operator.grow(count));
        visitors.usesFleet = true;
        await sleep(between(random, 60, 120));
      }
    };
    await faults.run(FAULTS_MS, grow);
    return true;
  };
  if (!(await scheduler.finish(() => within(LONGEST_MS, run()))))
    throw new Error(`the history of seed ${seed} does not end. The last refusal: ${stage.lastRefusal}`);
  stage.history.readings.sort((a, b) => a.start - b.start);
  const size = growth.reduce((sum, count) => sum + count, 0);
  const setting = `${isEager ? "no edge_freshness" : "edge_freshness: 5s"}${size > 0 ? `, ${size} more clusters` : ""}`;
  return { setting, history: stage.history };
}

function deploy(isEager: boolean): Stage {
  const file = federationFile("worker", isEager ? "none" : undefined);
  file.setIn(["limits", "max_clusters"], 5_000);
  const deployed = deployable(String(file), "federation.yaml");
  const platform = new Platform(deployed, { count: 1, meanLifeMs: Infinity, killed: 0 }, scheduler);
  const history = emptyHistory(isEager ? EAGER_AGES : PACED_AGES);
  const origin = scheduler.now;
  const now = (): number => scheduler.now - origin;
  platform.observer = observerOf(history, now);
  return { scheduler, platform, federation: deployed.federation, history, now };
}

function observerOf({ floods, runs }: History, now: () => number): PlatformObserver {
  const count = (meter: keyof Flood & ("hubCalls" | "kvWrites")) => (): void => {
    const flood = floods.at(-1);
    if (flood?.end === Infinity && flood.dataCentre === (scheduler.owner.place as DataCentre).colo) flood[meter] += 1;
  };
  return {
    hubCalled: count("hubCalls"),
    kvWritten: count("kvWrites"),
    scheduled(region, run) {
      const start = now();
      void run.then(() => runs.push({ region, start, end: now() }));
    },
  };
}
