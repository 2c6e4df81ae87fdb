/** The README's Worker with the files of `mpreg init --worker`, three copies and quiet isolates, on the benchmarks' platform. */
import type { Client } from "../../client/worker.ts";
import type { Federation } from "../../hub-core/base/config/index.ts";
import { Random } from "../../hub-core/base/random.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import { CPU_TIMES } from "../../infra/deploy/bill/cpu-times.ts";
import { deployable } from "../../infra/deploy/deployable.ts";
import { sleep } from "../../lib/waits.ts";
import { callApi, declarationOf } from "../bench/bill/count.ts";
import type { Script } from "../bench/bill/isolates.ts";
import { type DataCentre, type Outage, Platform } from "../bench/bill/platform.ts";
import { Scheduler } from "../bench/bill/scheduler.ts";
import { dataCentre } from "../bench/visitors/data-centres.ts";
import { FLAG, federationFile, README_WORKER, registrationOf, type UserWorker } from "../bench/visitors/deployment.ts";
import { CHECK_PATH, Copy } from "../bench/visitors/events/copy.ts";
import { COPY_HEADER, VISIT_HEADER } from "../bench/visitors/events/scene.ts";
import { serverOf } from "../bench/visitors/events/server.ts";
import { userWorker } from "../bench/visitors/user-worker.ts";

/** The files have `economy`. responsive.extra.planet.ts repeats the tests with the other profile. */
export const IS_RESPONSIVE = process.env.FAILURES_PROFILE === "responsive";
export const MINUTE_MS: DurationMs = 60_000;
export const HOUR_MS: DurationMs = 60 * MINUTE_MS;
/** The README's flag closes the shop, so another one shows a flag's age beside a visit. */
const EDITION = "shop/flags/edition";
const PAGE_MS: DurationMs = 20;
const NEIGHBOUR_AGO_MS: DurationMs = 3_000;

export interface Kind {
  readonly name: string;
  /** The time since the isolate's only visit. Null if it is new. */
  readonly idleMs: DurationMs | null;
  /** Whether another isolate of its data centre has just had a request. */
  readonly hasNeighbour: boolean;
}

export const KINDS: readonly Kind[] = (
  [
    ["new", null],
    ["idle for a minute", MINUTE_MS],
    ["idle for an hour", HOUR_MS],
  ] as const
).flatMap(([name, idleMs]) => [
  { name, idleMs, hasNeighbour: false },
  { name: `${name}, with a cached catalog`, idleMs, hasNeighbour: true },
]);

/** A new isolate and one that was idle for an hour, for calls that no cached catalog can answer. */
export const UNCACHED = KINDS.filter(({ idleMs, hasNeighbour }) => idleMs !== MINUTE_MS && !hasNeighbour);

export interface Outcome {
  readonly status: number;
  /** The copy that answered, the code of the edge's error, or else the body. */
  readonly from: string;
  readonly headers: Headers;
  readonly text: string;
  readonly tookMs: DurationMs;
  /** The round trips to hubs for which the caller has waited. */
  readonly hubTrips: number;
  /** The copies that were sent the request. */
  readonly tried: readonly string[];
}

type Job<T> = (mpreg: Client, binding: Pick<Fetcher, "fetch">) => Promise<T>;

/** An isolate of the user's Worker and its edge. Each has a data centre of its own in London. */
interface Quiet {
  visit(init?: RequestInit): Promise<Outcome>;
  /** Calls the edge's API through the binding. */
  api(path: string, method?: string, body?: unknown, headers?: object): Promise<Outcome>;
  run<T>(job: Job<T>): Promise<T>;
}

interface Pair {
  readonly own: Quiet;
  readonly neighbour: Quiet;
}

export type Act<T> = (isolate: Quiet) => Promise<T>;
type Results<Acts> = { -readonly [At in keyof Acts]: Acts[At] extends Act<infer T> ? T[] : never };

/** Something that happens this long before the isolates get their request. */
export type Earlier = readonly [agoMs: DurationMs, happen: () => unknown];

/** Has the README's client and binding, and runs the function that comes with its request. */
const JOBS: UserWorker = {
  ...README_WORKER,
  name: "jobs",
  source: `
    import { env } from "cloudflare:workers";
    import { connect } from "mpreg/worker";
    const mpreg = connect({ binding: env.MPREG });
    export default { fetch: (request) => request.job(mpreg, env.MPREG) };`,
};

/** The time for which a request waits until its isolates run, including that of the nearest region. */
export function startMs({ idleMs, hasNeighbour }: Kind): DurationMs {
  const { clientStartMs, bound, relay } = CPU_TIMES;
  return idleMs === null ? clientStartMs + bound.awaitedMs + (hasNeighbour ? 0 : relay.awaitedMs) : 0;
}
const LONGEST_START_MS = Math.max(...KINDS.map(startMs));

