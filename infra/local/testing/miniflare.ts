/** Describes a federation's regions as Workers for a Miniflare instance that the caller starts. */
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:net";
import { type Federation, scriptOf } from "../../../hub-core/base/config/index.ts";
import { BUILT, IS_BUILT, WORKER_ENTRY } from "../../base/layout.ts";
import { compileWorker } from "../../base/runtime/bundle.ts";
import { listen } from "../../base/runtime/listen.ts";
import { loadPlatformSettings } from "../../base/runtime/platform-settings.ts";
import { freshKey, workerSecrets } from "../../base/runtime/secrets.ts";
import { ownToken, type Signing } from "../../base/runtime/tokens.ts";
import { awaitGroups, groupsOf } from "../groups.ts";
import { forWorker, loadTopology } from "../topology.ts";
import { patienceMs } from "../wake.ts";
import type { MiniflareFederation, MiniflareFederationOptions, RegionWorker } from "./miniflare-options.ts";

const HOST = "127.0.0.1";

/** A process builds or reads the bundle once, however many federations its tests start. */
let bundle: Promise<string> | undefined;

export async function describeFederation(
  topologyFile: string,
  { variables = {}, urls }: MiniflareFederationOptions,
): Promise<MiniflareFederation> {
  const federation = await loadTopology(topologyFile, { ...process.env, ...variables });
  const { security } = federation.settings;
  const signing: Signing = { key: security.secretKey ?? variables.JWT_SECRET_KEY ?? freshKey(), security };
  bundle ??= (IS_BUILT ? readFile(BUILT.worker) : compileWorker(WORKER_ENTRY)).then((code) =>
    new TextDecoder().decode(code),
  );
  const [contents, platform] = await Promise.all([bundle, loadPlatformSettings()]);
  const tokens = {
    viewer: await ownToken(signing, "viewer"),
    operator: await ownToken(signing, "operator"),
    admin: await ownToken(signing, "admin"),
  };
  // Last, so that another program has little time to take one of the ports.
  const regions = urls ?? (await freeUrls(federation));
  const shared = {
    MPREG_FEDERATION: JSON.stringify(forWorker(federation)),
    MPREG_REGION_URLS: JSON.stringify(regions),
    // Miniflare prints every line between the results of the tests.
    MPREG_LOG_LEVEL: "error",
    ...workerSecrets({ userKey: signing.key, peerKey: freshKey() }, security.previousSecretKeys),
    ...variables,
  };
  const workers = federation.regions.map(({ id }): RegionWorker => {
    const name = scriptOf(id);
    const texts = Object.entries({ MPREG_REGION: id, ...shared }).map(([key, value]) => [key, { type: "text", value }]);
    return {
      config: {
        name,
        compatibilityDate: platform.compatibilityDate,
        compatibilityFlags: [...platform.compatibilityFlags],
        manifest: { mainModule: "worker.mjs", modules: { "worker.mjs": { type: "esm", contents } } },
        env: {
          ...Object.fromEntries(texts),
          HUB: { type: "durable-object", worker: name, exportName: "HubObject" },
          // Without `tlsOptions`, the binding refuses every https URL.
          CLUSTERS: { type: "network", allow: ["public", "private"], tlsOptions: { trustBrowserCas: true } },
        },
        exports: { HubObject: { type: "durable-object", storage: "sqlite" } },
      },
      // Hubs dial each other by URL, and clients and agents need one too. A service binding would serve neither.
      dev: { unsafeDirectSockets: urls ? [] : [{ host: HOST, port: Number(new URL(regions[id] ?? "").port) }] },
    };
  });
  return { workers, token: tokens.admin, tokens, regions, ready: () => awaitWrites(federation, regions, signing) };
}

/** Each Worker must know all URLs before the runtime starts, so the runtime cannot choose the ports. */
async function freeUrls({ regions }: Federation): Promise<Record<string, string>> {
  const held = regions.map(({ id }) => ({ id, server: createServer() }));
  const urls = await Promise.all(held.map(async ({ id, server }) => [id, `http://${HOST}:${await listen(server, 0)}`]));
  await Promise.all(held.map(({ server }) => once(server.close(), "close")));
  return Object.fromEntries(urls);
}

/** The probes also start the hubs, because an edge wakes its hubs at its first request. */
async function awaitWrites(
  federation: Federation,
  regions: MiniflareFederation["regions"],
  signing: Signing,
): Promise<void> {
  const missing = await awaitGroups(
    groupsOf(federation, (region) => regions[region] ?? ""),
    {
      withinMs: patienceMs(federation.hubs.length),
      token: () => ownToken(signing, "operator"),
      progress: () => undefined,
      signal: new AbortController().signal,
    },
  );
  if (missing.size === 0) return;
  const reasons = [...missing].map(([group, reason]) => `${group}: ${reason}`);
  throw new Error(["these groups do not accept writes. Check that Miniflare runs all workers", ...reasons].join("\n"));
}
