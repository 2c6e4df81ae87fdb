/** One region of a local planet: its workerd process, and the process that emulates its clusters. */

import { join, relative } from "node:path";
import type { Federation } from "../../hub-core/base/config/index.ts";
import { outgoingCallsOf } from "../../lib/outgoing-calls.ts";
import { answered } from "../base/rollout/open-requests.ts";
import { type Bundle, modulesBeside } from "../base/runtime/bundle.ts";
import { type Child, startChild } from "../base/runtime/child-process.ts";
import { diskDirectory } from "../base/runtime/disk-reserve.ts";
import { makeDirectory, writeWhole } from "../base/runtime/files.ts";
import type { Gate, GuardedRuntime } from "../base/runtime/gate.ts";
import { type HubStorage, replaceDamaged, storageKeyOf, takeInventory } from "../base/runtime/hub-databases.ts";
import { originRelay } from "../base/runtime/origin-relay.ts";
import type { PlatformSettings } from "../base/runtime/platform-settings.ts";
import { fingerprintOf, loadSecrets, workerSecrets } from "../base/runtime/secrets.ts";
import type { Sites } from "../base/runtime/sites.ts";
import { SupervisedProcess } from "../base/runtime/supervised-process.ts";
import { ownToken, type Signing } from "../base/runtime/tokens.ts";
import { type TunnelLink, workerdConfig } from "../base/runtime/workerd-config.ts";
import { startWorkerd } from "../base/runtime/workerd-process.ts";
import { CONSOLE_FILES } from "../build/console/build.ts";
import type { BackendConfig, BackendReady } from "./backend.ts";
import { type RegionState, readStopTime } from "./federation-state.ts";
import { recoverGroups } from "./group-recovery.ts";
import { type Deferred, type Deployed, type Enforced, enforceLimits } from "./platform/enforce.ts";
import { HEAP_FLAG } from "./platform/heap.ts";
import type { LimitMode } from "./platform/limits.ts";
import { forWorker } from "./topology.ts";
import { wakeHubs } from "./wake.ts";

export interface RegionPlan {
  readonly federation: Federation;
  readonly region: string;
  readonly port: number;
  readonly backendPort: number;
  /** The base URL through which this region reaches each region's edge. */
  readonly regionUrls: Readonly<Record<string, string>>;
  readonly stateDir: string;
  readonly bundle: Bundle;
  readonly platform: PlatformSettings;
  readonly platformLimits: LimitMode;
  /** How long hubs keep the previous code and variables after an update. */
  readonly codeUpdateDelayMs: number;
  readonly signing: Signing;
  readonly sites: Pick<Sites, "link">;
  readonly tunnels: TunnelLink;
  readonly gate: Pick<Gate, "guard">;
  readonly log: (line: string) => void;
  /** Called whenever one of its processes has started or ended. */
  readonly changed: () => void;
}

const HOST = "127.0.0.1";
const STOPS_WITHIN_MS = 3_000;

export class Region {
  readonly #plan: RegionPlan;
  #bundle: RegionState["bundle"];
  readonly #runtime: SupervisedProcess<GuardedRuntime>;
  readonly #backend: SupervisedProcess<Child<BackendReady>>;
  #pids = { runtime: 0, backend: 0 };
  #peerKey = "";
  #deployed: Deployed | null = null;
  /**
   * The previous build, which hubs keep running for a while after an update, as on Cloudflare. It applies to the next
   * start only.
   */
  #deferred: Deferred | null = null;

