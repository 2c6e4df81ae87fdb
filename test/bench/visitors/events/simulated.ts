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
import { CHECK_PATH, type Copy } from "./copy.ts";
import { MINUTE_MS, type Result, resultOf } from "./figures.ts";
import type { Run } from "./list.ts";
import { COPY_HEADER, OTHER_SERVICES, Scene, type Send, WARM_UP_MS } from "./scene.ts";
import { serverOf } from "./server.ts";

const ELECTIONS_MS: DurationMs = 30_000;
/** Together with the warm-up, this is longer than a new cluster's ramp-up. */
const COPIES_SETTLE_MS: DurationMs = 60_000;
const RECEIVER = { name: "operator", type: "slack", url: "https://chat.shop.test/" };

const OTHER_WORKER: UserWorker = {
  name: "other",
  services: README_WORKER.services.map((it) => ({ ...it, props: { role: "operator", namespaces: ["other"] } })),
  source: `
    import { env } from "cloudflare:workers";
    import { connect } from "mpreg/worker";
    const mpreg = connect({ binding: env.MPREG });
    export default { fetch: (request) => mpreg.fetch(new URL(request.url).hostname.split(".")[0], request) };`,
};

const urlOf = ({ id }: Copy): string => `https://${id}.copies.test`;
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
  for (const copy of [...scene.copies, ...scene.strangers])
    platform.servers.set(
      new URL(urlOf(copy)).host,
      serverOf(copy, (path, visit) => scene.serve(copy, path, visit)),
    );
  let toldAt: Millis | undefined;
  platform.servers.set(new URL(RECEIVER.url).host, {
    place: first.place,
    async answer(request) {
      if ((await request.text()).includes(first.id) && scheduler.now >= scene.beganAt) toldAt ??= scheduler.now;
      return new Response("ok");
    },
  });

  await scheduler.run(ELECTIONS_MS);
  for (const [path, body, method = "POST"] of setupOf(scene))
    await scheduler.finish(() => callApi(federation, path, body, { method, region: 1 }));
  // The seed decides how long before the next check the event begins.
  const phaseMs = new Random(run.seed + 2_000).below(federation.settings.registry.healthCheckIntervalMs);
  await scheduler.run(COPIES_SETTLE_MS + phaseMs);

  const countCalls = async (): Promise<number> => {
    await sleep(WARM_UP_MS);
    const before = platform.hubCalls;
    await sleep(run.seconds * 1_000);
    return ((platform.hubCalls - before) * MINUTE_MS) / (run.seconds * 1_000);
  };
  const send = senderOf(scene, platform, federation.regions[0]?.url as string);
  const [outcomes, hubCalls] = await scheduler.finish(() => Promise.all([scene.play(send), countCalls()]));
  const toldS = ((toldAt ?? Number.NaN) - scene.beganAt) / 1_000;
  return resultOf(run, outcomes, first.id, { hubCalls, toldS, checks: scene.checks });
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

/** Returns the operator's calls. */
function setupOf({ copies, strangers, setting }: Scene): [path: string, body: unknown, method?: string][] {
  const apply = (file: object): [string, unknown] => [
    "/api/sites/apply",
    { declaration: declarationOf(JSON.stringify(file)) },
  ];
  const shop = { namespace: "shop", notifications: [RECEIVER] };
  if (setting.front === "site")
    return [
      apply({ ...shop, ...sitesOf("shop", ["checkout"], copies) }),
      ...(strangers.length > 0 ? [apply({ namespace: "other", ...sitesOf("other", OTHER_SERVICES, strangers) })] : []),
    ];
  const registrations = [
    ...copies.map((it) => registrationOf(it, urlOf(it))),
    ...strangers.map((it) => registrationOf(it, urlOf(it), "other", OTHER_SERVICES)),
  ];
  return [
    ...registrations.map((it): [string, unknown] => ["/api/clusters", it]),
    [FLAG, false, "PUT"],
    apply({ ...shop, services: [] }),
  ];
}

function sitesOf(namespace: string, names: readonly string[], copies: readonly Copy[]): object {
  const clustersOf = (name: string): object[] =>
    copies.map((copy) => ({
      id: names.length === 1 ? copy.id : `${copy.id}-${name}`,
      coordinates: { latitude: copy.place.latitude, longitude: copy.place.longitude },
      endpoints: [urlOf(copy)],
    }));
  return {
    sites: names.map((service) => ({ hosts: [hostOf(service, namespace)], service })),
    services: names.map((name) => ({ name, host_header: "endpoint", check: CHECK_PATH, clusters: clustersOf(name) })),
  };
}

function senderOf({ setting }: Scene, platform: Platform, edge: string): Send {
  const workerOf = (user: UserWorker) => userWorker((...to) => ({ fetch: platform.bind(...to) }), scheduler, user);
  const deliver = (...[{ sender, service, path, from }, message]: Parameters<Send>): Promise<Response> => {
    if (sender === "anonymous") {
      const headers = { ...message.headers, "x-mpreg-namespace": "shop" };
      return platform.call(new Request(`${edge}/proxy/${service}${path}`, { ...message, headers }), from);
    }
    const isStranger = sender === "namespace";
    const request = new Request(`https://${hostOf(service, isStranger ? "other" : "shop")}${path}`, message);
    if (setting.front === "site") return platform.visit(request, from);
    return platform.visitWorker(workerOf(isStranger ? OTHER_WORKER : README_WORKER), request, from);
  };
  return async (visit, message) => {
    const { status, headers } = await deliver(visit, message);
    return { status, copy: headers.get(COPY_HEADER) };
  };
}

const scheduler = new Scheduler();
process.on("message", async (run: Run) => process.send?.(await measure(run)));
process.send?.("ready");
