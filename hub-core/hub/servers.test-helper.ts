/** Hubs that are configured as nodes: each knows only itself, and at most the addresses of its seeds. */

import { Applier, answerOf } from "../apply/sites.test-helper.ts";
import type { HubConfig } from "../base/config/hub-config.ts";
import type { HubId } from "../base/types.ts";
import type { StoredState } from "./contract.ts";
import { HubWorld, storedAfter, type WorldHub } from "./hub-world.test-helper.ts";

export const THREE_SERVERS: readonly WorldHub[] = [
  { id: "a", region: "east", tier: "global", parent: null },
  { id: "b", region: "west", tier: "regional", parent: "a" },
  { id: "c", region: "south", tier: "regional", parent: "a" },
];

const urlOf = (id: HubId): string => `http://${id}.test`;

export class Servers {
  readonly world: HubWorld;
  readonly api: Applier;
  readonly #configs = new Map<HubId, HubConfig>();
  /** The position in the trace at which each hub got its present disk. */
  readonly #diskSince = new Map<HubId, number>();

  /** Without `seeds`, each node has only its parent as a seed. */
  constructor(hubs: readonly WorldHub[], seeds?: readonly HubId[]) {
    this.world = new HubWorld(hubs);
    this.api = new Applier(this.world);
    for (const [id, { config, self }] of this.world.hubs) {
      const seedUrls = (seeds ?? (self.parent === null ? [] : [self.parent])).map(urlOf);
      const hub = { ...self, address: urlOf(id) };
      this.#configs.set(id, { ...config, hub, seeds: [], above: [], named: [id], seedUrls });
      this.world.kill(id);
    }
    this.world.run(0);
  }

  setSeeds(id: HubId, seeds: readonly HubId[]): this {
    this.#configs.set(id, { ...(this.#configs.get(id) as HubConfig), seedUrls: seeds.map(urlOf) });
    return this;
  }

  setThreshold(threshold: number): this {
    for (const [id, config] of this.#configs)
      this.#configs.set(id, { ...config, consensus: { ...config.consensus, threshold } });
    return this;
  }

  start(...ids: HubId[]): this {
    return this.boot(...ids).cutOff(...this.world.island);
  }

  /** Unlike `start`, lets no time pass. */
  boot(...ids: HubId[]): this {
    const { world } = this;
    for (const id of ids) {
      const config = this.#configs.get(id) as HubConfig;
      world.boot(id, this.#diskOf(id), world.now, { config });
    }
    return this;
  }

  /** Separates these hubs from the rest, introduces the seeds that can be reached, and lets the hubs settle. */
  cutOff(...ids: HubId[]): this {
    this.world.island = new Set(ids);
    return this.meet(20_000);
  }

  /** Introduces the seeds that can be reached, and lets the time pass. */
  meet(forMs: number): this {
    const { world } = this;
    for (const [id, { config }] of world.hubs)
      for (const [other, { self }] of world.hubs)
        if (config.seedUrls?.includes(self.address) && world.island.has(id) === world.island.has(other))
          world.introduce(id, self);
    world.run(forMs);
    return this;
  }

  stop(...ids: HubId[]): this {
    for (const id of ids) this.world.kill(id);
    this.world.run(3_000);
    return this;
  }

  /** Stops each hub as a node does after SIGTERM. */
  signal(...ids: HubId[]): this {
    return this.#leave(ids, true);
  }

  shutDown(...ids: HubId[]): this {
    return this.#leave(ids, false);
  }

  #leave(ids: readonly HubId[], keepsVote: boolean): this {
    for (const id of ids) {
      while (answerOf(this.api.ask(id, { kind: "shutdown", keepsVote })).state !== "left") this.world.run(200);
      this.world.kill(id);
    }
    return this;
  }

  loseDisks(...ids: HubId[]): this {
    this.stop(...ids);
    for (const id of ids) this.swapDisk(id);
    return this;
  }

  /** Unlike `loseDisks`, lets no time pass. */
  swapDisk(id: HubId): this {
    this.world.kill(id);
    this.#diskSince.set(id, this.world.trace.length);
    return this;
  }

  /** Boots the machine of a stopped hub, without starting the hub. */
  reboot(id: HubId): this {
    this.#configs.set(id, { ...(this.#configs.get(id) as HubConfig), diskSince: this.world.now });
    return this;
  }

  /** Returns a function that starts the stopped hub with its disk as it is now, and cuts off the given hubs. */
  copyDisk(id: HubId): (...island: HubId[]) => this {
    const boot = this.snapshot(id);
    return (...island) => boot().cutOff(...island);
  }

  /** Unlike `copyDisk`, the returned function lets no time pass. */
  snapshot(id: HubId): (isRebooted?: boolean) => this {
    const stored = this.#diskOf(id);
    const earlier = this.#configs.get(id) as HubConfig;
    return (isRebooted = true) => {
      const config = isRebooted ? (this.reboot(id).#configs.get(id) as HubConfig) : earlier;
      this.world.boot(id, stored, this.world.now, { config });
      return this;
    };
  }

  #diskOf(id: HubId): StoredState {
    const steps = this.world.trace.slice(this.#diskSince.get(id)).filter(({ hub }) => hub === id);
    return storedAfter(steps.flatMap(({ effects }) => effects));
  }

  lineage(id: HubId, group = "global"): number | undefined {
    return this.world.hubs.get(id)?.agreement.of(group)?.lineage;
  }

  health(id: HubId): string {
    const { status, details } = answerOf(this.api.ask(id, { kind: "health" })).checks.consensus_manager;
    return `${status}: ${details}`;
  }

  put(id: HubId, key: string, group = "global"): number {
    const reply = this.api.ask(id, { kind: "state-put", group, key, value: id });
    return reply.ok ? reply.status : reply.problem.status;
  }

  get(id: HubId, key: string, group = "global"): number {
    const reply = this.api.ask(id, { kind: "state-get", group, key, consistency: "linearizable" });
    return reply.ok ? reply.status : reply.problem.status;
  }
}
