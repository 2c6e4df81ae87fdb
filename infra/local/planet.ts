/** A whole federation on this machine: one runtime and one backend per region, the WAN between them, site processes, a gateway, a gate. */

import { randomBytes } from "node:crypto";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Federation } from "../../hub-core/base/config/index.ts";
import { messageOf } from "../base/errors.ts";
import { counted } from "../base/plural.ts";
import { all } from "../base/rollout/all.ts";
import { byTier, regionDeparted } from "../base/rollout/hub-duties.ts";
import { type Bundle, bundleWorker } from "../base/runtime/bundle.ts";
import { type Child, startChild } from "../base/runtime/child-process.ts";
import { DiskReserve } from "../base/runtime/disk-reserve.ts";
import { makeDirectory, readDisposableJson, useStateDirectory, writeJson } from "../base/runtime/files.ts";
import { Gate } from "../base/runtime/gate.ts";
import { Gateway } from "../base/runtime/gateway.ts";
import { loadPlatformSettings } from "../base/runtime/platform-settings.ts";
import { loadSecrets } from "../base/runtime/secrets.ts";
import type { Sites } from "../base/runtime/sites.ts";
import { SupervisedProcess } from "../base/runtime/supervised-process.ts";
import { AUTHENTICATION_OFF, ownToken, type Signing } from "../base/runtime/tokens.ts";
import type { TunnelLink } from "../base/runtime/workerd-config.ts";
import { hideStateDirectory } from "../base/wrangler/secret-files.ts";
import { buildConsole, makeConsoleDirectory } from "../build/console/build.ts";
import { checkChanges } from "./changed-federation.ts";
import { type Controls, controlServer } from "./control.ts";
import { shortageOf, thisMachine } from "./demand.ts";
import { isDemo } from "./demo-site.ts";
import {
  type FederationState,
  type RegionState,
  removeFederationState,
  writeEnding,
  writeFederationState,
  writeStopTime,
} from "./federation-state.ts";
import { recoverGroups } from "./group-recovery.ts";
import { type AskedGroup, awaitGroups, type GroupPatience, groupsOf } from "./groups.ts";
import { releaseLock, takeLock } from "./leftovers.ts";
import { keepRotating } from "./log-rotation.ts";
import { applyDemoSite, openSites } from "./planet-sites.ts";
import { allocatePorts, type PortMap, type PortRequest, portIsFree, refuseUnusable } from "./ports.ts";
import { Region, type RegionPlan } from "./region.ts";
import { startOrder } from "./start-order.ts";
import { loadTopology, type RegionPair, regionPairsOf, registrationFault, withOpenPaths } from "./topology.ts";
import { awaitClusters, awaitSync, patienceMs, wakeHubs } from "./wake.ts";
import type { WanConfig, WanReady } from "./wan/main.ts";

export interface PlanetOptions extends Partial<Pick<RegionPlan, "platformLimits" | "codeUpdateDelayMs">> {
  readonly topologyFile: string;
  readonly stateDir: string;
  /** The port of the front door. */
  readonly port: number;
  /** True if the user chose the port. Otherwise the next free port may be used. */
  readonly isPortChosen: boolean;
  /** True to start even if the federation file no longer reaches some stored data. */
  readonly leavesBehind?: boolean | undefined;
  /** Entry file of the Worker, for running a different build. */
  readonly workerEntry?: string | undefined;
  /** By default there is one for each core, up to `MOST_SITE_PROCESSES`. With 0, no site is served. */
  readonly siteProcesses?: number | undefined;
  /** Receives one line per startup stage. */
  readonly progress: (line: string) => void;
}

export interface Planet {
  /** `state.ready` is false while a group does not accept writes. `progress` reports when that changes. */
  readonly state: FederationState;
  readonly bundle: Bundle;
  /** Resolves when the planet has stopped. The value is false if requests were cut off. */
  readonly stopped: Promise<boolean>;
  stop(): Promise<boolean>;
  /** Makes a shutdown in progress stop waiting for requests in flight. */
  hurry(): void;
}

