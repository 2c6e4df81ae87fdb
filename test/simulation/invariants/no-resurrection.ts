/** Once a hub has seen a cluster's tombstone, only a later registration may replace it. */
import type { HubId } from "../../../hub-core/base/types.ts";
import { numberAt } from "../../../hub-core/catalog/registry/records/own-log.ts";
import { Violation } from "../failure.ts";
import type { World } from "../world.ts";
import type { Invariant } from "./invariant.ts";

interface Grave {
  readonly incarnation: number;
  /** The last registration that was removed. A tombstone of an older protocol ends those up to its own time. */
  readonly registration: number;
  readonly origin: HubId;
  readonly seq: number;
}

export function noResurrection(): Invariant {
  const name = "no-resurrection";
  /** The highest deleted incarnation, by `hub/run` and cluster. */
  const buried = new Map<string, Map<string, Grave>>();
  return {
    name,
    // A hub that becomes lean drops the tombstones of other regions, and answers nobody from its catalog.
    afterStep: ({ hub, effects }) => {
      if (effects.some((effect) => effect.kind === "log" && effect.event === "became_lean"))
        buried.delete(`${hub.id}/${hub.run}`);
    },
    onLogs: (hub, { logOf, catalog }, world, changed) => {
      const key = `${hub.id}/${hub.run}`;
      const graves = buried.getOrInsertComputed(key, () => new Map<string, Grave>());
      for (const origin of changed) {
        for (const { body, seq } of logOf(origin)) {
          if (body.kind !== "tombstone" || body.incarnation < (graves.get(body.clusterId)?.incarnation ?? 0)) continue;
          graves.set(body.clusterId, {
            incarnation: body.incarnation,
            registration: body.removal?.registration ?? body.deletedAt,
            origin,
            seq,
          });
        }
      }
      for (const [clusterId, { incarnation, registration, origin, seq }] of graves) {
        const standing = catalog.cluster(clusterId);
        if (!standing || standing.record.incarnation > incarnation || isFromLostDisk(world, origin, seq)) continue;
        if (standing.record.registeredAt > registration) continue;
        throw new Violation(
          name,
          `${clusterId} stands at ${hub.id} with incarnation ${standing.record.incarnation}, buried up to ${incarnation}`,
        );
      }
    },
  };
}

/** The hub may overwrite such a tombstone before it recovers it. The workloads check that the removal holds in the end. */
function isFromLostDisk(world: World, origin: HubId, seq: number): boolean {
  const { epoch = 0, identity } = world.hub(origin)?.storage ?? {};
  return epoch > 0 && (!identity || seq <= numberAt(identity.firstStartedAt));
}
