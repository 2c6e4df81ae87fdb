/**
 * The workers of examples/leader, while the leader's region is killed, frozen and cut off. Workers on etcd get the same
 * faults at the same time. It needs PostgreSQL, etcd, etcdctl and ss.
 *
 *   npm run bench -- leaders [--minutes 10] [--json]
 *
 * A leader that is cut off from the other regions still reaches the database. With MPREG it stops writing while a third
 * of its lease is left. With etcd it writes until its session expires, so the gap until the next leader is shorter.
 */
import { execFileSync } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { until } from "../planet/local-planet.ts";
import { startEtcd } from "./leaders/etcd.ts";
import { startMpreg } from "./leaders/mpreg.ts";
import { REGIONS, type Run, type Servers, secondLeaders, Workers } from "./leaders/workers.ts";
import { Databases } from "./postgres/databases.ts";
import { printReport, thisMachine } from "./table.ts";

const FAULT_MS = 30_000;
const ROUND_MS = 50_000;
const CASES = [false, true].flatMap((hitsWorker) =>
  (["killed", "frozen", "cut off"] as const).map((fault) => ({ fault, hitsWorker })),
);

const { values } = parseArgs({
  options: {
    minutes: { type: "string", default: "10" },
    json: { type: "boolean", default: false },
    quick: { type: "boolean" },
  },
});
const rounds = values.quick ? 1 : Math.round((Number(values.minutes) * 60_000) / ROUND_MS);
const versions = [execFileSync("etcd", ["--version"]), execFileSync("etcdctl", ["version"])].map(
  (text) => String(text).split("\n")[0],
);

await using cleanUp = new AsyncDisposableStack();
// The workers have process groups of their own, which Ctrl-C does not reach.
const stop = new AbortController();
process.once("SIGINT", () => stop.abort());
const removed = <T extends { remove(): Promise<void> }>(it: T): T => cleanUp.adopt(it, () => it.remove());
const databases = removed(new Databases());
await databases.start();
const systems = [removed(await startMpreg()), removed(await startEtcd())];
const measuring = systems.map(measure);
await Promise.allSettled(measuring);
const [ours = {}, theirs = {}] = await Promise.all(measuring);
printReport(
  {
    title: `Three workers under ${rounds} faults of ${FAULT_MS / 1_000} s in the leader's region`,
    machine: thisMachine(),
    columns: ["", ...systems.map(({ name }) => name)],
    rows: Object.entries(ours).map(([title, value]) => [title, value, theirs[title] ?? ""]),
    notes: [
      "Times are seconds from a leader's last accepted write to the next leader's first, for each fault.",
      versions.join(", "),
    ],
  },
  values.json,
);

async function measure(servers: Servers): Promise<Record<string, string | number>> {
  const workers = removed(new Workers(servers));
  await workers.start(databases);
  await until(
    "all workers run",
    60_000,
    async () => workers.lives.every(({ seen }) => seen.length > 0) && workers.lastRun(),
  );
  let victim = "";
  let written = 0;
  const changeSetting = async (endAt: number): Promise<void> => {
    for (; Date.now() < endAt; await sleep(500, null, stop))
      await servers
        .write(REGIONS.find((region) => region !== victim) as string, written + 1)
        .then(() => written++, String);
  };
  await changeSetting(Date.now() + 5_000);
  const times = [Date.now()];
  for (let round = 0; round < rounds; round++) {
    const { fault, hitsWorker } = CASES[round % CASES.length] as (typeof CASES)[number];
    const startAt = Date.now();
    victim = ((await workers.lastRun()) as Run).worker;
    const heals = [await servers.strike(victim, fault), ...(hitsWorker ? [workers.strike(victim, fault)] : [])];
    try {
      await changeSetting(startAt + FAULT_MS);
    } finally {
      for (const heal of heals) await heal();
    }
    await changeSetting(startAt + ROUND_MS);
    const endAt = Date.now();
    await until(`${servers.name} has a leader`, 120_000, async () => ((await workers.lastRun()) as Run).at > endAt);
    times.push(Date.now());
    const seconds = secondsWithout(
      (await workers.runs()).filter((run) => run.accepted),
      startAt,
      Date.now(),
    );
    console.error(`${servers.name}, fault ${round + 1}, ${victim} ${fault}: ${seconds.toFixed(1)} s`);
  }
  const runs = await workers.runs();
  const accepted = runs.filter((run) => run.accepted);
  const lacking = (): number =>
    REGIONS.reduce((sum, region) => sum + Math.max(0, written - (workers.in(region).seen.at(-1) ?? 0)), 0);
  await until("the workers have the last change", 30_000, async () => lacking() === 0).catch(String);
  const missed =
    lacking() + workers.lives.flatMap(({ seen }) => seen.slice(1).filter((value, at) => value - 1 !== seen[at])).length;
  if (missed + secondLeaders(runs).length > 0) process.exitCode = 1;
  const gaps = times.slice(1).map((to, round) => secondsWithout(accepted, times[round] as number, to));
  const byCase = CASES.map(({ fault, hitsWorker }, at) => [
    `no leader, ${hitsWorker ? "servers and worker" : "servers"} ${fault}`,
    gaps
      .filter((_, round) => round % CASES.length === at)
      .map((gap) => gap.toFixed(1))
      .join(", "),
  ]);
  return {
    ...Object.fromEntries(byCase),
    "no leader in total": gaps.reduce((sum, gap) => sum + gap, 0).toFixed(1),
    "changes of the leader": new Set(accepted.map(({ token }) => token)).size - 1,
    "accepted writes of a second leader": secondLeaders(runs).length,
    "refused writes of a former leader": runs.length - accepted.length,
    "missed or repeated changes": `${missed} of ${written}`,
  };
}

/** The gaps between terms that end in this span. Gaps within a term are the worker's own pace. */
function secondsWithout(runs: readonly Run[], from: number, to: number): number {
  return runs.reduce((sum, { at, token }, i) => {
    const before = runs[i - 1];
    return before && before.token !== token && at > from && at <= to ? sum + (at - before.at) / 1_000 : sum;
  }, 0);
}
