/** The outgoing calls of a federation on a developer's machine, if its file has production's addresses. */
import { createServer } from "node:http";
import { join } from "node:path";
import { Miniflare } from "miniflare";
import { expect, onTestFinished, test } from "vitest";
import { declaration, service } from "../../hub-core/apply/sites.test-helper.ts";
import { DEVELOPMENT_ENTRY } from "../../infra/base/layout.ts";
import { listen } from "../../infra/base/runtime/listen.ts";
import { loadPlatformSettings } from "../../infra/base/runtime/platform-settings.ts";
import { regionScript } from "../../infra/deploy/region-script.ts";
import { miniflareFederation } from "../../infra/local/testing/index.ts";
import { until } from "../planet/local-planet.ts";
import { moduleOf, type WorkerOptions } from "./example-worker.ts";

const REGION = "mpreg-eu-west";
const NOT_CALLED = "was not called";
/** It is no loopback address, but a connection to it reaches this machine's loopback. */
const ELSEWHERE = "0.0.0.0";
const secret = "k".repeat(32);

type Described = { readonly workers: readonly WorkerOptions[]; readonly token?: string };

async function development(): Promise<Described> {
  const { compatibilityDate, compatibilityFlags } = await loadPlatformSettings();
  const contents = 'export * from "./entry.mjs"; export { default } from "./entry.mjs";';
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

const described = (variables = {}): Promise<Described> =>
  miniflareFederation({ topology: join(import.meta.dirname, "examples.yaml"), variables });

/** The script of an upload or of `wrangler dev --env REGION`, without the variable that limits its calls. */
async function regionBuiltFor(calls?: "loopback"): Promise<Described> {
  const federation = await described({ MPREG_OUTGOING_CALLS: "" });
  const files = Object.entries(await regionScript("{}", calls)).filter(([name]) => !name.endsWith(".map"));
  const modules = Object.fromEntries(
    files.map(([name, contents]) => [name, { type: name.endsWith(".js") ? "esm" : "text", contents } as const]),
  );
  const workers = federation.workers.map((worker) =>
    worker.config.name.startsWith("mpreg-")
      ? { ...worker, config: { ...worker.config, manifest: { mainModule: "index.js", modules } } }
      : worker,
  );
  return { ...federation, workers };
}

test.each<[string, () => Promise<Described>, string[]]>([
  ["wrangler dev", development, ["/near"]],
  ["wrangler dev --env REGION", () => regionBuiltFor("loopback"), ["/near"]],
  ["an uploaded region", regionBuiltFor, ["/far", "/near"]],
  ["miniflareFederation", described, ["/near"]],
  ["a federation with all", () => described({ MPREG_OUTGOING_CALLS: "all" }), ["/far", "/near"]],
  ["a federation with none", () => described({ MPREG_OUTGOING_CALLS: "none" }), []],
])("%s calls only the receivers that it may, and checks every cluster", async (_, describe, called) => {
  const paths = new Set<string | undefined>();
  const server = createServer(({ url }, response) => void response.end(String(paths.add(url).size)));
  const port = await listen(server, 0);
  const { workers, token } = await describe();
  const miniflare = new Miniflare({ cf: false, workers: [...workers] });
  onTestFinished(async () => {
    await miniflare.dispose();
    server.close().closeAllConnections();
  });
  const edge = await miniflare.unsafeGetDirectURL(REGION);
  const post = (path: string, body: object): Promise<string> =>
    until(path, 25_000, async () => {
      const response = await fetch(new URL(path, edge), {
        method: "POST",
        headers: { "content-type": "application/json", ...(token && { authorization: `Bearer ${token}` }) },
        body: JSON.stringify(body),
      });
      if (!response.ok) throw new Error(await response.text());
      return response.text();
    });
  const web = service("web", [{ id: "a", endpoints: [{ url: `http://${ELSEWHERE}:${port}` }] }], {
    check: { path: "/up" },
  });
  const notifications = [
    { name: "near", type: "webhook", url: `http://127.0.0.1:${port}/near`, secret },
    { name: "far", type: "webhook", url: `http://${ELSEWHERE}:${port}/far`, secret },
  ];
  await post("/api/sites/apply", { declaration: { ...declaration([web]), notifications }, force: true });
  const results = await post("/api/notifications/test", {});
  await until("a check", 30_000, async () => paths.has("/up"));
  expect([...paths].filter((path) => path !== "/up").sort()).toEqual(called);
  expect(results.split(NOT_CALLED)).toHaveLength(3 - called.length);
});