const scheduler = new Scheduler();

export class Stage {
  /** In the order of their distance from London. */
  readonly copies = [
    new Copy("dublin", dataCentre("DUB"), 100),
    new Copy("virginia", dataCentre("IAD"), 100),
    new Copy("singapore", dataCentre("SIN"), 100),
  ] as const;
  readonly near = this.copies[0];
  readonly alerts: string[] = [];
  readonly platform: Platform;
  /** The latest value of the flag that `readFlag` reads. */
  edition = 0;
  readonly federation: Federation;
  readonly #shop: Script;
  readonly #jobs: Script;
  /** By the number of the request. */
  readonly #tried: string[][] = [];
  readonly #retired: Pair[] = [];
  #places = 0;
  #checks = 0;

  static async open(): Promise<Stage> {
    scheduler.restart(new Random(Number(process.env.SEED ?? 1)));
    const stage = new Stage();
    await stage.pass(30_000);
    const notifications = [{ name: "operator", type: "slack", url: "https://chat.shop.test/" }];
    const declaration = declarationOf(JSON.stringify({ namespace: "shop", notifications, services: [] }));
    await scheduler.finish(async () => {
      await stage.register();
      await stage.operate(FLAG, false, "PUT");
      await stage.changeFlag();
      await stage.operate("/api/sites/apply", { declaration });
    });
    await stage.pass(2 * MINUTE_MS);
    return stage;
  }

  private constructor() {
    const file = federationFile("worker");
    if (IS_RESPONSIVE) file.setIn(["federation", "profile"], "responsive");
    const deployed = deployable(String(file), "federation.yaml");
    const rules = { count: 1, meanLifeMs: Infinity, killed: 0, delaysStarts: true };
    this.platform = new Platform(deployed, rules, scheduler);
    this.federation = deployed.federation;
    const scriptOf = (user: UserWorker): Script =>
      userWorker((...to) => ({ fetch: this.platform.bind(...to) }), scheduler, user);
    this.#shop = scriptOf(README_WORKER);
    this.#jobs = scriptOf(JOBS);
    for (const copy of this.copies) this.#connect(copy);
    this.platform.servers.set("chat.shop.test", {
      place: dataCentre("IAD"),
      answer: async (request) => {
        this.alerts.push(await request.text());
        return new Response("ok");
      },
    });
  }

  pass(ms: DurationMs): Promise<void> {
    return scheduler.run(ms);
  }

  /** Lets time pass until `work` has ended. */
  finish<T>(work: () => Promise<T>): Promise<T> {
    return scheduler.finish(work);
  }

  operate<T>(path: string, body?: unknown, method = "POST", region = "eu-west"): Promise<T> {
    const at = this.federation.regions.findIndex(({ id }) => id === region);
    return callApi(this.federation, path, body, { method, region: at });
  }

  async register(): Promise<void> {
    for (const copy of this.copies) await this.operate("/api/clusters", registrationOf(copy, urlOf(copy)));
  }

