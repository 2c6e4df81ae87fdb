/**
 * Judges the requests about clusters on workerd, while one region after another is cut off, paused or killed. It exits
 * with 1 if a history is wrong. test/histories/README.md explains the checker.
 *   npm run bench -- histories [--histories N] [--seed N] [--no-instances] [--full] [--quick] [--json]
 * With `--full`, another namespace fills the catalog meanwhile, and every fault strikes us-east. One more round
 * follows, and then a backup and a restore.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import pLimit from "p-limit";
import { Random } from "../../hub-core/base/random.ts";
import { KINDS } from "../histories/check.ts";
import type { Request } from "../histories/history.ts";
import {
  describeFindings,
  describeTallies,
  type Finding,
  REQUESTS_PER_ID,
  type Separation,
  type Subject,
  type Tally,
  Workload,
} from "../histories/workload.ts";
import { LocalPlanet, until } from "../planet/local-planet.ts";
import { freePort } from "../ports.ts";
import { Callers } from "./histories/callers.ts";
import { backUpAndRestore, fill, LARGE_REGION, spaceUsed } from "./histories/full-catalog.ts";
import { printReport, thisMachine } from "./table.ts";

const { values } = parseArgs({
  options: {
    histories: { type: "string", default: "2000" },
    seed: { type: "string", default: "1" },
    "no-instances": { type: "boolean", default: false },
    full: { type: "boolean", default: false },
    quick: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
  },
});
const WANTED = values.quick ? 1 : Number(values.histories);
const IDS_PER_ROUND = values.quick ? 80 : 500;
/** The faults of one round, and how long each lasts. Hubs adopt a region's clusters only after about 10 s. */
const FAULTS: readonly (readonly [kind: Separation["kind"], spanMs: number])[] = values.quick
  ? [
      ["partition", 14_000],
      ["pause", 3_000],
      ["kill", 3_000],
    ]
  : [
      ["partition", 45_000],
      ["pause", 15_000],
      ["kill", 15_000],
    ];
const SPREAD_MS = 3_000;
/** The time that hubs may need to agree after the last fault. */
const AGREED_WITHIN_MS = 90_000;
/** All hubs use this machine's clock, but a hybrid clock may count a few milliseconds ahead of it. */
const SKEW_MS = 20;

const random = new Random(Number(values.seed));
const application = createServer((_, response) => response.end());
await once(application.listen(await freePort(), "127.0.0.1"), "listening");
const origin = `http://127.0.0.1:${(application.address() as AddressInfo).port}`;
const planet = await LocalPlanet.at(join(import.meta.dirname, "histories/regions.yaml"));
try {
  await planet.start();
  const callers = await Callers.of(planet);
  const since = performance.now();
  const tallies: Tally[] = [];
  let leastRounds = values.full ? Number.POSITIVE_INFINITY : 0;
  const filling = values.full && fill(planet, origin).finally(() => (leastRounds = tallies.length + 2));
  while (tallies.length < leastRounds || tallies.reduce((sum, { histories }) => sum + histories, 0) < WANTED) {
    const tally = await playRound(callers, tallies.length);
    tallies.push(tally);
    console.error(`round ${tallies.length}: ${describeTallies([tally])}`);
    if (tally.wrong.length > 0) console.error(describeFindings(tally.wrong));
    if (tally.histories === 0) throw new Error(`a round had no history: ${describeTallies([tally])}`);
  }
  report(tallies, performance.now() - since);
  if (filling) {
    const { ids, refusal } = await filling;
    console.error(`${ids.length} ordinary records were accepted. ${refusal}`);
    console.error(`After the faults, the regions count ${(await spaceUsed(planet)).join(", ")} bytes.`);
    console.error(`A backup has restored all ${await backUpAndRestore(planet, ids)} clusters.`);
  }
} finally {
  await planet.remove();
  application.close().closeAllConnections();
}

