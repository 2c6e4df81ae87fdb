/** Introduces other hubs to a node's hub: nodes that share its state directory, and seeds. */

import type { Health, RegistryStatus } from "../../../client/answers.ts";
import type { Seed } from "../../../hub-core/base/config/index.ts";
import type { HubIdentity } from "../../../hub-core/base/types.ts";
import { pause } from "../../../lib/waits.ts";
import type { HubApi } from "./hub-api.ts";
import { type IntroducedHub, neighbours } from "./neighbours.ts";
import type { TopicLog } from "./node-log.ts";

export interface IntroducerOptions {
  readonly hub: HubIdentity;
  /** Where this process reaches its own hub. */
  readonly url: string;
  /** The directory in which the nodes of this machine announce themselves. */
  readonly directory: string;
  readonly seeds: readonly Seed[];
  readonly api: HubApi;
  readonly log: TopicLog;
}

interface Contact {
  dueAt: number;
  isFound: boolean;
  isParent: boolean;
  /** The outcome of the last attempt. It is logged only when it changes. */
  finding: string | null;
}

const RETRY_MS = 500;
/** Introductions are repeated, because a hub forgets them when it restarts inside its runtime. */
const REPEAT_MS = 60_000;
/** No hub dials a parent that has left, and one that returns with a new disk and no seeds knows nobody. */
const CHECK_PARENT_MS = 2_000;

export class Introducer {
  readonly #o: IntroducerOptions;
  /** Contact state, by URL. */
  readonly #contacts = new Map<string, Contact>();
  #checkParentAt = 0;

  constructor(options: IntroducerOptions) {
    this.#o = options;
  }

  /** One sentence for each address that was tried. */
  get findings(): string[] {
    return [...this.#contacts.values()].flatMap(({ finding }) => finding ?? []);
  }

  async run(signal: AbortSignal): Promise<void> {
    const { directory, hub, seeds } = this.#o;
    do {
      void this.#watchParent();
      const local = await neighbours(directory, hub.hubId);
      const all = [...seeds, ...local.map(({ hub_id, address }) => ({ hubId: hub_id, url: address }))];
      for (const url of this.#contacts.keys()) if (!all.some((seed) => seed.url === url)) this.#contacts.delete(url);
      // Contact the seeds concurrently, so that one that hangs delays no other. Skip our own address, which a shared
      // seed list may contain.
      for (const seed of all) if (seed.url !== hub.address) void this.#contact(seed, local, signal);
    } while (await pause(RETRY_MS, signal));
  }

  async #contact(seed: Seed, local: readonly IntroducedHub[], signal: AbortSignal): Promise<void> {
    const contact = this.#contacts.get(seed.url) ?? { dueAt: 0, isFound: false, isParent: false, finding: null };
    if (performance.now() < contact.dueAt) return;
    this.#contacts.set(seed.url, contact);
    contact.dueAt = Number.POSITIVE_INFINITY;
    const report: TopicLog = (level, finding) => {
      if (finding !== contact.finding && !signal.aborted) this.#o.log(level, finding);
      contact.finding = finding;
    };
    try {
      const announced = local.find(({ address }) => address === seed.url);
      // Skip the repeat if the hub misses nobody, because each introduction adds an audit record.
      if (!contact.isFound || (await this.#lacksPeers())) {
        const other = announced ?? (await this.#identify(seed));
        contact.isParent = other.hub_id === this.#o.hub.parent;
        report("info", await this.#introduce(seed, other));
      }
      contact.isFound = true;
      contact.dueAt = performance.now() + REPEAT_MS;
    } catch (error) {
      report("warn", (error as Error).message);
      contact.isFound = false;
      contact.dueAt = 0;
    }
  }

  async #watchParent(): Promise<void> {
    const { api, hub, url } = this.#o;
    const [address, contact] = [...this.#contacts].find(([, { isFound, isParent }]) => isFound && isParent) ?? [];
    if (!address || !contact || performance.now() < this.#checkParentAt) return;
    this.#checkParentAt = performance.now() + CHECK_PARENT_MS;
    const status = await api<Partial<RegistryStatus>>(url, "/api/registry/status").catch(() => null);
    if (!status?.hubs?.some(({ hub_id, state }) => hub_id === hub.parent && state === "left")) return;
    // The process of a hub that was shut down may keep running.
    const health = await api<Health>(address, pathAt(hub.parent ?? "", "/health")).catch(() => null);
    if (health?.draining !== false) return;
    contact.isFound = false;
    contact.dueAt = 0;
  }

  async #lacksPeers(): Promise<boolean> {
    const { checks } = await this.#o.api<Health>(this.#o.url, "/health");
    return checks?.membership_protocol.status !== "healthy" || checks.consensus_manager.details.includes("not formed");
  }

  /** Introduces the seed's hub to ours, and returns a description of the result. */
  async #introduce(seed: Seed, other: IntroducedHub): Promise<string> {
    const { api, hub, url } = this.#o;
    const isSelf = other.hub_id === hub.hubId;
    if (!isSelf && other.tier === "global" && hub.tier === "global" && !(await this.#startedAfter(other)))
      return `${other.hub_id} at ${seed.url} was started as a second global hub, and cannot join`;
    // The hub waits for each seed before it founds its group, so it must also learn which one is itself.
    await api(url, "/admin/introduce", [other]);
    if (isSelf) return `${seed.url} is this hub, or another hub with the id ${hub.hubId}`;
    return `found the ${other.tier} hub ${other.hub_id} at ${seed.url}`;
  }

  /** Identifies the hub at the seed. If we are a global hub and the seed knows another one, returns that one. */
  async #identify({ hubId, url }: Seed): Promise<IntroducedHub> {
    const { api, hub } = this.#o;
    const id = hubId ?? (await api<Health>(url, "/health")).node_id ?? "";
    const { hubs = [] } = await api<Partial<RegistryStatus>>(url, pathAt(id, "/api/registry/status"));
    const otherGlobal = hubs.find(
      ({ tier, hub_id }) => tier === "global" && hub.tier === "global" && hub_id !== hub.hubId,
    );
    const found = otherGlobal ?? hubs.find(({ hub_id }) => hub_id === id);
    if (!found) throw new Error(`${url} knows no hub ${id}`);
    const { hub_id, tier, region, coordinates, parent } = found;
    return { hub_id, tier, region, coordinates, parent, address: url };
  }

  /**
   * If two global hubs meet, only the younger reports a fault, so that a mistake does not degrade a working federation.
   */
  async #startedAfter({ hub_id, address }: IntroducedHub): Promise<boolean> {
    const { api, url } = this.#o;
    const own = await api<Health>(url, "/health");
    const other = await api<Health>(address, pathAt(hub_id, "/health"));
    return own.uptime_ms <= other.uptime_ms;
  }
}

function pathAt(hubId: string, path: string): string {
  return `/hubs/${encodeURIComponent(hubId)}${path}`;
}
