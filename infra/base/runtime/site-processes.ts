/** The processes that serve sites with one configuration. They accept from the same sockets. */

import { join } from "node:path";
import type { MeshSettings } from "../../../addons/servers/mesh/mesh-client.ts";
import type { MeshListener } from "../../../addons/servers/mesh/mesh-server.ts";
import type { PrivateNetwork } from "../../../hub-core/base/config/index.ts";
import type { SiteRegion } from "../../../hub-core/sites/site-hosts.ts";
import { all } from "../rollout/all.ts";
import { bundleSite } from "./bundle.ts";
import { makeDirectory, writeWhole } from "./files.ts";
import { HAND_OVER_SIGNAL } from "./hand-over.ts";
import { localCall } from "./local-call.ts";
import { originRelay } from "./origin-relay.ts";
import { loadPlatformSettings } from "./platform-settings.ts";
import { type Launch, prepareNode } from "./site-launch.ts";
import { SupervisedProcess } from "./supervised-process.ts";
import { SITE_COPY_DIRECTORY, SUPERVISOR_SOCKET, siteConfig, type TunnelLink } from "./workerd-config.ts";
import { listening, startWorkerd, type WorkerdProcess } from "./workerd-process.ts";

/** A process reads these only at its start. */
export interface SiteSettings {
  readonly peerKey: string;
  readonly previousPeerKey: string | undefined;
  readonly authorities: readonly string[];
  readonly mesh?: MeshSettings | undefined;
  readonly meshListener?: MeshListener | undefined;
  readonly publicClusters: boolean;
  readonly privateNetworks?: readonly PrivateNetwork[] | undefined;
  readonly trustedProxies: readonly string[];
  /** An absolute path. Only site processes on Node write it. */
  readonly accessLog?: string | null | undefined;
  readonly logLevel: string;
}

export interface SiteProcessesOptions {
  /** A local planet runs the site Worker on workerd, because it rehearses Cloudflare. */
  readonly runtime: "node" | "workerd";
  /** The directory of the script, the configuration and the stored copy. */
  readonly home: string;
  readonly count: number;
  /** The file descriptors of the listening sockets, by their names in `siteConfig`. */
  readonly sockets: Readonly<Record<string, number>>;
  /** The path at which Caddy finds the socket `caddy`. */
  readonly caddyPath?: string | undefined;
  readonly tunnels?: TunnelLink | undefined;
  /** The edges to follow, the nearest first. */
  readonly regions: () => readonly SiteRegion[];
  /** The file to which the processes log, or a function that receives each line. */
  readonly output: string | ((line: string) => void);
  readonly log: (line: string) => void;
  /** Called whenever a process starts or exits. */
  readonly changed: () => void;
}

const LOOPBACK = "127.0.0.1";
const LISTENS_WITHIN_MS = 30_000;

export class SiteProcesses {
  readonly settings: SiteSettings;
  readonly #options: SiteProcessesOptions;
  readonly #processes: readonly SupervisedProcess<WorkerdProcess>[];
  #launch: Launch | undefined;
  #turn = 0;

  constructor(options: SiteProcessesOptions, settings: SiteSettings) {
    const { count, output, log, changed } = options;
    this.settings = settings;
    this.#options = options;
    const logFile = typeof output === "string" ? output : undefined;
    this.#processes = Array.from({ length: count }, (_, i) => {
      return new SupervisedProcess({
        name: `site process ${i + 1}`,
        logFile,
        start: () => this.#start(),
        log,
        changed,
      });
    });
  }

  get pids(): number[] {
    return this.#processes.flatMap(({ process }) => process?.pid ?? []);
  }

  get #configFile(): string {
    return join(this.#options.home, "workerd.capnp");
  }

  /** Starts all processes, or none. */
  async start(): Promise<void> {
    const { home, runtime } = this.#options;
    await makeDirectory(join(home, SITE_COPY_DIRECTORY));
    this.#launch = await (runtime === "node" ? prepareNode(this.#options, this.settings) : this.#prepareWorkerd());
    try {
      await all(this.#processes.map((process) => process.start()));
    } catch (error) {
      await this.stop(0);
      throw error;
    }
  }

  async #prepareWorkerd(): Promise<Launch> {
    const { home, sockets, tunnels } = this.#options;
    const [bundle, platform] = await Promise.all([bundleSite(home), loadPlatformSettings()]);
    const secrets = Object.keys(this.#environment());
    const { authorities, publicClusters, privateNetworks } = this.settings;
    const hasSitePort = "site" in sockets;
    await writeWhole(
      this.#configFile,
      siteConfig({
        ...platform,
        bundle,
        authorities,
        publicClusters,
        privateNetworks,
        hasSitePort,
        tunnels,
        // The relay applies no rules about addresses.
        relay: publicClusters ? undefined : await originRelay(authorities),
        vars: {},
        secrets,
      }),
    );
    return (environment) => startWorkerd(this.#configFile, environment, this.#options.output, sockets);
  }

  async #start(): Promise<WorkerdProcess> {
    const workerd = await (this.#launch as Launch)(this.#environment());
    try {
      await listening(LOOPBACK, SUPERVISOR_SOCKET, workerd, LISTENS_WITHIN_MS);
    } catch (error) {
      await workerd.kill();
      throw error;
    }
    if (this.#options.runtime === "node")
      workerd.killIfFrozen({ host: LOOPBACK, port: workerd.portOf(SUPERVISOR_SOCKET) as number });
    return workerd;
  }

  #environment(): Record<string, string> {
    const { peerKey, previousPeerKey, mesh, meshListener, logLevel } = this.settings;
    return {
      MPREG_PEER_KEY: peerKey,
      ...(previousPeerKey && { MPREG_PEER_KEY_PREVIOUS: previousPeerKey }),
      ...(mesh && { MPREG_MESH: JSON.stringify(mesh) }),
      ...(meshListener && { MPREG_MESH_LISTENER: JSON.stringify(meshListener) }),
      MPREG_SITE_REGIONS: JSON.stringify(this.#options.regions()),
      MPREG_SELF_HOSTED: "1",
      MPREG_LOG_LEVEL: logLevel,
    };
  }

  /**
   * Gives one process the current regions, and makes it update its catalog and the stored copy, which it otherwise does
   * only for visitors. The processes take turns, so that their number does not add to an idle hub's work.
   */
  async refreshNext(token: string): Promise<void> {
    this.#turn = (this.#turn + 1) % this.#processes.length;
    const port = this.#processes[this.#turn]?.process?.portOf(SUPERVISOR_SOCKET);
    if (port) await localCall(`http://${LOOPBACK}:${port}`, { token, body: JSON.stringify(this.#options.regions()) });
  }

  async handOver(): Promise<void> {
    for (const process of this.#processes) (await process.release())?.detach(HAND_OVER_SIGNAL);
  }

  /** Returns false if connections were still open after `graceMs`. */
  async stop(graceMs: number): Promise<boolean> {
    const stopped = this.#processes.map(async (process) => (await process.release())?.stop(graceMs));
    return !(await Promise.all(stopped)).includes(false);
  }
}
