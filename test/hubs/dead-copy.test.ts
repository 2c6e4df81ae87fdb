/** A visitor's POST through examples/hono, in the two federations that run beside a user's Worker on workerd. */
import { createServer, type Server } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { Miniflare } from "miniflare";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { type Client, connect } from "../../client/index.ts";
import { DEVELOPMENT_ENTRY } from "../../infra/base/layout.ts";
import { listen } from "../../infra/base/runtime/listen.ts";
import { loadPlatformSettings } from "../../infra/base/runtime/platform-settings.ts";
import { miniflareFederation } from "../../infra/local/testing/index.ts";
import { until } from "../planet/local-planet.ts";
import { exampleWorker, moduleOf, type WorkerOptions } from "./example-worker.ts";

const NEAR = { latitude: 53.35, longitude: -6.26 };
const FAR = { latitude: 1.35, longitude: 103.82 };
const REGION = "mpreg-eu-west";

interface Described {
  readonly workers: readonly WorkerOptions[];
  readonly token?: string;
}

/** The entry of `wrangler dev`, with the only binding that its wrangler file has. */
async function development(): Promise<Described> {
  const { compatibilityDate, compatibilityFlags } = await loadPlatformSettings();
  const contents = `import { imitate } from "./entry.mjs";
imitate(${JSON.stringify({ id: "eu-west", coordinates: NEAR, role: "viewer" })});
export * from "./entry.mjs";
export { default } from "./entry.mjs";`;
  const modules = { "main.mjs": { type: "esm", contents }, "entry.mjs": await moduleOf(DEVELOPMENT_ENTRY) } as const;
  const config: WorkerOptions["config"] = {
    name: REGION,
    compatibilityDate,
    compatibilityFlags: [...compatibilityFlags],
    manifest: { mainModule: "main.mjs", modules },
    env: { HUB: { type: "durable-object", worker: REGION, exportName: "HubObject" } },
    exports: { HubObject: { type: "durable-object", storage: "sqlite" } },
  };
  return { workers: [{ config, dev: { unsafeDirectSockets: [{ host: "127.0.0.1", port: 0 }] } }] };
}

describe.each<[string, () => Promise<Described>]>([
  ["wrangler dev", development],
  ["miniflareFederation", () => miniflareFederation({ topology: join(import.meta.dirname, "examples.yaml") })],
])("in %s", (_, described) => {
  let miniflare: Miniflare;
  let mpreg: Client;
  let shop: URL;
  let copies = 0;

  beforeAll(async () => {
    const { workers, token } = await described();
    const all = [await exampleWorker("hono", "eu-west"), ...workers];
    miniflare = new Miniflare({ cf: false, workers: all });
    shop = await miniflare.unsafeGetDirectURL("shop");
    mpreg = connect({ edges: [(await miniflare.unsafeGetDirectURL(REGION)).origin], token, transport: "http" });
    await until("a first write", 45_000, () => mpreg.state.put("ready", true).catch(() => null));
  });

  afterAll(() => miniflare?.dispose());

  /** Starts a near and a far copy without health checks. The near one reads a request for `/crash`, and then disconnects. */
  async function twoCopies(): Promise<{ near: Server; received: string[] }> {
    const received: string[] = [];
    const start = async (place: string, coordinates: typeof NEAR): Promise<{ server: Server; cluster_id: string }> => {
      const server = createServer(async (request, response) => {
        if (request.method === "POST") received.push(`${place} ${(await text(request)).length}`);
        if (request.url === "/crash" && place === "near") request.socket.destroy();
        else response.end(place);
      });
      // A new id has no history of failures at the edge.
      const cluster_id = `${place}-${++copies}`;
      const endpoints = [{ url: `http://127.0.0.1:${await listen(server, 0)}` }];
      const json = { cluster_id, namespace: "shop", coordinates, endpoints, services: [{ name: "checkout" }] };
      await mpreg.call(({ api }) => api.clusters.$post({ header: {}, json }));
      onTestFinished(async () => {
        server.close().closeAllConnections();
        await mpreg.call(({ api }) => api.clusters[":id"].$delete({ param: { id: cluster_id }, header: {} }));
      });
      return { server, cluster_id };
    };
    const near = await start("near", NEAR);
    const far = await start("far", FAR);
    await until("a route to these copies alone", 30_000, async () => {
      const route = await mpreg.route({ service: "checkout", namespace: "shop" }).catch(() => null);
      const ids = route && [route.chosen, ...route.alternatives].map(({ cluster_id }) => cluster_id);
      return String(ids) === `${near.cluster_id},${far.cluster_id}`;
    });
    expect(await (await fetch(shop)).text()).toBe("near");
    return { near: near.server, received };
  }

  const post = (path: string, bytes: number): Promise<Response> =>
    fetch(new URL(path, shop), { method: "POST", body: "x".repeat(bytes) });

  // The edge keeps a small body, and streams a large one.
  test.each([9, 200_000])("a POST of %i bytes goes to the next copy if the nearest has stopped", async (bytes) => {
    const { near, received } = await twoCopies();
    near.close().closeAllConnections();
    const response = await post("/", bytes);
    expect([response.status, response.headers.get("x-mpreg-attempts")]).toEqual([200, "2"]);
    expect(received).toEqual([`far ${bytes}`]);
  });

  test("a POST that a copy has received is not repeated, even if that copy stops without an answer", async () => {
    const { near, received } = await twoCopies();
    near.once("request", () => near.close());
    const response = await post("/crash", 9);
    expect(await response.json()).toMatchObject({ status: 502, code: "cluster_unreachable" });
    expect(received).toEqual(["near 9"]);
  });
});
