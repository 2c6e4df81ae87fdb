/** Measures each run that its parent sends. It needs a process of its own, because it replaces the clock and `fetch`. */
import type { Decision } from "../../../client/typed.ts";
import { Random } from "../../../hub-core/base/random.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { HeartbeatBody, Probe } from "../../../infra/agent/probe.ts";
import { issueToken } from "../../../infra/base/runtime/tokens.ts";
import { SHORT_LIVED } from "../../../infra/deploy/bill/isolate-models.ts";
import { sleep } from "../../../lib/waits.ts";
import { callApi, declarationOf, HUBS_SETTLE_MS, KILLED_ISOLATES } from "../bill/count.ts";
import { type DataCentre, Platform, roundTripMs, USER_KEY } from "../bill/platform.ts";
import { Scheduler } from "../bill/scheduler.ts";
import type { Run } from "./events.ts";
import { DEPLOYED, FEDERATION, nearestRegion } from "./federation.ts";
import { type Result, resultOf, type Trip } from "./figures.ts";
import { Loop, NEIGHBOUR, type Send, VISIT_HEADER } from "./loop.ts";
import { isDuring, planOf } from "./plan.ts";

// A module that is loaded before the platform would share its variables among all isolates.
const { LocalRouter } = await import("../../../client/local/router.ts");
const { hasChanged, loadIn, reportOf } = await import("../../../infra/agent/probe.ts");

const QUIET = { dataCentres: 100, count: 3, meanLifeMs: SHORT_LIVED.lifeMs, killed: KILLED_ISOLATES };
const BUSY = { count: 1, meanLifeMs: Infinity, killed: 0 };
/** Longer than the ramp-up of a new cluster. */
const CLUSTERS_SETTLE_MS: DurationMs = 70_000;
const CHUNK = new Uint8Array(100_000);
const CHUNKS = 20;

async function measure(run: Run): Promise<Result> {
  const random = new Random(run.seed);
  scheduler.restart(random);
  const platform = new Platform(DEPLOYED, run.caller === "isolates" ? QUIET : BUSY, scheduler);
  const loop = new Loop(run, planOf(run), "web");
  const { places } = loop.plan;
  await scheduler.run(HUBS_SETTLE_MS);
  for (const [copy, city] of places.entries()) {
    const host = `copy-${copy}.shop.test`;
    // An agent must not refresh the isolate or the cache of its city's visitors.
    const place = beside(city, -1);
    platform.servers.set(host, { place, answer: (request) => answer(loop, copy, request) });
    scheduler.after(random.below(2_000), { place }, () => void runAgent(loop, copy, `https://${host}`));
  }
  await scheduler.run(CLUSTERS_SETTLE_MS / 2);
  if (run.caller === "site") {
    const sites = [loop.service, NEIGHBOUR].map((service) => ({ hosts: [`${service}.shop.test`], service }));
    const services = sites.map(({ service }) => ({ name: service, host_header: "endpoint" }));
    const declaration = declarationOf(JSON.stringify({ sites, services }));
    await scheduler.finish(() => callApi(FEDERATION, "/api/sites/apply", { declaration }));
  }
  await scheduler.run(CLUSTERS_SETTLE_MS / 2);
  const tripMs: Trip = (home, copy) =>
    roundTripMs(places[run.caller === "one-edge" ? 0 : home] as DataCentre, { place: places[copy] as DataCentre });
  const send = await callerOf(loop, platform, tripMs);
  return resultOf(run, loop.plan, await scheduler.finish(() => loop.play(send)), tripMs);
}

async function answer(loop: Loop, copy: number, request: Request): Promise<Response> {
  const visit = request.headers.get(VISIT_HEADER);
  if (visit === null) return new Response(null, { status: loop.isDead(copy) ? 521 : 200 });
  const { status, afterMs, phase } = loop.accept(copy, visit);
  if (phase === "body") return new Response(slowBody(afterMs));
  await Promise.all([sleep(afterMs), request.body?.pipeTo(new WritableStream())]);
  return new Response(null, { status });
}

function slowBody(ms: DurationMs): ReadableStream<Uint8Array> {
  const chunks = Array.from({ length: CHUNKS }, (_, at) => sleep((ms * at) / (CHUNKS - 1)));
  return new ReadableStream({
    async pull(stream) {
      await chunks.shift();
      stream.enqueue(CHUNK);
      if (chunks.length === 0) stream.close();
    },
  });
}

