/** Measures each run that its parent sends. It needs a process of its own, because it replaces the clock and `fetch`. */
import { Random } from "../../../../hub-core/base/random.ts";
import type { DurationMs, Millis } from "../../../../hub-core/base/types.ts";
import { SHORT_LIVED } from "../../../../infra/deploy/bill/isolate-models.ts";
import { deployable } from "../../../../infra/deploy/deployable.ts";
import { sleep } from "../../../../lib/waits.ts";
import { callApi, declarationOf, KILLED_ISOLATES } from "../../bill/count.ts";
import { type IsolateRules, separateDraws } from "../../bill/isolates.ts";
import { Platform } from "../../bill/platform.ts";
import { Scheduler } from "../../bill/scheduler.ts";
import { FLAG, federationFile, README_WORKER, registrationOf, type UserWorker } from "../deployment.ts";
import { userWorker } from "../user-worker.ts";
import { responseHeaders } from "./applications.ts";
import { CHECK_PATH, type Copy, NEW_BUILD } from "./copy.ts";
import { MINUTE_MS, type Result, resultOf } from "./figures.ts";
import type { Event, Run } from "./list.ts";
import { COPY_HEADER, OTHER_SERVICES, type Outcome, Scene, type Send, type Visit, WARM_UP_MS } from "./scene.ts";
import { serverOf } from "./server.ts";

const ELECTIONS_MS: DurationMs = 30_000;
/** Together with the warm-up, this is longer than a new cluster's ramp-up. */
const COPIES_SETTLE_MS: DurationMs = 60_000;
const RECEIVER = { name: "operator", type: "slack", url: "https://chat.shop.test/" };
const FILTER_HEADER = "x-filter";
/** The jurisdiction and the tag that the filters ask for. */
const TENANTS = "eu";
const PLAN = { namespace: "shop", version: NEW_BUILD, steps: [25, 100], every_ms: 30_000, min_requests: 20 };
/** A sites file allows no more. */
const MAX_DECLARED_ENDPOINTS = 16;

const OTHER_WORKER: UserWorker = {
  name: "other",
  services: README_WORKER.services.map((it) => ({ ...it, props: { role: "operator", namespaces: ["other"] } })),
  source: `
    import { env } from "cloudflare:workers";
    import { connect } from "mpreg/worker";
    const mpreg = connect({ binding: env.MPREG });
    export default { fetch: (request) => mpreg.fetch(new URL(request.url).hostname.split(".")[0], request) };`,
};

/** It passes each visit to the service that its host names, with the filter that its tenant needs. */
const TENANT_WORKER: UserWorker = {
  ...README_WORKER,
  source: README_WORKER.source.replace(
    '"checkout", request)',
    `new URL(request.url).hostname.split(".")[0], request, { headers: JSON.parse(request.headers.get("${FILTER_HEADER}")) })`,
  ),
};
if (TENANT_WORKER.source === README_WORKER.source)
  throw new Error("The README's Worker no longer has the expected call.");

type Call = [path: string, body: unknown, method?: string];

const urlOf = ({ id }: Copy): string => `https://${id}.copies.test`;
const urlsOf = (copy: Copy, { endpoints = 1 }: Event): string[] =>
  Array.from({ length: endpoints }, (_, at) => (at ? `https://${copy.id}-${at}.copies.test` : urlOf(copy)));
const hostOf = (service: string, namespace: string): string => `${service}.${namespace}.test`;

async function measure(run: Run): Promise<Result> {
  scheduler.restart(new Random(run.seed));
  const scene = new Scene(run);
  const [first] = scene.copies;
  const file = federationFile(scene.setting.front === "site" ? "site" : "worker");
  if (scene.event.intruder === "anonymous") file.setIn(["security", "authorization", "open"], ["/health", "/proxy"]);
  const deployed = deployable(String(file), "federation.yaml");
  const { federation } = deployed;
  const platform = new Platform(deployed, isolateRules(scene), scheduler);
  const { application } = scene.event;
  const headersOf = application && ((path: string) => responseHeaders(application, path));
  for (const copy of [...scene.copies, ...scene.strangers, ...(scene.canary ? [scene.canary] : [])]) {
    const server = serverOf(copy, (path, visit) => scene.serve(copy, path, visit), headersOf);
    for (const url of urlsOf(copy, scene.event)) platform.servers.set(new URL(url).host, server);
  }
  let toldAt: Millis | undefined;
  let alerts = 0;
  platform.servers.set(new URL(RECEIVER.url).host, {
    place: first.place,
    async answer(request) {
      if ((await request.text()).includes(first.id) && scheduler.now >= scene.beganAt) toldAt ??= scheduler.now;
      if (scheduler.now >= scene.beganAt) alerts += 1;
      return new Response("ok");
    },
  });

  await scheduler.run(ELECTIONS_MS);
  const operate = <T>([path, body, method = "POST"]: Call): Promise<T> =>
    callApi(federation, path, body, { method, region: 1 });
  for (const call of setupOf(scene, scene.copies)) await scheduler.finish(() => operate(call));
  // The seed decides how long before the next check the event begins.
  const { healthCheckIntervalMs } = federation.settings.registry;
  const phaseMs = new Random(run.seed + 2_000).below(healthCheckIntervalMs);
  await scheduler.run(COPIES_SETTLE_MS + phaseMs);

  const countCalls = async (): Promise<number> => {
    await sleep(WARM_UP_MS);
    const before = platform.hubCalls;
    await sleep(run.seconds * 1_000);
    return ((platform.hubCalls - before) * MINUTE_MS) / (run.seconds * 1_000);
  };
  /** Returns the canary's last state. */
  const release = async (next: Copy): Promise<string | undefined> => {
    await sleep(WARM_UP_MS);
    await operate(["/api/canaries/checkout/start", PLAN]);
    for (const call of setupOf(scene, [...scene.copies, next], [next])) await operate(call);
    await sleep(run.seconds * 1_000);
    return (await operate<{ canaries: { state: string }[] }>(["/api/canaries", undefined])).canaries[0]?.state;
  };
  const send = senderOf(scene, platform, federation.regions[0]?.url as string);
  const [outcomes, hubCalls, canary] = await scheduler.finish(() =>
    Promise.all([scene.play(send), countCalls(), scene.canary && release(scene.canary)]),
  );
  const toldS = ((toldAt ?? Number.NaN) - scene.beganAt) / 1_000;
  const scheduledChecks = (scene.copies.length * (scheduler.now - scene.beganAt)) / healthCheckIntervalMs;
  const observed = { hubCalls, toldS, checks: scene.checks, scheduledChecks, alerts, canary };
  return resultOf(run, outcomes, first.id, observed, application ? await controlOf(run) : outcomes);
}

