/**
 * The sites of one machine. It follows the list of hosts, and runs the site processes from the first host on. The list is
 * stored, so that sites start without any hub.
 */
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import {
  allHosts,
  hostsAfter,
  SITE_HOSTS_PATH,
  type SiteHosts,
  type SiteRegion,
} from "../../../hub-core/sites/site-hosts.ts";
import { feedToken } from "../../../lib/http/feed-token.ts";
import { pause } from "../../../lib/waits.ts";
import { readDisposableJson, writeJson } from "./files.ts";
import { DRAINS_WITHIN_MS } from "./hand-over.ts";
import { localCall } from "./local-call.ts";
import { type NextSocket, openNextSocket, openSharedSocket, type SharedSocket } from "./shared-socket.ts";
import { SiteProcesses, type SiteProcessesOptions, type SiteSettings } from "./site-processes.ts";
import type { SiteLink } from "./workerd-config.ts";

export interface SitesOptions
  extends Pick<SiteProcessesOptions, "runtime" | "home" | "count" | "caddyPath" | "tunnels" | "output" | "log"> {
  /** A port of their own. With one, the processes run even without a site. */
  readonly listen?: { readonly host: string | undefined; readonly port: number } | undefined;
  /** Read at every step. A change replaces the processes. */
  readonly settings: () => SiteSettings | Promise<SiteSettings>;
  /** The base URL of the edge that is asked for the hosts. Null while there is none. */
  readonly edge: () => string | null;
  /** The edges to follow, given the hubs that the edge has named. */
  readonly regions: (hubs: readonly SiteRegion[]) => readonly SiteRegion[];
  /** Called when `hosts` or `pids` have changed. */
  readonly changed?: () => void;
}

type Sockets = { readonly edge: SharedSocket; readonly site?: SharedSocket; readonly caddy?: NextSocket };
type Known = Omit<SiteHosts, "synced">;

const LOOPBACK = "127.0.0.1";
const STEP_MS = 1_000;
/** How long replaced processes may finish their requests. */
const REPLACED_WITHIN_MS = { workerd: 30_000, node: DRAINS_WITHIN_MS };

const knownFile = (home: string): string => join(home, "hosts.json");

export class Sites {
  readonly #options: SitesOptions;
  readonly #sockets: Sockets;
  readonly #ending = new AbortController();
  /** The last one accepts connections, and the others drain. */
  readonly #running: SiteProcesses[] = [];
  #known: Known;
  #stored: Known;
  #starting: Promise<void> = Promise.resolve();
  #closed: Promise<unknown> | null = null;
  /** A fault that repeats at every step is logged once. */
  #fault: string | null = null;

  /** Opens the sockets. No process runs until `follow`. */
  static async open(options: SitesOptions): Promise<Sites> {
    const { home, listen, caddyPath } = options;
    const [stored, edge, site, caddy] = await Promise.all([
      readDisposableJson<Partial<Known>>(knownFile(home)),
      openSharedSocket(LOOPBACK, 0),
      listen && openSharedSocket(listen.host, listen.port),
      caddyPath && openNextSocket(caddyPath),
    ]);
    return new Sites(
      options,
      { edge, ...(site && { site }), ...(caddy && { caddy }) },
      { hosts: stored?.hosts ?? {}, hubs: stored?.hubs ?? [] },
    );
  }

  private constructor(options: SitesOptions, sockets: Sockets, known: Known) {
    this.#options = options;
    this.#sockets = sockets;
    this.#known = known;
    this.#stored = known;
  }