const HOST = "127.0.0.1";
/** Startup is retried, because another program may take a port between allocation and use. */
const START_ATTEMPTS = 3;
/** The front door is one process, which cannot keep more of them busy. */
const MOST_SITE_PROCESSES = 4;
export const CUT_OFF = "clients that still waited after 30 s were cut off";
const LEAVES_WITHIN_MS = 30_000;
/** Grace period for requests in flight when a region or the planet stops. */
const FINISHES_WITHIN_MS = 30_000;
/** Minimum grace period, even if shutting down the hubs used up the time. */
const LEAST_PATIENCE_MS = 3_000;
const POLL_MS = 20;

export async function startPlanet(options: PlanetOptions): Promise<Planet> {
  const { stateDir, progress } = options;
  const federation = withOpenPaths(await loadTopology(options.topologyFile));
  await hideStateDirectory(stateDir, progress);
  await useStateDirectory(stateDir);
  await makeDirectory(join(stateDir, "logs"));
  for (let attempt = 1; ; attempt++) {
    await takeLock(stateDir);
    const launch = new Launch(options, federation);
    try {
      if (options.isPortChosen) await refuseUnusable(options.port);
      if (attempt === 1) introduce(federation, progress);
      return await launch.run();
    } catch (error) {
      await removeFederationState(stateDir);
      await releaseLock(stateDir);
      const lost = await launch.lostPorts();
      if (lost.length === 0 || attempt === START_ATTEMPTS) throw error;
      progress(`another program has taken port ${lost.join(", ")} meanwhile: starting again with other ports`);
    }
  }
}

function introduce(federation: Federation, progress: PlanetOptions["progress"]): void {
  const { name, regions, hubs, clusters, settings } = federation;
  const counts = [counted(regions.length, "region"), counted(hubs.length, "hub"), counted(clusters.length, "cluster")];
  progress(`${name}: ${counts.join(", ")}`);
  if (settings.security.method === "none") progress(AUTHENTICATION_OFF);
  const shortage = shortageOf(federation, thisMachine());
  if (shortage !== null) progress(shortage);
}

class Launch {
  readonly #options: PlanetOptions;
  readonly #federation: Federation;
  readonly #pairs: readonly RegionPair[];
  readonly #controlKey = randomBytes(16).toHex();
  #regions: Region[] = [];
  #wan: SupervisedProcess<Child<WanReady>> | null = null;
  readonly #gate: Gate;
  /** Regions that the front door avoids while they restart. */
  readonly #withdrawn = new Set<string>();
  readonly #reserve: DiskReserve;
  #sites: Sites | null = null;
  #gateway: Gateway | null = null;
  #state: FederationState | null = null;
  #writing: Promise<void> = Promise.resolve();
  #stopping: Promise<boolean> | null = null;
  readonly #ending = new AbortController();
  #allocated: PortMap = {};

