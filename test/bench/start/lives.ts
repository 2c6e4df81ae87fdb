/** Plays the short lives of isolates on workerd, for all callers and builds by turns. */
import { setTimeout as sleep } from "node:timers/promises";
import { cluster, declaration, service } from "../../../hub-core/apply/sites.test-helper.ts";
import { MAX_REPORT_DELAY_MS } from "../../../hub-core/base/config/proxy-limits.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { BUSY_GAP_MS, STEADY_GAP_MS } from "../../../infra/deploy/bill/cpu-times.ts";
import { median } from "../table.ts";
import { type Build, HUBS, Lab, write } from "../uploaded/lab.ts";
import { HOME, type Script } from "../uploaded/upload.ts";
import { registrationOf } from "../visitors/deployment.ts";
import { baselines, benchWorker, type Caller, COPIES, callersOf, SITE_HOST } from "./callers.ts";
import { DOOR, Fleet, type Hubs, type Pace, type Work } from "./fleet.ts";

const PACES = {
  /** Each visit needs a new catalog, as at one visit a second in 100 data centres. */
  quiet: { gapMs: 20_000, machines: 6, perDataCentre: 1 },
  /** As at 100 visits a second in 100 data centres. */
  steady: { gapMs: STEADY_GAP_MS, machines: 9, perDataCentre: 3 },
  busy: { gapMs: BUSY_GAP_MS, machines: 1, perDataCentre: 1 },
} as const satisfies Record<string, Pace>;

type PaceName = keyof typeof PACES;
type CallerName = keyof Awaited<ReturnType<typeof callersOf>>;

export interface Life {
  readonly title: string;
  /** The CPU time of each script's start, before its first request. */
  readonly starts: Readonly<Record<"front" | "bound" | "relay", DurationMs>>;
  /** The first visits, with all the work that they leave in the background. */
  readonly first: Work;
  /** The median CPU time before the response to a first visit. */
  readonly awaitedMs: DurationMs;
  readonly later: Partial<Record<PaceName, Work>>;
}

export interface Lives {
  readonly floor: Life;
  readonly forwarder: Life;
  /** This clone comes first. Another has only the README's Worker. */
  readonly builds: readonly (Partial<Record<CallerName, Life>> & Record<"readme" | "twoFlags", Life>)[];
}

export interface LifeOptions {
  readonly against: string | undefined;
  /** Registered beside the copies. */
  readonly clusters: number;
  readonly isQuick: boolean;
  readonly isReadmeOnly: boolean;
}

const ALL: readonly PaceName[] = ["quiet", "steady", "busy"];
/** A caller without a pace gets only first visits. */
const OF_README = { readme: ALL, twoFlags: ["steady"] } as const;
const OF_OTHERS = { http: ALL, site: ALL, route: [], city: [], parsing: [] } as const;
/** A start is measured on this many isolates at once. That of a small script would drown in the noise of the process's. */
const batchOf = ({ modules }: Script): number => (modules.length > 2 ? 8 : 32);
/** An isolate reports a visit and renews its catalog long after the response, and that work must count too. */
const REPORTS_MS: DurationMs = MAX_REPORT_DELAY_MS + 1_000;