  /** Where edges and the front door send visitors, and for which hosts. */
  get link(): SiteLink {
    return { port: this.#sockets.edge.port, hosts: this.#known.hosts };
  }

  /** The other hubs, as last known. */
  get hubs(): readonly SiteRegion[] {
    return this.#known.hubs;
  }

  get hasHosts(): boolean {
    return allHosts(this.#known.hosts).length > 0;
  }

  get pids(): number[] {
    return this.#running.flatMap(({ pids }) => pids);
  }

  /** False while processes with earlier settings still accept connections. */
  async isCurrent(): Promise<boolean> {
    const newest = this.#running.at(-1);
    return !newest || isDeepStrictEqual(newest.settings, await this.#options.settings());
  }

  /** Resolves when the processes that are needed now accept connections. */
  async start(): Promise<void> {
    await this.#run(await this.#options.settings());
  }

  /** Starts from the stored list, and then follows the edge until `stop`. */
  async follow(): Promise<void> {
    do await this.#step();
    while (await pause(STEP_MS, this.#ending.signal));
  }

  async #step(): Promise<void> {
    try {
      const settings = await this.#options.settings();
      const token = await feedToken([settings.peerKey, settings.previousPeerKey ?? []].flat());
      // Stored sites do not wait for an edge that may hang.
      await this.#run(settings);
      await this.#learn(token);
      await this.#run(settings);
      void this.#running.at(-1)?.refreshNext(token);
      await this.#store();
      this.#fault = null;
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#fault) this.#options.log(`sites: ${message}. It is tried again`);
      this.#fault = message;
    }
  }

  /** New processes start before the old ones stop, so no connection is refused. */
  async #run(settings: SiteSettings): Promise<void> {
    const { listen, caddyPath, regions, changed = () => undefined } = this.#options;
    const old = this.#running.at(-1);
    const isAsNeeded = old ? isDeepStrictEqual(old.settings, settings) : !listen && !caddyPath && !this.hasHosts;
    if (isAsNeeded || this.#ending.signal.aborted) return;
    const sockets = Object.fromEntries(Object.entries(this.#sockets).map(([name, { fd }]) => [name, fd]));
    const options = { ...this.#options, sockets, changed, regions: () => regions(this.#known.hubs) };
    const next = new SiteProcesses(options, settings);
    this.#starting = next.start().then(async () => {
      this.#running.push(next);
      if (!old) await this.#sockets.caddy?.takeOver();
    });
    await this.#starting;
    changed();
    void old?.stop(REPLACED_WITHIN_MS[options.runtime]).then(() => this.#running.splice(this.#running.indexOf(old), 1));
  }

  async #learn(token: string): Promise<void> {
    const edge = this.#options.edge();
    if (edge === null) return;
    const text = await localCall(edge + SITE_HOSTS_PATH, { token });
    // Without a hub, everything stays as it is.
    if (text === null || this.#ending.signal.aborted) return;
    const answer = JSON.parse(text) as SiteHosts;
    const before = this.#known;
    const hubs = answer.synced && answer.hubs.length > 0 ? answer.hubs : before.hubs;
    this.#known = { hosts: hostsAfter(before.hosts, answer), hubs };
    if (this.#known.hosts !== before.hosts) this.#options.changed?.();
  }

  async #store(): Promise<void> {
    const known = this.#known;
    if (this.#running.length === 0 || this.#ending.signal.aborted || isDeepStrictEqual(known, this.#stored)) return;
    await writeJson(knownFile(this.#options.home), known);
    this.#stored = known;
  }

  /** Leaves the processes running for Caddy, until the next node replaces them. They close their other sockets. */
  async handOver(): Promise<void> {
    this.#ending.abort();
    await this.#starting.catch(() => undefined);
    const left = Promise.all(this.#running.splice(0).map((processes) => processes.handOver()));
    this.#closed ??= Promise.all([this.#sockets.edge.close(left), this.#sockets.site?.close(left)]);
    await this.#closed;
  }

  /** Lets requests in flight finish. Returns false if some were cut off after `graceMs`. A later call may shorten the wait. */
  async stop(graceMs: number): Promise<boolean> {
    this.#ending.abort();
    await this.#starting.catch(() => undefined);
    const drained = Promise.all(this.#running.map((processes) => processes.stop(graceMs)));
    this.#closed ??= Promise.all(Object.values(this.#sockets).map((socket) => socket.close(drained)));
    await this.#closed;
    return !(await drained).includes(false);
  }
}
