/** The CPU time of a new edge's first route. Its hubs run in another isolate, as they do for most edges on Cloudflare. */
import { mkdtemp, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { loadPlatformSettings } from "../../../infra/base/runtime/platform-settings.ts";
import { listening, startWorkerd } from "../../../infra/base/runtime/workerd-process.ts";
import { SOON } from "../../hubs/region.ts";
import { until } from "../../planet/local-planet.ts";
import { cpuMsOf } from "../edge/runtime.ts";

export async function firstRouteCpuMs(
  script: Uint8Array,
  isolates: number,
  vars: Readonly<Record<string, string>>,
  directory: string,
): Promise<number> {
  const home = await mkdtemp(join(directory, "route-"));
  const names = ["hubs", ...Array.from({ length: isolates }, (_, i) => `edge${i}`)];
  await writeFile(join(home, "main.mjs"), script);
  await writeFile(join(home, "config.capnp"), await configOf(names, vars, home));
  const process = await startWorkerd(join(home, "config.capnp"), {}, join(home, "log"));
  try {
    await Promise.all(names.map((name) => listening("127.0.0.1", name, process, 120_000)));
    const [hubs = "", ...edges] = names.map((name) => `http://127.0.0.1:${process.portOf(name)}`);
    await until(
      "the hubs know a route",
      { ...SOON, withinMs: 60_000 },
      async () => (await register(hubs)) && route(hubs),
    );
    const before = cpuMsOf(process.pid);
    for (const edge of edges) if (!(await route(edge))) throw new Error("a new edge has found no route");
    return (cpuMsOf(process.pid) - before) / isolates;
  } finally {
    await process.kill();
  }
}

const route = (url: string): Promise<true | undefined> => succeeds(`${url}/api/route?service=web&from=Nairobi`);

function register(url: string): Promise<true | undefined> {
  const cluster = {
    cluster_id: "web",
    coordinates: { latitude: 39, longitude: -77 },
    region: "us-east",
    endpoints: [{ url }],
    services: [{ name: "web" }],
  };
  const headers = { "content-type": "application/json" };
  return succeeds(`${url}/api/clusters`, { method: "POST", headers, body: JSON.stringify(cluster) });
}

async function succeeds(url: string, init?: RequestInit): Promise<true | undefined> {
  const response = await fetch(url, init);
  const text = await response.text();
  if (!response.ok && ![404, 503].includes(response.status)) throw new Error(`${url}: ${text}`);
  return response.ok || undefined;
}

/** The first Worker holds the hubs. */
async function configOf(
  names: readonly string[],
  vars: Readonly<Record<string, string>>,
  storage: string,
): Promise<string> {
  const { compatibilityDate, compatibilityFlags } = await loadPlatformSettings();
  const texts = Object.entries(vars).map(([name, text]) => `(name = "${name}", text = ${JSON.stringify(text)})`);
  const edge = `modules = [(name = "main", esModule = embed "main.mjs")],
    compatibilityDate = "${compatibilityDate}", compatibilityFlags = ${JSON.stringify(compatibilityFlags)},
    bindings = [${texts}, (name = "HUB", durableObjectNamespace = (className = "HubObject", serviceName = "${names[0]}"))]`;
  const withHubs = `${edge}, durableObjectStorage = (localDisk = "disk"),
    durableObjectNamespaces = [(className = "HubObject", uniqueKey = "hubs", enableSql = true)]`;
  return `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [
    ${names.map((name, i) => `(name = "${name}", worker = (${i === 0 ? withHubs : edge}))`)},
    (name = "disk", disk = (path = ${JSON.stringify(storage)}, writable = true)),
  ],
  sockets = [${names.map((name) => `(name = "${name}", address = "127.0.0.1:0", http = (), service = "${name}")`)}],
);`;
}