export async function measureLives({ against, clusters, isQuick, isReadmeOnly }: LifeOptions): Promise<Lives> {
  const lab = await Lab.open();
  const fleets: { fleet: Fleet; hubs: Hubs | undefined; pace: PaceName | undefined }[] = [];
  const add = (caller: Caller, paces: readonly PaceName[], hubs?: Hubs): Caller => {
    for (const pace of paces.length > 0 ? paces : [undefined])
      fleets.push({ fleet: new Fleet(caller, PACES[pace ?? "quiet"]), hubs, pace });
    return caller;
  };
  try {
    const { floor, forwarder } = await baselines();
    add(floor, ["quiet", "steady"]);
    add(forwarder, ALL);
    const builds: [string, Caller][][] = [];
    for (const build of await lab.builds(against)) {
      const hubs = await startHubs(lab, build, clusters);
      const callers = await callersOf(build);
      const wanted = Object.entries({ ...OF_README, ...(isReadmeOnly || build.suffix ? {} : OF_OTHERS) });
      builds.push(wanted.map(([name, paces]) => [name, add(callers[name as CallerName], paces, hubs)]));
    }
    for (const { fleet, hubs } of fleets) await fleet.start(lab, hubs);
    const scripts = fleets.flatMap(({ fleet: { caller }, hubs }) => [caller.front, caller.bound, hubs?.script]);
    const starts = await measureStarts(lab, new Set(scripts.filter((it) => it !== undefined)), isQuick ? 2 : 5);
    const takeWork = (): Promise<Work[]> => Promise.all(fleets.map(({ fleet }) => fleet.takeWork()));

    await takeWork();
    for (let machine = 1; machine <= PACES.steady.machines; machine++)
      for (const { fleet } of fleets) if (machine <= fleet.pace.machines) await fleet.visitFirst(machine);
    await sleep(REPORTS_MS);
    const first = await takeWork();
    await Promise.all(fleets.map(({ fleet, pace }) => pace && fleet.visitFor(isQuick ? 40_000 : 80_000)));
    await sleep(REPORTS_MS);
    const later = await takeWork();

    const lifeOf = (caller: Caller): Life => {
      const own = fleets.map((it, at) => ({ ...it, at })).filter(({ fleet }) => fleet.caller === caller);
      const startOf = (script: Script | undefined): DurationMs => (script && starts.get(script)) ?? 0;
      return {
        title: caller.title,
        starts: { front: startOf(caller.front), bound: startOf(caller.bound), relay: startOf(own[0]?.hubs?.script) },
        first: sumOf(own.map(({ at }) => first[at] as Work)),
        awaitedMs: median(own.flatMap(({ fleet }) => fleet.awaitedMs)),
        later: Object.fromEntries(own.flatMap(({ pace, at }) => (pace ? [[pace, later[at]]] : []))),
      };
    };
    return {
      floor: lifeOf(floor),
      forwarder: lifeOf(forwarder),
      builds: builds.map((all) => Object.fromEntries(all.map(([name, it]) => [name, lifeOf(it)]))) as never,
    };
  } finally {
    for (const { fleet } of fleets) await fleet.stop(lab);
    await lab.close();
  }
}

async function startHubs(lab: Lab, { script }: Build, clusters: number): Promise<Hubs> {
  const bindings = HUBS.map(
    ({ id, region }) =>
      `(name = "${id}", durableObjectNamespace = (className = "HubObject", serviceName = "${region}"))`,
  );
  const door = { name: DOOR, script: await benchWorker(DOOR), bindings };
  const process = await lab.startFederation(script, clusters, [door]);
  for (const [id, place] of Object.entries(COPIES))
    await write(process, "POST", "/api/clusters", registrationOf({ id, place }, `https://${id}.shop.test`));
  const web = cluster("web", HOME, { endpoints: [{ url: "https://dublin.blog.test" }] });
  const site = declaration([service("web", [web], { host_header: "endpoint" })], SITE_HOST.split(".")[1]);
  await write(process, "POST", "/api/sites/apply", { declaration: site, force: true });
  return { script, process };
}

/** workerd starts all its isolates at once, so a start is the difference between two processes. */
async function measureStarts(lab: Lab, scripts: Set<Script>, rounds: number): Promise<Map<Script, DurationMs>> {
  const used = async (script: Script, count: number): Promise<DurationMs> => {
    // The README's Worker checks its binding when it starts.
    const bindings = [`(name = "MPREG", service = "cache")`];
    const process = await lab.start(
      Array.from({ length: count }, (_, at) => ({ name: `new-${at}`, script, bindings })),
    );
    const { mainCpuMs } = process;
    await lab.stop(process);
    return mainCpuMs;
  };
  const samples = new Map(Array.from(scripts, (script) => [script, [] as DurationMs[]]));
  for (let round = 0; round < rounds; round++)
    for (const [script, ms] of samples)
      ms.push(((await used(script, 1 + batchOf(script))) - (await used(script, 1))) / batchOf(script));
  return new Map(Array.from(samples, ([script, ms]) => [script, median(ms)]));
}

function sumOf(works: readonly Work[]): Work {
  return works.reduce(
    (sum, work) =>
      Object.fromEntries(Object.entries(sum).map(([key, it]) => [key, it + work[key as keyof Work]])) as never,
  );
}