  /** Waits until the near copy has passed its next check. */
  async nextCheck(): Promise<void> {
    for (const before = this.#checks; this.#checks === before;) await sleep(500);
  }

  newIsolate(): Quiet {
    return this.#pair().own;
  }

  changeFlag(region?: string): Promise<unknown> {
    return this.operate(`/api/state/${EDITION}`, ++this.edition, "PUT", region);
  }

  /** Without names, the hubs of all regions break. */
  breakHubs(outage: Outage, ...names: string[]): void {
    for (const { id, coordinates } of this.federation.regions)
      if (names.length === 0 || names.includes(id)) this.platform.outages.set(coordinates, outage);
  }

  /** Ends all faults. Only visitors can show the hubs that a copy works again, so a busy isolate sends some. */
  async repair(): Promise<void> {
    this.platform.outages.clear();
    for (const copy of this.copies) copy.suffer({});
    await this.pass(MINUTE_MS);
    const busy = this.newIsolate();
    const deadline = scheduler.now + 10 * MINUTE_MS;
    for (let served = 0; served < 24; await this.pass(1_000)) {
      if (scheduler.now > deadline) throw new Error("the near copy has not regained its visitors");
      const { from } = await this.finish(() => busy.visit());
      served = from === this.near.id ? served + 1 : 0;
    }
  }

  /** An hour takes seconds to simulate, so the isolates of many tests spend it together. */
  async retire(count: number): Promise<void> {
    const pairs = Array.from({ length: count }, () => this.#pair());
    await this.finish(() => Promise.all(pairs.map(({ own }) => use(own))));
    await this.pass(HOUR_MS);
    this.#retired.push(...pairs);
  }

  /** Gives each act an isolate of each kind. Returns the results by act, in the order of `kinds`. */
  async play<const Acts extends readonly Act<unknown>[]>(
    acts: Acts,
    earlier: readonly Earlier[] = [],
    kinds = KINDS,
  ): Promise<Results<Acts>> {
    const plan = [...earlier];
    const castOf = ({ idleMs, hasNeighbour }: Kind): Quiet => {
      const pair = idleMs === HOUR_MS ? this.#retired.pop() : this.#pair();
      if (!pair) throw new Error("no isolate has been idle for an hour: retire more of them");
      if (idleMs === MINUTE_MS) plan.push([idleMs, () => use(pair.own)]);
      // A visit would show the hubs a copy's fault.
      if (hasNeighbour) plan.push([NEIGHBOUR_AGO_MS, () => pair.neighbour.run(readBothFlags)]);
      return pair.own;
    };
    const parts = acts.map((act) => kinds.map((kind) => ({ act, kind, isolate: castOf(kind) })));
    const longestMs = Math.max(0, ...plan.map(([agoMs]) => agoMs));
    for (const [agoMs, happen] of plan) scheduler.after(longestMs - agoMs, scheduler.owner, happen);
    await this.pass(longestMs);
    // All requests leave their edges together, so that none profits from what the hubs learn from another.
    const results = (): Promise<unknown>[] =>
      parts.map((row) =>
        Promise.all(
          row.map(({ act, kind, isolate }) => sleep(LONGEST_START_MS - startMs(kind)).then(() => act(isolate))),
        ),
      );
    return this.finish(() => Promise.all(results())) as Promise<Results<Acts>>;
  }

  /** Two new isolates in a data centre of their own. The platform tells data centres apart by their coordinates. */
  #pair(): Pair {
    const london = dataCentre("LHR");
    const place = { ...london, latitude: london.latitude + ++this.#places / 100_000 };
    return { own: this.#isolate(place, 0), neighbour: this.#isolate(place, 1) };
  }

  #isolate(place: DataCentre, machine: number): Quiet {
    const deliver = (script: Script, request: Request): Promise<Response> =>
      scheduler.call(0, { place, machine }, () => this.platform.visitWorker(script, request, place));
    const run = <T>(job: Job<T>): Promise<T> =>
      deliver(this.#jobs, Object.assign(new Request("https://jobs.shop.test/"), { job })) as Promise<T>;
    return {
      run,
      visit: (init = {}) =>
        this.#measure((headers, number) => {
          const all = { ...headers, "cf-connecting-ip": `203.0.113.${number % 251}`, ...init.headers };
          const page = ["cart", "search", "help"][number % 3];
          return deliver(this.#shop, new Request(`https://www.shop.test/${page}`, { ...init, headers: all }));
        }),
      api: (path, method = "GET", body = undefined, more = {}) =>
        this.#measure((own) => {
          const headers = { ...own, ...more, "content-type": "application/json" };
          const init = { method, headers, body: JSON.stringify(body) };
          return run((_, binding) => binding.fetch(`https://mpreg${path}`, init));
        }),
    };
  }

  async #measure(send: (headers: Record<string, string>, number: number) => Promise<Response>): Promise<Outcome> {
    const tried = [] as string[];
    const startedAt = scheduler.now;
    const number = this.#tried.push(tried) - 1;
    const response = await send({ [VISIT_HEADER]: String(number) }, number);
    const { status, headers } = response;
    const tookMs = scheduler.now - startedAt;
    const hubTrips = scheduler.waitsSince(startedAt).filter(({ hubAt }) => hubAt).length;
    const text = await response.text();
    const from = headers.get(COPY_HEADER) ?? headers.get("x-mpreg-error") ?? /"code":"(\w+)"/.exec(text)?.[1] ?? text;
    return { status, from, headers, text, tookMs, hubTrips, tried };
  }

  #connect(copy: Copy): void {
    // The application answers an edge's probe with 404.
    const server = serverOf(copy, (path) =>
      copy.answer({ path, workMs: PAGE_MS, isPoison: false, isUnknown: path.startsWith("/.well-known/") }),
    );
    const answer = server.answer.bind(server);
    server.answer = (request) => {
      this.#tried[Number(request.headers.get(VISIT_HEADER) ?? -1)]?.push(copy.id);
      if (copy === this.near && request.url.endsWith(CHECK_PATH)) this.#checks += 1;
      return answer(request);
    };
    this.platform.servers.set(new URL(urlOf(copy)).host, server);
  }
}

export const readFlag: Job<unknown> = async (mpreg) => (await mpreg.state.flag(EDITION, null)) ?? "fallback";
const readBothFlags: Job<unknown> = (mpreg, binding) =>
  Promise.all([mpreg.state.flag("shop/flags/closed", false), readFlag(mpreg, binding)]);
const use: Act<unknown> = (isolate) => Promise.all([isolate.visit(), isolate.run(readFlag)]);
const urlOf = ({ id }: Copy): string => `https://${id}.copies.test`;
