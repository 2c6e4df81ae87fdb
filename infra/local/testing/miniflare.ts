/** Describes a federation's regions as Workers for a Miniflare instance that the caller starts. */
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:net";
import { type Federation, scriptOf } from "../../../hub-core/base/config/index.ts";
import { outgoingCallsOf } from "../../../lib/outgoing-calls.ts";
import { BUILT, IS_BUILT, TESTING_ENTRY, WORKER_ENTRY } from "../../base/layout.ts";
import { compileWorker } from "../../base/runtime/bundle.ts";
import { listen } from "../../base/runtime/listen.ts";
import { loadPlatformSettings } from "../../base/runtime/platform-settings.ts";
import { freshKey, workerSecrets } from "../../base/runtime/secrets.ts";
import { ownToken, type Signing } from "../../base/runtime/tokens.ts";
import { groupsOf } from "../groups.ts";
import { forWorker, loadTopology } from "../topology.ts";
import { patienceMs } from "../wake.ts";
import { controlsOf, type Setup } from "./controls.ts";
import type { MiniflareFederation, MiniflareFederationOptions, RegionWorker } from "./miniflare-options.ts";
import { vitestOptions } from "./vitest-plugin.ts";

const HOST = "127.0.0.1";

/** A process builds or reads the bundles once, however many federations its tests start. */
let bundles: Promise<[string, string]> | undefined;

export async function describeFederation(
  topologyFile: string,
  { variables = {}, urls }: MiniflareFederationOptions,
): Promise<MiniflareFederation> {
  const federation = await loadTopology(topologyFile, { ...process.env, ...variables });
  const { security } = federation.settings;
  const signing: Signing = { key: security.secretKey ?? variables.JWT_SECRET_KEY ?? freshKey(), security };
  bundles ??= Promise.all([scriptText(WORKER_ENTRY, BUILT.worker), scriptText(TESTING_ENTRY, BUILT.testing)]);
  const [[script, testing], platform] = await Promise.all([bundles, loadPlatformSettings()]);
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
    MPREG_OUTGOING_CALLS: outgoingCallsOf(process.env.MPREG_OUTGOING_CALLS, "loopback"),
    // Miniflare prints every line between the results of the tests.
    MPREG_LOG_LEVEL: "error",
    ...workerSecrets({ userKey: signing.key, peerKey: freshKey() }, security.previousSecretKeys),
    ...variables,
  };
  const hubsOf = (id: string): string[] => federation.hubs.filter(({ region }) => region === id).map((hub) => hub.id);
  const setup: Setup = {
    regions,
    hubs: Object.fromEntries(federation.regions.map(({ id }) => [id, hubsOf(id)])),
    groups: groupsOf(federation, (region) => regions[region] ?? ""),
    readyWithinMs: patienceMs(federation.hubs.length),
    token: tokens.admin,
  };
  const compatibility = () => ({
    compatibilityDate: platform.compatibilityDate,
    compatibilityFlags: [...platform.compatibilityFlags],
  });
  const workers = federation.regions.map(({ id }): RegionWorker => {
    const name = scriptOf(id);
    const texts = Object.entries({ MPREG_REGION: id, ...shared }).map(([key, value]) => [key, { type: "text", value }]);
    return {
      config: {
        name,
        ...compatibility(),
        manifest: manifestOf(regionModule(setup, id), { "worker.mjs": script, "testing.mjs": testing }),
        env: {
          ...Object.fromEntries(texts),
          HUB: { type: "durable-object", worker: name, exportName: "HubObject" },
          ...(!variables.MPREG_SELF_HOSTED && { EDGE_COPY: { type: "kv", id: `${name}-edge-copy` } }),
          // Without `tlsOptions`, the binding refuses every https URL.
          CLUSTERS: { type: "network", allow: ["public", "private"], tlsOptions: { trustBrowserCas: true } },
        },
        exports: { HubObject: { type: "durable-object", storage: "sqlite" } },
      },
      // Hubs dial each other by URL, and clients and agents need one too. A service binding would serve neither.
      dev: { unsafeDirectSockets: urls ? [] : [{ host: HOST, port: Number(new URL(regions[id] ?? "").port) }] },
    };
  });
  const manifest = manifestOf(controlModule(setup), { "testing.mjs": testing });
  // No region can have this name, because theirs begin with `mpreg-`.
  const control = { name: "testing-mpreg", ...compatibility(), manifest, env: {}, exports: {} };
  return {
    workers,
    token: tokens.admin,
    tokens,
    regions,
    vitest: vitestOptions(Object.keys(regions), workers, control),
    ...controlsOf(setup, () => ownToken(signing, "operator")),
  };
}

/** Each Worker must know all URLs before the runtime starts, so the runtime cannot choose the ports. */
async function freeUrls({ regions }: Federation): Promise<Record<string, string>> {
  const held = regions.map(({ id }) => ({ id, server: createServer() }));
  const urls = await Promise.all(held.map(async ({ id, server }) => [id, `http://${HOST}:${await listen(server, 0)}`]));
  await Promise.all(held.map(({ server }) => once(server.close(), "close")));
  return Object.fromEntries(urls);
}

/** The main module comes first, which is how the vitest plugin recognizes it. */
function manifestOf(main: string, imported: Readonly<Record<string, string>>): RegionWorker["config"]["manifest"] {
  const modules = Object.entries({ "main.mjs": main, ...imported }).map(([name, contents]) => [
    name,
    { type: "esm", contents },
  ]);
  return { mainModule: "main.mjs", modules: Object.fromEntries(modules) };
}

const regionModule = (setup: Setup, region: string): string => `
import { withFaults } from "./testing.mjs";
import * as script from "./worker.mjs";
const wrapped = withFaults(script, ...${JSON.stringify([setup, region])});
export * from "./worker.mjs";
export const { Api, HubObject } = wrapped;
export default wrapped.default;`;

const controlModule = (setup: Setup): string => `
import { federationBinding } from "./testing.mjs";
export default federationBinding(${JSON.stringify(setup)});`;

async function scriptText(source: string, built: string): Promise<string> {
  return new TextDecoder().decode(await (IS_BUILT ? readFile(built) : compileWorker(source)));
}