  constructor(plan: RegionPlan) {
    this.#plan = plan;
    this.#bundle = plan.bundle;
    const { region, stateDir, log, changed } = plan;
    const logs = join(stateDir, "logs");
    this.#runtime = new SupervisedProcess({
      ...{ name: `the runtime of ${region}`, logFile: join(logs, `${region}.log`), log, changed },
      start: () => this.#startRuntime(),
      // After a restart, hubs run only once they receive a request.
      restarted: () => wakeHubs([this], () => undefined),
    });
    this.#backend = new SupervisedProcess({
      ...{ name: `the process of ${region}'s clusters`, logFile: join(logs, `${region}-clusters.log`), log, changed },
      start: () => this.#startBackend(),
    });
  }

  get id(): string {
    return this.#plan.region;
  }

  get url(): string {
    return `http://${HOST}:${this.#plan.port}`;
  }

  get hubs(): string[] {
    return this.#plan.federation.hubs.filter((hub) => hub.region === this.#plan.region).map((hub) => hub.id);
  }

  get token(): () => Promise<string> {
    return () => ownToken(this.#plan.signing, "viewer");
  }

  get running(): boolean {
    return this.#runtime.process !== null;
  }

  get storage(): HubStorage {
    const { stateDir, federation, region } = this.#plan;
    return { home: join(stateDir, "regions", region), key: storageKeyOf(federation.name, region), hubs: this.hubs };
  }

  get #condition(): RegionState["state"] {
    const { length } = [this.#runtime, this.#backend].filter(({ process }) => process);
    return length === 2 ? "running" : length === 1 ? "partial" : "stopped";
  }

  get state(): RegionState {
    return {
      region: this.id,
      url: this.url,
      pid: this.#pids.runtime,
      backend_pid: this.#pids.backend,
      state: this.#condition,
      hubs: this.hubs,
      bundle: this.#bundle,
      peer_key: this.#peerKey,
    };
  }

  async start(): Promise<void> {
    await Promise.all([this.#runtime.start(), this.#backend.start()]);
  }

  /** Waits for the edge's requests in flight. Returns false on timeout. */
  async answered(withinMs: number): Promise<boolean> {
    const [hub] = this.hubs;
    if (!this.running || hub === undefined) return true;
    return answered({ url: this.url, token: this.token }, hub, { withinMs });
  }

  /** Restarts the runtime but not the clusters. Returns false if responses were cut off after `graceMs`. */
  async restart(bundle: RegionState["bundle"], graceMs = STOPS_WITHIN_MS): Promise<boolean> {
    const runtime = await this.#runtime.release();
    const inTime = (await runtime?.stop(graceMs)) ?? true;
    this.#bundle = bundle;
    const { codeUpdateDelayMs } = this.#plan;
    if (runtime && this.#deployed && codeUpdateDelayMs > 0)
      this.#deferred = { ...this.#deployed, until: Date.now() + codeUpdateDelayMs };
    await this.#runtime.start();
    return inTime;
  }

  async #startRuntime(): Promise<GuardedRuntime> {
    const { stateDir, region, port, federation, gate, log } = this.#plan;
    const secrets = await loadSecrets(stateDir);
    this.#peerKey = fingerprintOf(secrets.peerKey);
    const directory = join(stateDir, "regions", region);
    await makeDirectory(join(directory, "storage"));
    const configFile = join(directory, "workerd.capnp");
    const { secretKey, previousSecretKeys } = federation.settings.security;
    const keys = workerSecrets({ ...secrets, userKey: secretKey ?? secrets.userKey }, previousSecretKeys);
    const { storage } = this;
    for (const [group, reason] of await recoverGroups(federation, [storage], log)) log(`group ${group}: ${reason}`);
    const lost = await replaceDamaged(storage, log);
    const vars = { ...this.#variables(lost), MPREG_STOPPED_AT: String(await readStopTime(stateDir)) };
    this.#deployed = { bundle: this.#bundle.file, variables: { ...vars, ...keys } };
    const enforced = await enforceLimits(this.#plan.platformLimits, directory, this.#deployed, this.#deferred);
    this.#deferred = null;
    const environment = { ...keys, ...enforced.secrets };
    const modules = { ...enforced.modules, ...(await modulesBeside(this.#bundle)) };
    await writeWhole(configFile, await this.#config(modules, vars, Object.keys(environment)));
    const [, inspected, inspector] = /^(.+):(\d+)$/.exec(process.env.MPREG_INSPECT ?? "") ?? [];
    const flags = inspected === region ? [`--inspector-addr=127.0.0.1:${inspector}`] : [];
    const workerd = await startWorkerd(configFile, environment, join(stateDir, "logs", `${region}.log`), {}, flags);
    void workerd.exited
      .then(() => takeInventory(storage))
      .catch((error: unknown) => log(`${region}: ${String(error)}`));
    this.#pids.runtime = workerd.pid;
    return gate.guard(workerd, { name: region, listen: [{ host: HOST, port }] });
  }

  #variables(lost: readonly string[]): Record<string, string> {
    const { federation, region, regionUrls } = this.#plan;
    return {
      MPREG_REGION: region,
      MPREG_FEDERATION: JSON.stringify(forWorker(federation)),
      MPREG_REGION_URLS: JSON.stringify(regionUrls),
      CLOUDFLARE_API_BASE_URL: process.env.CLOUDFLARE_API_BASE_URL ?? "",
      MPREG_OUTGOING_CALLS: outgoingCallsOf(process.env.MPREG_OUTGOING_CALLS, "loopback"),
      MPREG_LOG_LEVEL: federation.settings.monitoring.logLevel,
      MPREG_BUILD: this.#bundle.hash,
      ...(this.#plan.platformLimits === "off" && { MPREG_SELF_HOSTED: "1" }),
      ...(lost.length > 0 && { MPREG_LOST_HUBS: lost.join(",") }),
    };
  }

  async #config(
    modules: Enforced["modules"],
    vars: Record<string, string>,
    secrets: readonly string[],
  ): Promise<string> {
    const { stateDir, platform, sites, tunnels, federation } = this.#plan;
    const { home, key } = this.storage;
    const copyDirectory = this.#plan.platformLimits === "off" ? null : "copy";
    if (copyDirectory) await makeDirectory(join(home, copyDirectory));
    return workerdConfig({
      storageKey: key,
      bundle: Object.fromEntries(Object.entries(modules).map(([name, file]) => [name, relative(home, file)])),
      storageDirectory: "storage",
      diskDirectory: relative(home, diskDirectory(stateDir)),
      ...(copyDirectory && { copyDirectory }),
      assets: CONSOLE_FILES,
      compatibilityDate: platform.compatibilityDate,
      compatibilityFlags: platform.compatibilityFlags,
      relay: await originRelay(),
      sites: sites.link,
      tunnels,
      privateNetworks: federation.privateNetworks,
      v8Flags: [HEAP_FLAG, ...(process.env.MPREG_V8_FLAGS?.match(/\S+/g) ?? [])],
      vars,
      secrets,
    });
  }

  async #startBackend(): Promise<Child<BackendReady>> {
    const { stateDir, region, federation, backendPort, signing } = this.#plan;
    const config: BackendConfig = {
      region,
      port: backendPort,
      edgeUrl: this.url,
      signing,
      clusters: federation.clusters.filter((cluster) => cluster.region === region),
    };
    const backend = await startChild<BackendConfig, BackendReady>(
      "backend",
      config,
      join(stateDir, "logs", `${region}-clusters.log`),
    );
    this.#pids.backend = backend.pid;
    return backend;
  }

  /** Kills both processes with SIGKILL, like a power failure. */
  async kill(): Promise<void> {
    await Promise.all([
      this.killRuntime(),
      this.#backend.release().then((backend) => {
        backend?.process.kill("SIGKILL");
        return backend?.exited;
      }),
    ]);
  }

  /** Kills only the runtime. The clusters keep running. */
  async killRuntime(): Promise<void> {
    await (await this.#runtime.release())?.kill();
  }

  /** Closes the region's port and waits for the last responses. The hubs keep their links. Returns false on timeout. */
  async close(): Promise<boolean> {
    return (await (await this.#runtime.release())?.close(STOPS_WITHIN_MS)) ?? true;
  }

  /** Stops the clusters last, so that no hub sees them fail. */
  async stop(): Promise<void> {
    await (await this.#runtime.release())?.stop(STOPS_WITHIN_MS);
    const backend = await this.#backend.release();
    backend?.process.kill("SIGTERM");
    await backend?.exited;
  }
}