/** The agent's own functions decide what it reports and when. It uses HTTP, because the platform has no WebSockets. */
async function runAgent(loop: Loop, copy: number, url: string): Promise<never> {
  const { clusterId, registration, services, intervalMs, ttlMs } = loop.clusterFile(copy, url);
  const region = nearestRegion(scheduler.owner.place);
  await callApi(FEDERATION, "/api/clusters", registration, { region });
  for (let told: HeartbeatBody | undefined, toldAt = 0; ; await sleep(intervalMs)) {
    const healthy = !loop.isDead(copy);
    const probes = services.map(({ name, capacity }): Probe => {
      const load = loadIn(healthy ? loop.healthPage(copy, name === NEIGHBOUR) : "", capacity);
      return { name, isChecked: true, healthy, reason: healthy ? null : "refused", failing: [], ...load };
    });
    const report = reportOf(probes);
    if (told && !hasChanged(report, told) && Date.now() - toldAt < (ttlMs ?? 0) / 3) continue;
    [told, toldAt] = [report, Date.now()];
    await callApi(FEDERATION, `/api/clusters/${clusterId}/heartbeat`, report, { method: "PUT", region });
  }
}

async function callerOf(loop: Loop, platform: Platform, tripMs: Trip): Promise<Send> {
  const { caller } = loop.run;
  const { places, arrivals } = loop.plan;
  const claims = { role: "viewer", subject: "shop", expiresInMs: 3_600_000 } as const;
  const token = await issueToken(USER_KEY, FEDERATION.settings.security, claims);
  const during = arrivals.filter(({ at }) => isDuring(at));
  const cities = places.map((place, copy) => {
    const edge = FEDERATION.regions[nearestRegion(place)]?.url as string;
    // A city has data centres in proportion to its requests, so all isolates are equally quiet.
    const dataCentres = (QUIET.dataCentres * during.filter(({ home }) => home === copy).length) / during.length;
    let router: InstanceType<typeof LocalRouter> | undefined;
    return { place, edge, dataCentres, router, state: [] };
  });

  return async ({ home, isNeighbour, sticky, phase, workMs }, headers) => {
    const city = cities[caller === "one-edge" ? 0 : home] as (typeof cities)[number];
    const { latitude, longitude } = places[home] as DataCentre;
    const place = caller === "isolates" ? beside(city.place, Math.floor(Math.random() * city.dataCentres)) : city.place;
    const service = isNeighbour ? NEIGHBOUR : loop.service;
    const query = { service, lat: String(latitude), lon: String(longitude), ...(sticky && { sticky }) };
    const follow = (route: Decision): Promise<number> => loop.follow(route, headers, (copy) => tripMs(home, copy));
    if (caller === "local") {
      const route = (): Promise<Decision> => {
        city.router ??= new LocalRouter({ edges: [city.edge], token, fetch }, {});
        return city.router.route(query);
      };
      return follow(await scheduler.call(0, city, route));
    }
    if (caller !== "site") headers.authorization = `Bearer ${token}`;
    if (caller === "route") {
      const url = `${city.edge}/api/route?${new URLSearchParams(query)}`;
      const response = await platform.call(new Request(url, { headers }), place);
      return response.ok ? follow(await response.json()) : response.status;
    }
    if (caller === "one-edge") headers["x-mpreg-position"] = `${latitude},${longitude}`;
    if (phase === "upload") headers["content-length"] = String(CHUNKS * CHUNK.length);
    const init = { headers, ...(phase === "upload" && { method: "POST", body: slowBody(workMs) }) };
    const response = await (caller === "site"
      ? platform.visit(new Request(`https://${service}.shop.test/page`, init), place)
      : platform.call(new Request(`${city.edge}/proxy/${service}/page`, init), place));
    await response.body?.pipeTo(new WritableStream());
    return response.status;
  };
}

/** Another data centre in the same city, with its own isolates and cache. */
function beside(city: DataCentre, number: number): DataCentre {
  return { ...city, latitude: city.latitude + number / 10_000 };
}

const scheduler = new Scheduler();
process.on("message", async (run: Run) => process.send?.(await measure(run)));
process.send?.("ready");