async function playRound(callers: Callers, round: number): Promise<Tally> {
  const regions = planet.state.regions.map(({ region }) => region);
  const workload = new Workload(random, {
    ids: IDS_PER_ROUND,
    prefix: `round-${round + 1}`,
    origin,
    regions,
    instances: !values["no-instances"],
    now: Date.now(),
  });
  const limit = pLimit(16);
  const sendAll = (requests: readonly (readonly [Subject, Request])[]): Promise<unknown> =>
    limit.map(requests, ([subject, request]) => callers.send(workload, subject, request, random.pick(regions) ?? ""));
  /** Waits until all answers are right, or until the hubs have had all the time that they may need. */
  const settle = async (): Promise<void> => {
    const deadline = Date.now() + AGREED_WITHIN_MS;
    await until("all hubs are alive", AGREED_WITHIN_MS, async () => {
      const seen = await Promise.all(regions.map((region) => planet.registry(region)));
      const doubts = seen.flatMap(({ hubs }, index) =>
        hubs.flatMap(({ hub_id, state }) => (state === "alive" ? [] : `${regions[index]} sees ${hub_id} as ${state}`)),
      );
      if (doubts.length > 0) throw new Error(doubts.join(", "));
      return true;
    });
    for (let waitMs = SPREAD_MS; ; waitMs *= 2) {
      await sleep(Math.max(SPREAD_MS, Math.min(waitMs, deadline - Date.now())));
      const isLast = Date.now() >= deadline;
      const readings = await until("all hubs answer", AGREED_WITHIN_MS, () => callers.read(workload));
      await sendAll(readings.slice(0, 1).flatMap((reading) => workload.callsOfLosers(reading)));
      const findings = workload.judge(readings, SKEW_MS);
      if (isLast || !findings.some((finding) => workload.isNew(finding)))
        return workload.conclude(findings, Date.now());
    }
  };

  await sendAll(workload.subjects.filter(({ isEarly }) => isEarly).map((each) => [each, workload.first(each)]));
  await settle();

  let stopped: string | null = null;
  const troubleMs = FAULTS.reduce((sum, [, spanMs]) => sum + spanMs, 0);
  const requests = workload.subjects.flatMap((subject) =>
    Array.from({ length: REQUESTS_PER_ID }, async () => {
      await sleep(random.float() * troubleMs);
      // A few requests wait at a paused region, and take effect after their callers have given up.
      const open = random.below(10) === 0 ? regions : regions.filter((region) => region !== stopped);
      await callers.send(workload, subject, workload.next(subject), random.pick(open) ?? "");
    }),
  );
  // Each round begins with another fault, and each kind of fault moves on to another region.
  for (let index = 0; index < FAULTS.length; index++) {
    const turn = (round + index) % FAULTS.length;
    const [kind, spanMs] = FAULTS[turn] as (typeof FAULTS)[number];
    const region = values.full ? LARGE_REGION : (regions[(1 + round + turn) % regions.length] ?? "");
    const end = await strike(kind, region);
    const start = Date.now();
    stopped = kind === "partition" ? null : region;
    await sleep(spanMs);
    workload.separations.push({ kind, away: planet.region(region).hubs, start, end: Date.now() });
    await end();
    stopped = null;
  }
  await Promise.all(requests);
  await settle();

  await sendAll(workload.subjects.map((each) => [each, workload.last(each)]));
  await settle();
  return workload.tally();
}

/** Returns the function that ends the fault. */
async function strike(kind: Separation["kind"], region: string): Promise<() => Promise<unknown>> {
  if (kind === "kill") {
    await planet.kill(region);
    return () => planet.revive(region);
  }
  if (kind === "pause") {
    const { pid } = planet.region(region);
    process.kill(pid, "SIGSTOP");
    return async () => process.kill(pid, "SIGCONT");
  }
  const others = planet.state.regions.map((each) => each.region).filter((other) => other !== region);
  const reset = random.below(2) === 0;
  await Promise.all(others.map((other) => planet.changeRoad(region, other, { kind: "cut", reset })));
  return () => Promise.all(others.map((other) => planet.changeRoad(region, other, { kind: "heal" })));
}

function report(tallies: readonly Tally[], tookMs: number): void {
  const wrong: Finding[] = tallies.flatMap((tally) => tally.wrong);
  const [totals = ""] = describeTallies(tallies).split("\n");
  const hubs = planet.state.regions.flatMap((region) => region.hubs);
  printReport(
    {
      title: `Histories of clusters on workerd, with ${hubs.length} hubs in ${planet.state.regions.length} regions`,
      machine: thisMachine(),
      columns: ["what went wrong", "clusters"],
      rows: [
        ...KINDS.map((kind) => [kind, wrong.filter(({ kinds }) => kinds.includes(kind)).length]),
        ["any of these", wrong.length],
      ],
      notes: [
        totals,
        `${tallies.length} rounds of the faults ${FAULTS.map(([kind]) => kind).join(", ")}, in ${Math.round(tookMs / 1_000)} s`,
      ],
    },
    values.json,
  );
  if (wrong.length > 0) process.exitCode = 1;
}