  constructor(options: PlanetOptions, federation: Federation) {
    this.#options = options;
    this.#federation = federation;
    const databases = federation.regions.map(({ id }) => join(options.stateDir, "regions", id, "storage"));
    this.#reserve = new DiskReserve(options.stateDir, databases, options.progress);
    this.#pairs = regionPairsOf(federation);
    this.#gate = new Gate({
      output: join(options.stateDir, "logs/front-door.log"),
      log: options.progress,
      changed: () => this.#save({ front_door: { pid: this.#gate.pid } }),
    });
  }

  async run(): Promise<Planet> {
    const { stateDir, progress } = this.#options;
    const dropped = await checkChanges(this.#federation, this.#options);
    const [secrets, platform, bundle] = await Promise.all([
      loadSecrets(stateDir),
      loadPlatformSettings(),
      bundleWorker(join(stateDir, "bundle"), this.#options.workerEntry),
      makeConsoleDirectory(),
    ]);
    const ports = await this.#ports();
    this.#allocated = ports;
    if (portOf(ports, "front") !== this.#options.port)
      progress(`port ${this.#options.port} cannot be used, so this planet is at ${urlOf(ports, "front")}`);
    const consoleBuilt = buildConsole().catch((error: Error) => progress(`no console: ${error.message}`));
    progress(`worker ${bundle.hash}, ${Math.round(bundle.bytes / 1_024)} KiB`);
    const { security } = this.#federation.settings;
    const signing = { key: security.secretKey ?? secrets.userKey, security };
    const tokens = await startTokens(signing);
    const tunnels = (await this.#openGateway(ports)).link;
    const sites = await this.#openSites(ports, tunnels);
    this.#regions = this.#federation.regions.map(({ id }) => {
      return new Region({
        federation: this.#federation,
        region: id,
        port: portOf(ports, `edge ${id}`),
        backendPort: portOf(ports, `backend ${id}`),
        regionUrls: this.#urlsFrom(id, ports),
        stateDir,
        bundle,
        platform,
        platformLimits: this.#options.platformLimits ?? "off",
        codeUpdateDelayMs: this.#options.codeUpdateDelayMs ?? 0,
        signing,
        sites,
        tunnels,
        gate: this.#gate,
        log: progress,
        changed: () => this.#save({}),
      });
    });
    await this.#reserve.start();
    const lost = await recoverGroups(
      this.#federation,
      this.#regions.map(({ storage }) => storage),
      progress,
      dropped,
    );
    const { promise: stopped, resolve: finished } = Promise.withResolvers<boolean>();
    let control: Awaited<ReturnType<typeof controlServer>> | null = null;
    const controls: Controls = {
      state: () => this.#state,
      kill: (id) => this.#withRegion(id, (region) => region.kill()),
      killRuntime: (id) => this.#withRegion(id, (region) => region.killRuntime()),
      start: (id) => this.#withRegion(id, (region) => this.#revive(region)),
      update: (id, build) => this.#withRegion(id, (region) => this.#update(region, build, signing)),
      stop: () => stop(),
    };
    const stop = (): Promise<boolean> => {
      this.#stopping ??= this.#stopAll().then((inOrder) => {
        control?.server.close();
        control?.server.closeAllConnections();
        finished(inOrder);
        return inOrder;
      });
      return this.#stopping;
    };
    const groups = groupsOf(this.#federation, (id) => urlOf(ports, `edge ${id}`));
    const patience = { token: () => ownToken(signing, "operator"), progress, signal: this.#ending.signal };
    keepRotating(join(stateDir, "logs"), this.#ending.signal);
    try {
      control = await controlServer(portOf(ports, "control"), this.#controlKey, controls);
      await this.#startProcesses(ports, control.url, tokens, sites);
      const [silent] = await Promise.all([
        awaitGroups(groups, { ...patience, lost, withinMs: patienceMs(this.#federation.hubs.length) }).then(
          async (silent) => {
            if (silent.size === 0) await Promise.all([awaitSync(this.#regions, progress), this.#addDemoSite()]);
            return silent;
          },
        ),
        this.#awaitClusters(urlOf(ports, "front"), tokens.viewer),
        consoleBuilt,
      ]);
      await this.#reserve.coverNewDatabases();
      this.#settle(silent);
      if (silent.size > 0)
        void this.#awaitOthers(
          groups.filter(({ id }) => silent.has(id)),
          patience,
        );
    } catch (error) {
      await stop();
      throw this.#reserve.explain(error);
    }
    await this.#writing;
    if (!this.#state) throw new Error("the planet was stopped while it started");
    const hurry = (): void => {
      void this.#gate.stop();
      for (const region of this.#regions) void region.kill();
      void sites.stop(0);
    };
    return { state: this.#state, bundle, stopped, stop, hurry };
  }

  /** Allocated ports that other programs have taken. Call it after all our processes have stopped. */
  async lostPorts(): Promise<number[]> {
    const ports = Object.values(this.#allocated);
    const isFree = await Promise.all(ports.map(portIsFree));
    return ports.filter((_, i) => !isFree[i]);
  }

  async #openGateway(ports: PortMap): Promise<Gateway> {
    const { stateDir, progress } = this.#options;
    const url = urlOf(ports, "gateway");
    const gateway: Gateway = await Gateway.open({
      home: join(stateDir, "gateway"),
      gate: this.#gate,
      listen: { host: HOST, port: portOf(ports, "gateway") },
      url,
      settings: async () => {
        // `mpreg rotate-key` changes the file while the planet runs.
        const { peerKey, previousPeerKey } = await loadSecrets(stateDir);
        return { peerKey, previousPeerKey, logLevel: this.#federation.settings.monitoring.logLevel };
      },
      output: join(stateDir, "logs/gateway.log"),
      log: progress,
      changed: () => this.#save({ gateway: { url, pid: gateway.pid } }),
    });
    this.#gateway = gateway;
    return gateway;
  }

  async #openSites(ports: PortMap, tunnels: TunnelLink): Promise<Sites> {
    const { stateDir, siteProcesses, progress } = this.#options;
    const sites = await openSites({
      federation: this.#federation,
      stateDir,
      count: siteProcesses ?? Math.min(availableParallelism(), MOST_SITE_PROCESSES),
      tunnels,
      frontUrl: urlOf(ports, "front"),
      edgeUrlOf: (id) => urlOf(ports, `edge ${id}`),
      log: progress,
      changed: () => {
        void this.#planFrontDoor().catch((error: Error) => progress(`the front door: ${error.message}`));
        this.#save({ sites: { pids: sites.pids } });
      },
    });
    this.#sites = sites;
    return sites;
  }

  async #addDemoSite(): Promise<void> {
    if (!this.#state || this.#options.siteProcesses === 0 || !this.#federation.clusters.some(isDemo)) return;
    await applyDemoSite(this.#state.url, this.#state.tokens.operator).then(
      (url) => this.#save({ demo_site: url }),
      (error: Error) => this.#options.progress(`no demo site: ${error.message}`),
    );
  }

  async #awaitClusters(url: string, viewerToken: string): Promise<void> {
    const clusters = this.#federation.clusters.filter((cluster) => registrationFault(cluster) === null);
    if (clusters.length > 0) await awaitClusters(url, viewerToken, clusters.length, this.#options.progress);
  }

  /** Keeps waiting in the background for groups that had no leader at the end of startup. */
  async #awaitOthers(groups: readonly AskedGroup[], patience: Omit<GroupPatience, "withinMs">): Promise<void> {
    const silent = { ...patience, progress: () => undefined, withinMs: Number.POSITIVE_INFINITY };
    const withoutQuorum = await awaitGroups(groups, silent);
    if (withoutQuorum.size > 0) return;
    await this.#addDemoSite();
    this.#settle(withoutQuorum);
    this.#options.progress(`${this.#federation.name} is up: every group accepts writes`);
  }

  #settle(withoutQuorum: ReadonlyMap<string, string>): void {
    const isReady = withoutQuorum.size === 0;
    this.#save({ ready: isReady, without_quorum: isReady ? undefined : Object.fromEntries(withoutQuorum) });
  }

  async #startProcesses(
    ports: PortMap,
    controlUrl: string,
    tokens: FederationState["tokens"],
    sites: Sites,
  ): Promise<void> {
    const { stateDir, progress, topologyFile } = this.#options;
    this.#state = {
      name: this.#federation.name,
      url: urlOf(ports, "front"),
      supervisor: { pid: process.pid, url: controlUrl },
      control_key: this.#controlKey,
      started_at: new Date().toISOString(),
      ready: false,
      topology: topologyFile,
      regions: [],
      tokens,
      wan: { url: urlOf(ports, "wan"), pid: 0 },
      front_door: { pid: 0 },
      sites: { pids: [] },
      gateway: { url: urlOf(ports, "gateway"), pid: 0 },
    };
    this.#save({});
    await writeJson(join(stateDir, "ports.json"), ports);
    this.#wan = new SupervisedProcess({
      name: "the WAN between the regions",
      logFile: join(stateDir, "logs/wan.log"),
      start: () => this.#startWan(ports),
      log: progress,
      changed: () => this.#save({ wan: { url: urlOf(ports, "wan"), pid: this.#wan?.process?.pid ?? 0 } }),
    });
    if (this.#options.siteProcesses !== 0) void sites.follow();
    void this.#gateway?.follow();
    const frontDoor = this.#gate.start().then(() => this.#planFrontDoor());
    await all([this.#wan.start().then(() => undefined), frontDoor, this.#startRegions()]);
  }

  async #startRegions(): Promise<void> {
    const { progress } = this.#options;
    let up = 0;
    for (const ids of startOrder(this.#federation, availableParallelism())) {
      const regions = this.#regions.filter(({ id }) => ids.includes(id));
      await all(
        regions.map(async (region) => {
          await region.start();
          up += 1;
          progress(`${region.id} runs at ${region.url} (${up}/${this.#regions.length})`);
        }),
      );
      await wakeHubs(regions, progress);
    }
  }

  async #ports(): Promise<PortMap> {
    const { port, isPortChosen, stateDir } = this.#options;
    const ids = this.#federation.regions.map((region) => region.id);
    const requests: PortRequest[] = [
      { name: "front", preferred: port, required: isPortChosen },
      ...ids.map((id, i) => ({ name: `edge ${id}`, preferred: port + 1 + i })),
      { name: "control", preferred: port + 60 },
      { name: "wan", preferred: port + 61 },
      { name: "gateway", preferred: port + 62 },
      ...ids.map((id, i) => ({ name: `backend ${id}`, preferred: port + 70 + i })),
      ...this.#pairs.map(({ from, to }, i) => ({ name: `road ${from} ${to}`, preferred: port + 1_000 + i })),
    ];
    const { front: _, ...before } = (await readDisposableJson<PortMap>(join(stateDir, "ports.json"))) ?? {};
    return allocatePorts(requests, before);
  }

  /** Edge URLs as seen from one region: its own directly, and all others through the WAN emulator. */
  #urlsFrom(id: string, ports: PortMap): Record<string, string> {
    const across = this.#pairs
      .filter((pair) => pair.from === id)
      .map((pair) => [pair.to, `http://${HOST}:${portOf(ports, `road ${pair.from} ${pair.to}`)}`] as const);
    return Object.fromEntries([[id, `http://${HOST}:${portOf(ports, `edge ${id}`)}`], ...across]);
  }

  #startWan(ports: PortMap): Promise<Child<WanReady>> {
    const config: WanConfig = {
      controlPort: portOf(ports, "wan"),
      controlKey: this.#controlKey,
      pairs: this.#pairs.map((pair) => ({
        ...pair,
        listenPort: portOf(ports, `road ${pair.from} ${pair.to}`),
        targetPort: portOf(ports, `edge ${pair.to}`),
      })),
    };
    return startChild("wan", config, join(this.#options.stateDir, "logs/wan.log"));
  }

  async #planFrontDoor(): Promise<void> {
    if (!this.#sites || this.#ending.signal.aborted) return;
    await this.#gate.setFrontDoor({
      port: portOf(this.#allocated, "front"),
      regions: this.#federation.regions.map(({ id }) => id),
      withdrawn: [...this.#withdrawn],
      sites: this.#sites.link,
    });
  }

  /** Waits until the front door has no requests at a withdrawn region. Returns false on timeout. */
  async #idle(region: string, withinMs: number): Promise<boolean> {
    const deadline = Date.now() + withinMs;
    while ((await this.#gate.inFlight(region)) > 0) {
      if (Date.now() >= deadline) return false;
      await sleep(POLL_MS);
    }
    return true;
  }

  async #withRegion(id: string, act: (region: Region) => Promise<void>): Promise<boolean> {
    const region = this.#regions.find((candidate) => candidate.id === id);
    if (!region) return false;
    await act(region);
    this.#save({});
    await this.#writing;
    return true;
  }

  async #revive(region: Region): Promise<void> {
    const port = Number(new URL(region.url).port);
    if (!region.running && !(await portIsFree(port)))
      throw new Error(
        `another program has taken port ${port}, which ${region.id} needs: stop that program, or stop and start the planet`,
      );
    await region.start();
    await wakeHubs([region], () => undefined);
  }

  /** Withdraws the region from the front door, shuts it down gracefully, restarts it and readmits it. */
  async #update(region: Region, bundle: RegionState["bundle"], signing: Signing): Promise<void> {
    const deadline = Date.now() + FINISHES_WITHIN_MS;
    const left = (): number => Math.max(LEAST_PATIENCE_MS, deadline - Date.now());
    this.#withdrawn.add(region.id);
    await this.#planFrontDoor();
    try {
      const access = { url: region.url, token: () => ownToken(signing, "admin") };
      const tiers = byTier(this.#federation.hubs.filter((hub) => hub.region === region.id));
      const following = { withinMs: LEAVES_WITHIN_MS, keepsDrain: true };
      const hasLeft = region.running && (await regionDeparted(access, tiers, following).then(() => true, notInOrder));
      const isIdle = await this.#idle(region.id, left());
      const isAnswered = await region.answered(left());
      // Hubs that failed to leave keep their links open, so do not wait long for the runtime to exit.
      const isSent = await region.restart(bundle, hasLeft ? left() : undefined);
      if (!isIdle || !isAnswered || (hasLeft && !isSent)) this.#options.progress(`${region.id}: ${CUT_OFF}`);
      await wakeHubs([region], () => undefined);
    } finally {
      this.#withdrawn.delete(region.id);
      await this.#planFrontDoor();
    }
  }

  /** Updates the state file. Writes are serialised, so the latest state wins. */
  #save(change: Partial<FederationState>): void {
    if (!this.#state || this.#stopping) return;
    this.#state = { ...this.#state, ...change, regions: this.#regions.map((region) => region.state) };
    const state = this.#state;
    this.#writing = this.#writing.then(() => this.#tried(writeFederationState(this.#options.stateDir, state)));
  }

  /** Only logs a failed write, because a full disk must not stop the planet. */
  #tried(writing: Promise<void>): Promise<void> {
    return writing.catch((error: unknown) => {
      this.#options.progress(`not written: ${messageOf(error)}`);
    });
  }

  /** Returns whether all requests in flight were completed. */
  async #stopAll(): Promise<boolean> {
    this.#ending.abort();
    const deadline = Date.now() + FINISHES_WITHIN_MS;
    // Stop the front door first, so that requests finish while everything else still runs.
    const isFinished = await this.#gate.finishFrontDoor(FINISHES_WITHIN_MS);
    const direct = await Promise.all(this.#regions.map((region) => region.answered(deadline - Date.now())));
    const inOrder = isFinished && !direct.includes(false);
    await this.#sites?.stop(LEAST_PATIENCE_MS);
    const isIdle = await Promise.all(this.#regions.map((region) => region.close()));
    // A hub that outlives its links reports the other regions as failed. An idle runtime exits as soon as the gate ends
    // its links and streams. One that still works on a request would run on, so it is killed.
    const regions = this.#regions.map((region, i) => (isIdle[i] ? region.stop() : region.kill()));
    // A gateway that is starting would start the gate again.
    await Promise.all([...regions, Promise.resolve(this.#gateway?.stop()).then(() => this.#gate.stop())]);
    await this.#tried(writeStopTime(this.#options.stateDir));
    const wan = await this.#wan?.release();
    wan?.process.kill("SIGTERM");
    await Promise.all([wan?.exited, this.#reserve.stop()]);
    await this.#writing;
    await removeFederationState(this.#options.stateDir);
    await this.#tried(writeEnding(this.#options.stateDir, { in_order: inOrder }));
    await releaseLock(this.#options.stateDir);
    return inOrder;
  }
}

async function startTokens(signing: Signing): Promise<FederationState["tokens"]> {
  return {
    viewer: await ownToken(signing, "viewer"),
    operator: await ownToken(signing, "operator"),
    admin: await ownToken(signing, "admin"),
  };
}

/** A region that cannot shut down gracefully is restarted anyway, because the update may be its fix. */
function notInOrder(error: unknown): false {
  console.error(`restarted without a graceful shutdown: ${messageOf(error)}`);
  return false;
}

function urlOf(ports: PortMap, name: string): string {
  return `http://${HOST}:${portOf(ports, name)}`;
}

function portOf(ports: PortMap, name: string): number {
  const port = ports[name];
  if (port === undefined) throw new Error(`no port was allocated for ${name}`);
  return port;
}