function controlOf(run: Run): Promise<Outcome[]> {
  scheduler.clear();
  return scheduler.finish(() => new Scene(run).playDirectly());
}

/** Each version of the product gets the same isolates for a seed. */
function isolateRules({ run, setting }: Scene): IsolateRules {
  return {
    count: setting.isolates,
    meanLifeMs: setting.isolates === 1 ? Infinity : SHORT_LIVED.lifeMs,
    killed: KILLED_ISOLATES,
    draw: separateDraws(run.seed),
  };
}

/** Returns the operator's calls after which the shop has `copies`, of which `added` are new. */
function setupOf({ event, services, strangers, setting }: Scene, copies: readonly Copy[], added = copies): Call[] {
  const apply = (file: object): [string, unknown] => [
    "/api/sites/apply",
    { declaration: declarationOf(JSON.stringify(file)) },
  ];
  const shop = { namespace: "shop", notifications: [RECEIVER] };
  if (setting.front === "site")
    return [
      apply({ ...shop, ...sitesOf("shop", services, copies, event) }),
      ...(strangers.length > 0
        ? [apply({ namespace: "other", ...sitesOf("other", OTHER_SERVICES, strangers, event) })]
        : []),
    ];
  const registration = (copy: Copy): object => {
    const fits = event.filter && copy !== copies[2];
    const offer = { ...(fits && { tags: [TENANTS] }), ...(event.isRelease && { version: copy.build }) };
    return {
      ...registrationOf(copy, urlOf(copy), "shop", services, offer),
      ...(fits && { jurisdiction: TENANTS }),
      endpoints: urlsOf(copy, event).map((url) => ({ url })),
    };
  };
  const registrations = [
    ...added.map(registration),
    ...strangers.map((it) => registrationOf(it, urlOf(it), "other", OTHER_SERVICES)),
  ];
  return [
    ...registrations.map((it): [string, unknown] => ["/api/clusters", it]),
    [FLAG, false, "PUT"],
    apply({ ...shop, services: [] }),
  ];
}

function sitesOf(namespace: string, names: readonly string[], copies: readonly Copy[], event: Event): object {
  const clustersOf = (name: string): object[] =>
    copies.map((copy) => ({
      id: names.length === 1 ? copy.id : `${copy.id}-${name}`,
      coordinates: { latitude: copy.place.latitude, longitude: copy.place.longitude },
      endpoints: urlsOf(copy, event).slice(0, MAX_DECLARED_ENDPOINTS),
      ...(event.isRelease && { version: copy.build }),
    }));
  return {
    sites: names.map((service) => ({ hosts: [hostOf(service, namespace)], service })),
    services: names.map((name) => ({ name, host_header: "endpoint", check: CHECK_PATH, clusters: clustersOf(name) })),
  };
}

function filterOf({ filter }: Event, { person }: Visit): object {
  return filter ? { [`x-mpreg-${filter}`]: filter === "sticky" ? `customer-${person}` : TENANTS } : {};
}

function senderOf({ setting, event }: Scene, platform: Platform, edge: string): Send {
  const workerOf = (user: UserWorker) => userWorker((...to) => ({ fetch: platform.bind(...to) }), scheduler, user);
  const deliver = (...[visit, message]: Parameters<Send>): Promise<Response> => {
    const { sender, service, path, from } = visit;
    if (sender === "anonymous") {
      const headers = { ...message.headers, "x-mpreg-namespace": "shop" };
      return platform.call(new Request(`${edge}/proxy/${service}${path}`, { ...message, headers }), from);
    }
    const isStranger = sender === "namespace";
    const request = new Request(`https://${hostOf(service, isStranger ? "other" : "shop")}${path}`, message);
    if (setting.front === "site") return platform.visit(request, from);
    if (isStranger) return platform.visitWorker(workerOf(OTHER_WORKER), request, from);
    if (!event.filter && !event.services) return platform.visitWorker(workerOf(README_WORKER), request, from);
    request.headers.set(FILTER_HEADER, JSON.stringify(filterOf(event, visit)));
    return platform.visitWorker(workerOf(TENANT_WORKER), request, from);
  };
  return async (visit, message) => {
    const { status, headers } = await deliver(visit, message);
    return { status, copy: headers.get(COPY_HEADER), setCookies: headers.getSetCookie() };
  };
}

const scheduler = new Scheduler();
process.on("message", async (run: Run) => process.send?.(await measure(run)));
process.send?.("ready");
