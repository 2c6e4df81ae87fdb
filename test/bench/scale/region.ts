/**
 * One region and the global hub in the simulator. The hubs of the other regions do not run. The global hub publishes their
 * records as if it had received them, so they reach the region by gossip.
 */

import { MAX_AUDITED } from "../../../hub-core/base/wire/audit-records.ts";
import { type RecordBody, type Rumor, recordBody, recordKeys } from "../../../hub-core/base/wire/catalog.ts";
import { decode, encode } from "../../../hub-core/base/wire/codec.ts";
import type { Priority } from "../../../hub-core/base/wire/record-kind.ts";
import { NEWEST_VERSION } from "../../../hub-core/base/wire/versions.ts";
import { FEATURES } from "../../../hub-core/features.ts";
import type { AnyFeature } from "../../../hub-core/hub/feature.ts";
import type { Hub } from "../../../hub-core/hub/index.ts";
import { hubsWith } from "../../simulation/hub-kind.ts";
import type { SimHub } from "../../simulation/sim-hub.ts";
import { federation, withLeanHubs } from "../../simulation/topology.ts";
import { Trace } from "../../simulation/trace.ts";
import { World } from "../../simulation/world.ts";
import { Meter } from "./meter.ts";
import { clusterOf, idOf, publishedBy, type Size } from "./population.ts";

const TTL_MS = 3_600_000;
const SETTLE_MS = 10_000;
const POLL_MS = 250;
const MAX_POLLS = 4_000;
/** A hub with 100 clusters publishes each drifting load this often (REG-99). */
const LOAD_EVERY_MS = 200_000;

export class Region {
  readonly world: World;
  readonly meter = new Meter();
  readonly #size: Size;
  readonly #global: SimHub;
  /** The last sequence number of each foreign hub. */
  readonly #seqs = new Map<string, number>();
  readonly #unsent: Rumor[] = [];
  #foreign = 0;
  clusters = 0;

  /** `locals` is the number of the region's local hubs that run. */
  constructor(size: Size, locals = size.locals) {
    this.#size = size;
    const relay: Omit<AnyFeature, "name"> & { readonly name: string } = {
      ...{ name: "abroad", needs: [], records: [], requests: {}, open: () => null },
      review: ({ self }, ctx) => {
        if (self.tier !== "global") return;
        for (const rumor of this.#unsent.splice(0)) ctx.notify({ kind: "rumor-applied", rumor, from: null, hops: 1 });
      },
    };
    const topology = withLeanHubs(federation(2 + locals, "responsive", 1));
    const kind = this.meter.timing(hubsWith([...FEATURES, relay as AnyFeature]));
    this.world = new World({ seed: 1, topology, kind, trace: new Trace({ keep: 1 }) });
    this.world.answerCheck = () => ({ after: 5, outcome: { kind: "answered", status: 200, latencyMs: 5 } });
    this.#global = this.world.hubs[0] as SimHub;
  }

  get running(): Hub[] {
    return this.world.hubs.flatMap(({ machine }) => (machine ? [machine as Hub] : []));
  }

  start(): void {
    for (const hub of this.world.hubs) this.world.start(hub);
    this.world.run(SETTLE_MS);
  }

  addForeignClusters(): void {
    const { regions, locals, each, abroad = each } = this.#size;
    const { registry, now } = this.#global.machine as Hub;
    const model = registry.catalog.hub((this.world.hubs.at(-1) as SimHub).id)?.record;
    if (!model) throw new Error("The region has not joined the global hub.");
    for (let hub = 0; hub < (regions - 1) * locals; hub++) {
      const region = `region-${Math.floor(hub / locals)}`;
      const origin = `local-${hub}`;
      this.#put(origin, recordKeys.hub, { ...model, region, parent: `regional-${region}` });
      for (let i = 0; i < abroad; i++) {
        const cluster = { ...clusterOf(this.clusters++, model.coordinates), ttlMs: TTL_MS };
        this.#put(origin, recordKeys.cluster(cluster.clusterId), publishedBy(origin, region, cluster, now));
      }
    }
    this.#foreign = this.clusters;
    this.#spread();
  }

  addOwnClusters(): void {
    for (const hub of this.world.hubs.filter(({ identity }) => identity.tier === "local")) {
      for (let i = 0; i < this.#size.each; i++) {
        const cluster = { ...clusterOf(this.clusters++, hub.identity.coordinates), ttlMs: TTL_MS };
        this.world.ask(hub, { kind: "cluster-register", assigned: true, cluster }, () => {});
      }
      this.world.run(POLL_MS);
    }
    this.#spread();
  }

  addForeignAudits(): void {
    const { now: at } = this.#global.machine as Hub;
    let target = 0;
    for (const origin of this.#seqs.keys())
      for (let number = 1; number <= MAX_AUDITED; number++)
        this.#put(origin, recordKeys.audit(number), {
          ...{ kind: "audit", number, action: "cluster.register", target: idOf(target++) },
          ...{ subject: "agent", role: "operator", tokenId: "agent-token", requestId: crypto.randomUUID() },
          ...{ at, until: at, count: 1, unsettled: 0 },
        });
    this.#spread();
  }

  /** Runs for a second, in which the due share of the foreign clusters publishes a new load. */
  changeLoads(): void {
    const random = this.world.random(`loads ${this.world.elapsed}`);
    const { registry, now } = this.#global.machine as Hub;
    for (let i = 0; i < (this.#foreign * 1_000) / LOAD_EVERY_MS; i++) {
      const view = registry.catalog.cluster(idOf(random.below(this.#foreign)));
      if (!view) continue;
      const { owner, record } = view;
      const changed = { ...record, load: Math.round(20 + 20 * random.float()) / 100, updatedAt: now };
      this.#unsent.push(this.#put(owner, recordKeys.cluster(record.clusterId), changed, "bulk"));
    }
    this.world.run(1_000);
  }

  #put(origin: string, key: string, written: RecordBody, priority: Priority = "normal"): Rumor {
    const { registry, now } = this.#global.machine as Hub;
    const store = registry.storeFor(null);
    const seq = (this.#seqs.get(origin) ?? now) + 1;
    this.#seqs.set(origin, seq);
    // A decoded record has the layout of one that a peer sent.
    const body = decode(recordBody, encode(recordBody, written, NEWEST_VERSION), NEWEST_VERSION) as RecordBody;
    const rumor = { origin, seq, key, priority, expiresAt: null, body };
    store.apply(rumor, origin, now);
    store.completeUpTo(origin, seq);
    return rumor;
  }

  #spread(): void {
    const hasAll = ({ registry }: Hub): boolean =>
      registry.status().catalog.clusters === this.clusters &&
      [...this.#seqs].every(([origin, seq]) =>
        registry.outlines.isLean ? registry.catalog.hub(origin) : registry.storeFor(null).get(origin, seq),
      );
    for (let polls = 0; !this.running.every(hasAll); polls++) {
      if (polls === MAX_POLLS) throw new Error("The records have not reached every hub.");
      this.world.run(POLL_MS);
    }
    this.world.run(SETTLE_MS);
  }
}
