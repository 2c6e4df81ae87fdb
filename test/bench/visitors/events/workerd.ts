/** Runs the README's Worker and its federation in Miniflare. Each isolate of a scene is a pair of Workers of its own. */
import { Miniflare, type WorkerOptions } from "miniflare";
import { Random } from "../../../../hub-core/base/random.ts";
import { miniflareFederation, type RegionWorker } from "../../../../infra/local/testing/index.ts";
import type { Workspace } from "../../../interop/workspace.ts";
import { until } from "../../../planet/local-planet.ts";
import type { DataCentre } from "../../bill/platform.ts";
import { type Binding, bundleOf, FLAG, federationFile, README_WORKER, registrationOf } from "../deployment.ts";
import type { Copy } from "./copy.ts";
import { answerOf } from "./proxies.ts";
import type { Message, Scene, Send } from "./scene.ts";

const READY_WITHIN_MS = 120_000;

/** Passes a request to the isolate that its header names, with the `cf` of that isolate's data centre. */
const DOOR = `export default {
  fetch(request, env) {
    const headers = new Headers(request.headers);
    const { isolate, cf } = JSON.parse(headers.get("x-isolate"));
    headers.delete("x-isolate");
    return env[isolate].fetch(new Request(request, { headers, cf, redirect: "manual" }));
  },
};`;

/** All Workers of Miniflare share their caches. Each data centre therefore gets other names. */
const inDataCentre = ({ colo }: DataCentre): string => `
const open = caches.open.bind(caches);
const send = fetch;
caches.open = (name) => open("${colo}-" + name);
globalThis.fetch = async (input, init) =>
  String(input.url ?? input).endsWith("/cdn-cgi/trace") ? new Response("colo=${colo}\\n") : send(input, init);`;

export async function startWorkers(
  { run, setting, visits }: Scene,
  ports: ReadonlyMap<Copy, number>,
  workspace: Workspace,
  nextPort: () => number,
): Promise<Send> {
  const file = federationFile("worker");
  file.setIn(["proxy", "private_endpoints"], true);
  const federation = await miniflareFederation({ topology: workspace.write("federation.yaml", String(file)) });
  const [binding] = README_WORKER.services as [Binding];
  const { config: region } = federation.workers.find(({ config }) => config.name === binding.service) as RegionWorker;
  const places = [...new Set(visits.map(({ from }) => from))];
  const isolates = places.flatMap((place) =>
    Array.from({ length: setting.isolates }, (_, machine) => ({ place, machine })),
  );
  const user = bundleOf(README_WORKER, "esm");
  const pairs = isolates.flatMap(({ place, machine }) => {
    const name = nameOf(place, machine);
    const edge = { type: "worker", worker: `edge-${name}`, exportName: binding.entrypoint, props: binding.props };
    return [edgeOf(region, edge.worker, place), workerOf(name, user, { [binding.binding]: edge })];
  });
  const names = isolates.map(({ place, machine }) => nameOf(place, machine));
  const door = workerOf("door", DOOR, Object.fromEntries(names.map((it) => [it, { type: "worker", worker: it }])));
  const port = nextPort();
  const workers = [door, ...pairs, ...federation.workers];
  const miniflare = new Miniflare({
    cf: false,
    host: "127.0.0.1",
    port,
    workers,
    handleStructuredLogs: () => undefined,
  });
  workspace.beforeRemoval(() => miniflare.dispose());
  await miniflare.ready;
  await federation.ready();

  const operate = async (path: string, body: unknown, method = "POST"): Promise<void> => {
    const headers = { authorization: `Bearer ${federation.token}`, "content-type": "application/json" };
    const response = await fetch(federation.regions["eu-west"] + path, { method, headers, body: JSON.stringify(body) });
    if (!response.ok) throw new Error(`${path} answered ${response.status}: ${await response.text()}`);
  };
  // Cloudflare's `fetch` takes no IP addresses, so an edge there would refuse one.
  for (const [copy, at] of ports) await operate("/api/clusters", registrationOf(copy, `http://localhost:${at}`));
  await operate(FLAG, false, "PUT");

  const visit = (place: DataCentre, machine: number, path: string, message: Message): ReturnType<Send> => {
    const cf = { colo: place.colo, latitude: String(place.latitude), longitude: String(place.longitude) };
    const headers = { ...message.headers, "x-isolate": JSON.stringify({ isolate: nameOf(place, machine), cf }) };
    return answerOf(port, path, { ...message, headers });
  };
  // One thread compiles all isolates here, which would delay the visits of the others.
  for (const { place, machine } of isolates)
    await until(`${nameOf(place, machine)} serves a page`, READY_WITHIN_MS, async () => {
      return (await visit(place, machine, "/", { method: "GET", headers: {} })).status === 200;
    });
  const random = new Random(run.seed);
  return ({ from, path }, message) => visit(from, random.below(setting.isolates), path, message);
}

const nameOf = ({ colo }: DataCentre, machine: number): string => `shop-${colo?.toLowerCase()}-${machine}`;
const esm = (contents: string) => ({ type: "esm", contents }) as const;

function workerOf(name: string, source: string, env: object): WorkerOptions {
  const manifest = { mainModule: "main.mjs", modules: { "main.mjs": esm(source) } };
  return { config: { name, compatibilityDate: "2026-11-01", manifest, env } } as WorkerOptions;
}

/** The region's script without its hubs. It behaves as on Cloudflare, because it lacks the binding `CLUSTERS`. */
function edgeOf(region: RegionWorker["config"], name: string, place: DataCentre): WorkerOptions {
  const { CLUSTERS: _, ...env } = region.env;
  const modules = {
    "main.mjs": esm(`import "./place.mjs"; export { Api, default } from "./worker.mjs";`),
    "place.mjs": esm(inDataCentre(place)),
    "worker.mjs": esm(region.manifest.modules["worker.mjs"]?.contents as string),
  };
  return { config: { ...region, name, env, exports: {}, manifest: { mainModule: "main.mjs", modules } } };
}
