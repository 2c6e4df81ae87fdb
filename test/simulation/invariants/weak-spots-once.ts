/** WHATIF-7 to WHATIF-9: a weak spot is announced only if the catalog shows it, and not again within an hour. */

import type { Splits } from "../../../hub-core/base/config/hub-config.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { ClusterRecord } from "../../../hub-core/base/wire/catalog.ts";
import { armsOf } from "../../../hub-core/catalog/routing/index.ts";
import { causeOf } from "../../../hub-core/catalog/routing/splits.ts";
import { Violation } from "../failure.ts";
import type { SimHub } from "../sim-hub.ts";
import type { World } from "../world.ts";
import { type Invariant, isForgotten } from "./invariant.ts";

const HOUR_MS = 3_600_000;

interface Announced {
  readonly by: SimHub;
  readonly at: Millis;
  readonly skippedMs: DurationMs;
  /** The announcer's disk, and the position in its log up to which a hub must have read to know. */
  readonly epoch: number;
  readonly sequence: number;
}

export function weakSpotsOnce(): Invariant {
  const name = "weak-spots-once";
  const announced = new Map<string, Announced>();
  return {
    name,
    afterStep: (step, world) => {
      const { hub, effects } = step;
      for (const effect of effects) {
        if (effect.kind !== "log" || effect.event !== "weak_spot_found" || isForgotten(step)) continue;
        const { namespace, service, loss, load, summary } = effect.fields;
        // Failed clusters count too, because their incident reports them.
        const inspected = world.inspect(hub);
        const places = [...(inspected?.catalog.clustersOffering(String(service)) ?? [])]
          .filter((cluster) => !isStopped(inspected?.splits() ?? {}, cluster.record, String(service)))
          .map(({ record }) => record)
          .filter((record) => record.namespace === namespace && !["draining", "maintenance"].includes(record.state))
          .map(({ region, clusterId }) => (loss === "region" ? region : clusterId));
        if (load === null && new Set(places).size > 1)
          throw new Violation(name, `${hub.id} said "${summary}", but knows ${places.join(", ")}`);
        const spot = `${namespace}/${service} ${load === null ? loss : "overload"}`;
        const last = announced.get(spot);
        const { skippedMs, clock } = world;
        if (last && mustKnow(world, hub, last) && clock.now - last.at + skippedMs - last.skippedMs < HOUR_MS)
          throw new Violation(name, `${hub.id} said "${summary}" again after ${last.by.id}`);
        const sequence = inspected?.store.vector().get(hub.id) ?? 0;
        announced.set(spot, { by: hub, at: clock.now, skippedMs, epoch: hub.storage.epoch, sequence });
      }
    },
  };
}

/** A hub is excused only if it lacks the record of the announcement, and a fault explains that. */
function mustKnow(world: World, hub: SimHub, { by, at, epoch, sequence }: Announced): boolean {
  if (by.storage.epoch !== epoch) return false;
  const hasRecord = hub === by || (world.inspect(hub)?.store.vector().get(by.id) ?? 0) >= sequence;
  return hasRecord || world.hubs.every(({ calmSince }) => calmSince < at);
}

function isStopped(splits: Splits, { namespace, services }: ClusterRecord, service: string): boolean {
  const arms = armsOf(splits, namespace, service) ?? [];
  return services.some((each) => each.name === service && causeOf(arms, each) === "stopped");
}
