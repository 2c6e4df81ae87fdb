/** A user's Worker with a binding to a federation, whose service `checkout` runs in Dublin and in Singapore. */
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { build } from "esbuild";
import { Miniflare } from "miniflare";
import { WebSocketServer } from "ws";
import { type ConnectOptions, connect } from "../../../client/index.ts";
import { listen } from "../../../infra/base/runtime/listen.ts";
import { miniflareFederation } from "../../../infra/local/testing/index.ts";
import { sleep } from "../../../lib/waits.ts";

export const PLACES = {
  dublin: { latitude: 53.35, longitude: -6.26 },
  singapore: { latitude: 1.35, longitude: 103.82 },
};

export interface Shop extends AsyncDisposable {
  /** It leads straight to the Worker. Only `miniflare.dispatchFetch` can state a position. */
  readonly url: string;
  readonly miniflare: Miniflare;
  readonly access: ConnectOptions;
}

export async function startShop(): Promise<Shop> {
  const { workers, token, regions, ready } = await miniflareFederation({
    topology: join(import.meta.dirname, "federation.yaml"),
  });
  const entryPoints = [join(import.meta.dirname, "worker.ts")];
  const { outputFiles } = await build({
    entryPoints,
    bundle: true,
    write: false,
    format: "esm",
    external: ["cloudflare:*"],
  });
  const config = {
    name: "shop",
    // At this date, a Worker has none of Node's modules and globals.
    compatibilityDate: "2025-06-01",
    manifest: { mainModule: "shop.js", modules: { "shop.js": { type: "esm", contents: outputFiles[0]?.text ?? "" } } },
    env: {
      MPREG: { type: "worker", worker: "mpreg-eu-west", exportName: "Api", props: { role: "operator" } },
      REFUSING: { type: "worker", worker: "shop", exportName: "Refusing" },
      PROGRAM: { type: "durable-object", worker: "shop", exportName: "Program" },
    },
    exports: { Program: { type: "durable-object", storage: "sqlite" } },
  } as const;
  const dev = { unsafeDirectSockets: [{ host: "127.0.0.1", port: 0 }] };
  const miniflare = new Miniflare({
    cf: false,
    handleStructuredLogs: ({ level, message }) => void (level === "error" && console.error(message)),
    workers: [{ config, dev }, ...workers],
  });
  const service = createServer(async (request, response) => {
    const { method, url, headers } = request;
    if (url?.endsWith("/login"))
      response.writeHead(303, { location: url.replace("login", "basket"), "set-cookie": "id=1; Path=/" });
    response.end(JSON.stringify({ method, url, headers, body: await text(request).catch(String) }));
  });
  new WebSocketServer({ server: service }).on("connection", (socket) =>
    socket.on("message", (data) => socket.send(`got ${data}`)),
  );
  const stop = async (): Promise<void> => {
    await miniflare.dispose();
    service.close().closeAllConnections();
  };
  try {
    const { origin } = await miniflare.unsafeGetDirectURL("shop");
    await ready();
    const access = { edges: Object.values(regions), token };
    const { call, route } = connect(access);
    const endpoints = [{ url: `http://127.0.0.1:${await listen(service, 0)}` }];
    for (const [cluster_id, coordinates] of Object.entries(PLACES)) {
      const json = { cluster_id, coordinates, endpoints, services: [{ name: "checkout" }] };
      await call(({ api }) => api.clusters.$post({ header: {}, json }));
    }
    while (!(await route({ service: "checkout" }).catch(() => null))?.alternatives.length) await sleep(100);
    return { url: origin, miniflare, access, [Symbol.asyncDispose]: stop };
  } catch (error) {
    await stop();
    throw error;
  }
}
