/** A simulated Cloudflare account with one federation and its site script, and the account's meters. */
import { parse } from "smol-toml";
import type { Env } from "../../../durable-objects/deployment/index.ts";
import { hubUsage, resolveObservability, summedUsage, type Usage } from "../../../hub-core/base/config/index.ts";
import { MONTH_MS } from "../../../hub-core/base/config/prices.ts";
import { LOG_LEVELS } from "../../../hub-core/base/telemetry/log-events.ts";
import type { Coordinates, DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { CPU_TIMES, type CpuTimes } from "../../../infra/deploy/bill/cpu-times.ts";
import { telemetryUsage } from "../../../infra/deploy/bill/expected-bill.ts";
import type { Deployable } from "../../../infra/deploy/deployable.ts";
import { renderWranglerToml } from "../../../infra/deploy/wrangler-toml.ts";
import { OVERRIDES, type Overrides } from "../../../lib/proxy/overrides.ts";
import { relayHostOf } from "../../../lib/proxy/relays.ts";
import type { SiteEnv } from "../../../workers/site/env.ts";
import { cableRoundTripMs } from "./cables.ts";
import { type HostWork, type HubDisk, HubHost } from "./hub-host.ts";
import { type Charge, FREE, type IsolateRules, Isolates, type Script } from "./isolates.ts";
import type { Owner, Scheduler } from "./scheduler.ts";
import { provideSockets } from "./sockets.ts";
import { type CacheEntries, cacheStorage, type KvValues, kvNamespace } from "./stores.ts";
import { Api, regionWorker, relayCheck, siteWorker } from "./worker-code.ts";

export interface DataCentre extends Coordinates {
  /** The airport code. */
  readonly colo?: string;
}

export interface Server {
  readonly place: Coordinates;
  answer(request: Request): Response | Promise<Response>;
  /** Whether it accepts a bare TCP connection. */
  readonly isListening?: boolean;
  /** It drops all packets, as a server without power does, so a connection is neither accepted nor refused. */
  readonly isSilent?: boolean;
  /** The time that a slow path adds to a round trip from `place`. */
  detourMs?(place: Coordinates): DurationMs;
}

/**
 * With `fail` and `hang`, a region's hubs neither get nor make calls. With `cut`, they lose only the hubs of other regions,
 * so edges still get answers from them. With `isolated`, the region's script cannot call the other regions either.
 */
export type Outage = "fail" | "hang" | "cut" | "isolated";

interface RegionScript extends Script {
  /** The place of its hubs. */
  readonly place: Coordinates;
}

/** Each method is called as the code that causes the event. */
export interface PlatformObserver {
  hubCalled(): void;
  kvWritten(): void;
  scheduled(region: string, run: Promise<unknown>): void;
}

/** The counts behind a bill. None of them contains a price or CPU time. */
export type Work = Readonly<
  Record<
    | "calls to regions"
    | "calls to scripts"
    | "calls to hubs and alarms"
    | "starts of isolates"
    | "rows read"
    | "rows written"
    | "KV reads"
    | "KV writes"
    | "ms that hubs wait awake",
    number
  >
>;

/** A region's environment in the wrangler file. */
interface Environment {
  readonly name: string;
  readonly vars: { readonly MPREG_REGION: string };
  readonly kv_namespaces?: readonly { readonly binding: string }[];
  readonly ratelimits?: readonly { readonly name: string }[];
}

export const USER_KEY = "the key that signs the tokens of this benchmark";
/** Cloudflare answers 522 after this time, if a server drops all packets. */
export const SILENCE_MS: DurationMs = 19_000;
export const PEER_KEY = "the key by which the hubs of this benchmark know each other";
const LOST_AFTER_MS: DurationMs = 60_000;
const CRON_EVERY_MS: DurationMs = 300_000;
const ARRIVED_HEADER = "x-arrived-at";
/** The syncs and reports of edges and the links of hubs, which a region's script only passes to a hub. */
const RELAYED = /^\/peer\/([^/]+)(\/sync|\/doubts)?$/;
const HUB_METHODS = ["ask", "askAll", "gather", "introduce", "check", "fetch"];

export class Platform {
  /** By host name. */
  readonly servers = new Map<string, Server>();
  /** By the coordinates of a region. */
  readonly outages = new Map<Coordinates, Outage>();
  readonly isolates: Isolates;
  /** Node's time for the same code says little about workerd's, so each start and call counts with a measured time. */
  cpuTimes: CpuTimes = CPU_TIMES;
  /** All calls to hubs so far, including those between hubs. */
  hubCalls = 0;
  /** The contents of each KV namespace. */
  readonly stored: KvValues[] = [];
  /** The contents of all data centres' caches. */
  readonly cached: CacheEntries = new Map();
  observer: PlatformObserver | undefined;
  /** The isolate of each region's scheduled runs. */
  readonly #cronIsolates = new Map<string, { readonly owner: Owner; readonly env: Env }>();
  readonly #relays = new Map<string, SiteEnv>();
  readonly #scheduler: Scheduler;
  readonly #deployable: Deployable;
  readonly #hubs = new Map<string, HubHost>();
  /** Each region's script, by its host name. */
  readonly #regions = new Map<string, RegionScript>();
  readonly #siteEnv: SiteEnv;
  /** Only hubs that stay awake get WebSockets, because the meters cannot count what those cost. */
  readonly #hasSockets: boolean;
  #counts = noCounts();
  #countedSince: Millis;

  constructor(deployable: Deployable, isolates: IsolateRules, scheduler: Scheduler, hasCache = true) {
    this.#scheduler = scheduler;
    this.#deployable = deployable;
    this.isolates = new Isolates(isolates, scheduler);
    this.#countedSince = scheduler.now;
    const { regions } = deployable.federation;
    const file = parse(renderWranglerToml(deployable, { directory: ".", federation: "federation.json" }));
    const environments = file.env as unknown as Record<string, Environment>;
    for (const { id, url, coordinates } of regions)
      this.#deployRegion(environments[id] as Environment, new URL(url as string).host, coordinates);
    const followed = JSON.stringify(regions.map(({ id, url, coordinates }) => ({ id, url, coordinates })));
    this.#siteEnv = { MPREG_PEER_KEY: PEER_KEY, MPREG_SITE_REGIONS: followed, SITE_COPY: this.#kv() };
    Object.assign(globalThis, {
      caches: cacheStorage(scheduler, this.cached, hasCache),
      fetch: fetchWith((request) => this.#fetch(request)),
      connectSocket: (address: string | SocketAddress) => this.#connect(address),
    });
    this.#hasSockets = deployable.federation.settings.network.restMs === 0;
    if (this.#hasSockets)
      provideSockets(scheduler, { wayMs: (from, to) => this.#socketWayMs(from, to), givesUpMs: LOST_AFTER_MS });
    const countLine = (): void => {
      this.#counts.lines += 1;
    };
    for (const level of LOG_LEVELS) console[level] = countLine;
  }

  deployRelay(site: string, overrides: Overrides): void {
    const variables = { [`${OVERRIDES}0`]: JSON.stringify(overrides) };
    this.#relays.set(relayHostOf(site), { ...this.#siteEnv, ...variables });
  }

  /** Delivers a visitor's request to the site script in the data centre at `place`. */
  visit(request: Request, place: DataCentre): Promise<Response> {
    request.headers.set(ARRIVED_HEADER, String(this.#scheduler.now));
    const start: Script["start"] = () => {
      const worker = siteWorker();
      return (request, ctx) => worker.fetch(request, this.#siteEnv, ctx);
    };
    return this.#invoke({ name: "sites", start }, request, place, this.cpuTimes.site);
  }

  /** Delivers a client's request to the region's script that its URL names. */
  call(request: Request, place: DataCentre): Promise<Response> {
    return this.#invoke(this.#regions.get(new URL(request.url).host) as Script, request, place, this.cpuTimes.http);
  }

  /** Delivers a visitor's request to the user's Worker. Only the start of MPREG's client in it counts for the bill. */
  visitWorker(worker: Script, request: Request, place: DataCentre): Promise<Response> {
    const { clientStartMs } = this.cpuTimes;
    const charge = { ...FREE, startMs: clientStartMs, awaitedMs: clientStartMs };
    return this.isolates.invoke(worker, arrivingAt(place, request), place, charge);
  }

  /** Returns the `fetch` of a binding to the entrypoint `Api`. Its requests have only the `cf` that the caller passes. */
  bind(service: string, props: object): ReturnType<typeof fetchWith> {
    const script = this.#scriptNamed(service);
    if (!script) throw new Error(`${service} is not a script of the federation`);
    return fetchWith(async (request) => {
      this.#counts.boundCalls += 1;
      const { bound, flagCallMs } = this.cpuTimes;
      const charge = request.url.includes("/api/flags/") ? { ...bound, callMs: flagCallMs, isExtra: true } : bound;
      return this.isolates.invoke(script, await withLength(request), this.#scheduler.owner.place, charge, props);
    });
  }

  /** By the ids of the hubs. */
  get disks(): Map<string, HubDisk> {
    return new Map(Array.from(this.#hubs, ([id, hub]) => [id, hub.disk]));
  }

  /** Restarts all hubs from earlier disks, or else empty. Their open calls get no answer. */
  restartHubs(disks?: ReadonlyMap<string, HubDisk>): void {
    for (const [id, hub] of this.#hubs) this.#hubs.set(id, hub.restart(disks?.get(id)));
  }

  replaceCronIsolates(): void {
    this.#cronIsolates.clear();
  }

  /** Returns the work since the last call. `usage` and `startsMs` are extended to a month. */
  takeUsage(): { usage: Usage; startsMs: DurationMs; work: Work; upgrades: number; waitsMs: DurationMs[] } {
    const { now } = this.#scheduler;
    const duringMs = now - this.#countedSince;
    const { requests, boundCalls, kvReads, kvWrites, lines, feedCalls, upgrades, waitsMs } = this.#counts;
    this.#counts = noCounts();
    this.#countedSince = now;
    const monthly = (count: number): number => (count * MONTH_MS) / duringMs;
    const { starts, startsMs, callsMs } = this.isolates.used;
    this.isolates.used = { starts: 0, startsMs: 0, callsMs: 0 };
    const hubs = Array.from(this.#hubs.values(), (hub) => ({ ...hub.takeWork(), storedBytes: hub.storedBytes }));
    const ofHubs = (key: keyof HostWork): number => hubs.reduce((sum, hub) => sum + hub[key], 0);
    const work: Work = {
      "calls to regions": feedCalls,
      "calls to scripts": requests,
      "calls to hubs and alarms": ofHubs("requests") + ofHubs("alarmsRung"),
      "starts of isolates": starts,
      "rows read": ofHubs("rowsRead"),
      "rows written": ofHubs("rowsWritten") + ofHubs("alarmsSet"),
      "KV reads": kvReads,
      "KV writes": kvWrites,
      "ms that hubs wait awake": Math.round(ofHubs("awakeMs") - ofHubs("cpuMs")),
    };
    const billed = summedUsage([
      ...hubs.map((hub) => ({ ...hubUsage(hub, duringMs), stored_gb: hub.storedBytes / 1e9 })),
      { edge_requests: monthly(requests), edge_cpu_ms: monthly(startsMs + callsMs) },
      { kv_reads: monthly(kvReads), kv_writes: monthly(kvWrites) },
    ]);
    const invocations = (billed.edge_requests ?? 0) + (billed.hub_requests ?? 0) + monthly(boundCalls);
    const observability = resolveObservability(this.#deployable.federation.observability);
    const usage = summedUsage([billed, telemetryUsage(observability, monthly(lines), invocations)]);
    return { usage, startsMs: monthly(startsMs), work, upgrades, waitsMs };
  }

  #deployRegion(
    { name, vars, kv_namespaces = [], ratelimits = [] }: Environment,
    host: string,
    place: Coordinates,
  ): void {
    const scheduler = this.#scheduler;
    const ids = new Map<string, object>();
    const idFromName = (name: string): object => {
      const id = ids.get(name) ?? { name, equals: (other: object) => other === id };
      ids.set(name, id);
      return id;
    };
    const env: Env = {
      HUB: { idFromName, get: (id: { name: string }) => this.#stub(id) } as unknown as Env["HUB"],
      ...vars,
      ...Object.fromEntries(kv_namespaces.map(({ binding }) => [binding, this.#kv()])),
      ...Object.fromEntries(ratelimits.map(({ name }) => [name, { limit: async () => ({ success: true }) }])),
      MPREG_FEDERATION: JSON.stringify(this.#deployable.bundled),
      MPREG_PEER_KEY: PEER_KEY,
      JWT_SECRET_KEY: USER_KEY,
    };
    const start: Script["start"] = () => {
      const own = { ...env };
      return (request, ctx) =>
        ctx.props ? new Api(ctx, own).fetch(request) : regionWorker.fetch(request as never, own, ctx);
    };
    this.#regions.set(host, { name, place, start });
    for (const hub of this.#deployable.federation.hubs)
      if (hub.region === vars.MPREG_REGION)
        this.#hubs.set(hub.id, new HubHost(idFromName(hub.id), place, env, scheduler));
    const { owner: outside } = scheduler;
    const cron = (): void => {
      const isolate = this.#cronIsolates.get(name) ?? { owner: { place, state: [] }, env: { ...env } };
      this.#cronIsolates.set(name, isolate);
      this.#counts.requests += 1;
      this.isolates.used.starts += 1;
      this.isolates.used.startsMs += this.cpuTimes.http.startMs;
      scheduler.after(CRON_EVERY_MS, outside, cron);
      scheduler.after(0, isolate.owner, () => {
        const run = Reflect.apply(regionWorker.scheduled, regionWorker, [
          {},
          isolate.env,
          { waitUntil: () => undefined },
        ]);
        this.observer?.scheduled(vars.MPREG_REGION, Promise.resolve(run));
      });
    };
    scheduler.after(0, outside, cron);
  }

  #stub(id: { name: string }): object {
    const call =
      (method: string) =>
      (...input: unknown[]) => {
        const hub = this.#hubs.get(id.name) as HubHost;
        this.hubCalls += 1;
        this.observer?.hubCalled();
        this.#scheduler.owner.synced?.();
        const outage = this.outages.get(hub.place);
        if (outage === "hang") return lostCall();
        if (outage === "fail")
          return this.#scheduler.callHub(this.#wayTo(hub), hub, () => Promise.reject(new Error("internal error")));
        if (this.#isCutFrom(hub.place)) return lostCall();
        const [request] = input;
        if (request instanceof Request && this.#refuses(request)) return this.#refuseUpgrade();
        const copied = method === "fetch" ? <T>(value: T): T => value : structuredClone;
        const sent = copied(input);
        const eachWayMs = this.#wayTo(hub);
        // An RPC stays open at the hub until its caller has the result and has released it. A `fetch` ends with its response.
        const lingersMs = method === "fetch" ? 0 : 2 * eachWayMs;
        return this.#scheduler
          .callHub(eachWayMs, hub, () => hub.invoke(method, sent, lingersMs))
          .then((it) => copied(it));
      };
    return { id, ...Object.fromEntries(HUB_METHODS.map((it) => [it, call(it)])) };
  }

  #isCutFrom(hubAt: Coordinates): boolean {
    const { place } = this.#scheduler.owner;
    return place !== hubAt && this.#hasHubs(place) && [place, hubAt].some((it) => this.outages.has(it));
  }

  #socketWayMs(from: Owner, to: Owner): DurationMs | null {
    const outages = [from, to].map(({ place }) => this.outages.get(place));
    if (outages.includes("fail") || outages.includes("hang")) return null;
    const joinsRegions = from.place !== to.place && this.#hasHubs(from.place) && this.#hasHubs(to.place);
    return joinsRegions && outages.some(Boolean) ? null : roundTripMs(from.place, to) / 2;
  }

  #scriptNamed(wanted: string | undefined): RegionScript | undefined {
    return [...this.#regions.values()].find(({ name }) => name === wanted);
  }

  #hasHubs(place: Coordinates): boolean {
    return this.#deployable.federation.regions.some(({ coordinates }) => coordinates === place);
  }

  /** A region's script runs in the data centre of its caller. */
  async #fetch(request: Request): Promise<Response> {
    const { host, pathname } = new URL(request.url);
    const { place } = this.#scheduler.owner;
    const outage = this.outages.get(place);
    if (outage === "fail" || outage === "hang") return lostCall();
    const relay = this.#relays.get(host);
    if (relay) {
      const start: Script["start"] = () => (call) => relayCheck(call, relay);
      return this.#invoke({ name: host, start }, request, place, this.cpuTimes.site);
    }
    const server = this.servers.get((request.cf?.resolveOverride as string | undefined) ?? host);
    const arrivedAt = request.headers.get(ARRIVED_HEADER);
    if (arrivedAt) this.#counts.waitsMs.push(this.#scheduler.now - Number(arrivedAt));
    if (server) return this.#scheduler.call(this.#wayTo(server), server, () => server.answer(request));
    const script = this.#regions.get(host);
    if (!script) throw new Error(`${host} is not part of the simulation`);
    if (this.#refuses(request)) return this.#refuseUpgrade();
    // The data centre answers this path itself.
    if (pathname === "/cdn-cgi/trace")
      return this.#scheduler.call(1, { place }, () => new Response(`colo=${(place as DataCentre).colo ?? ""}\n`));
    const caller = this.#scriptNamed(this.#scheduler.owner.script) ?? script;
    if (caller !== script && [caller, script].some((it) => this.outages.get(it.place) === "isolated"))
      return lostCall();
    if (!this.#hasHubs(place)) this.#counts.feedCalls += 1;
    this.#scheduler.owner.synced?.();
    const { relay: relayed, feed, http } = this.cpuTimes;
    const isForHub = this.#hubs.has(RELAYED.exec(pathname)?.[1] ?? "");
    const charge = isForHub ? relayed : pathname.startsWith("/peer/") ? feed : http;
    return this.#invoke(script, await withLength(request), place, charge);
  }

  #connect(address: string | SocketAddress): object {
    const server = this.servers.get(typeof address === "string" ? address.replace(/:\d+$/, "") : address.hostname);
    const opened = server?.isSilent
      ? lostCall(SILENCE_MS)
      : server?.isListening
        ? this.#scheduler.call(this.#wayTo(server), server, () => ({}))
        : Promise.reject(new Error("Connection refused"));
    opened.catch(() => undefined);
    return { opened, closed: opened, close: async () => undefined };
  }

  #invoke(script: Script, request: Request, place: DataCentre, charge: Charge): Promise<Response> {
    this.#counts.requests += 1;
    return this.isolates.invoke(script, arrivingAt(place, request), place, charge);
  }

  #refuses({ headers }: Request): boolean {
    return !this.#hasSockets && headers.has("upgrade");
  }

  /** A link stays on HTTP after this. */
  async #refuseUpgrade(): Promise<Response> {
    this.#counts.upgrades += 1;
    return new Response(null, { status: 426 });
  }

  #kv(): KVNamespace {
    const values: KvValues = new Map();
    this.stored.push(values);
    return kvNamespace(this.#scheduler, values, (meter) => {
      this.#counts[meter] += 1;
      if (meter === "kvWrites") this.observer?.kvWritten();
    });
  }

  #wayTo(target: Pick<Server, "place" | "detourMs">): DurationMs {
    return roundTripMs(this.#scheduler.owner.place, target) / 2;
  }
}

export function roundTripMs(from: Coordinates, to: Pick<Server, "place" | "detourMs">): DurationMs {
  return cableRoundTripMs(from, to.place, to.detourMs?.(from));
}

/** The client is in the city of its data centre. */
export function arrivingAt({ colo, latitude, longitude }: DataCentre, request: Request): Request {
  return Object.assign(request, { cf: { colo, latitude: String(latitude), longitude: String(longitude) } });
}

/** The callee does not get the signal, because its listeners would run with the variables of the caller's isolate. */
function fetchWith(send: (request: Request) => Promise<Response>) {
  return (input: string | Request, init?: RequestInit): Promise<Response> =>
    new Promise((resolve, reject) => {
      const signal = init?.signal ?? (input as Partial<Request>).signal;
      signal?.throwIfAborted();
      signal?.addEventListener("abort", () => reject(signal.reason));
      send(new Request(input, { ...init, signal: null })).then(resolve, reject);
    });
}

/** Without a length the edge makes a Blob, which Node reads in a later turn, so in the event of another owner. */
async function withLength(request: Request): Promise<Request> {
  if (!request.body) return request;
  const body = await request.arrayBuffer();
  request.headers.set("content-length", String(body.byteLength));
  return new Request(request, { body });
}

function lostCall(afterMs: DurationMs = LOST_AFTER_MS): Promise<never> {
  return new Promise((_, reject) => setTimeout(() => reject(new Error("Network connection lost")), afterMs));
}

function noCounts() {
  return {
    requests: 0,
    boundCalls: 0,
    kvReads: 0,
    kvWrites: 0,
    lines: 0,
    feedCalls: 0,
    upgrades: 0,
    waitsMs: [] as DurationMs[],
  };
}
