/**
 * After a coordinator's failover time has passed without other faults, all live hubs have each other's records and
 * agree on membership, and no failed hub owns a cluster.
 */
import { type DurationMs, downGroupOf, type HubId, type Millis } from "../../../hub-core/base/types.ts";
import { failoverBound } from "../bounds.ts";
import { dueAt } from "../convergence.ts";
import { Violation } from "../failure.ts";
import type { Insight } from "../machine.ts";
import type { SimHub } from "../sim-hub.ts";
import type { World } from "../world.ts";
import type { Invariant } from "./invariant.ts";

const NAME = "region-stays-joined";
/** Records older than this must have reached every hub. */
const LAG_MS: DurationMs = 6_000;

export function regionStaysJoined(): Invariant {
  const startedAt = new Map<HubId, Millis>();
  const written: { readonly at: Millis; readonly logs: ReadonlyMap<HubId, number> }[] = [];
  return {
    name: NAME,
    afterStep: ({ hub, event }, world) => {
      if (event.kind === "start") startedAt.set(hub.id, world.clock.now);
    },
    onSample: (observer, insight, world) => {
      const { now } = world.clock;
      const bound = Math.max(...world.hubs.map(({ config }) => failoverBound(config)));
      const quiet = (since: Millis) => now - since > bound;
      const dead = world.hubs.filter((hub) => !hub.alive);
      const living = world.hubs.filter((hub) => hub.alive);
      remember(world, written);
      const atPeace =
        dead.some(({ identity }) => identity.tier !== "local") &&
        dead.every(({ death }) => death !== null && quiet(death.at)) &&
        living.every((hub) => quiet(hub.calmSince) && quiet(startedAt.get(hub.id) ?? now)) &&
        canElect(world);
      if (!atPeace) return;
      world.marks.reach("failover:judged");
      const old = written[0];
      if (old && now - old.at >= LAG_MS) judgeLogs(world, observer, insight, living, old.logs);
      judgeHubs(observer, insight, living, dead);
    },
  };
}

function remember(world: World, written: { at: Millis; logs: ReadonlyMap<HubId, number> }[]): void {
  const { now } = world.clock;
  if (now - (written.at(-1)?.at ?? Number.NEGATIVE_INFINITY) < 1_000) return;
  const logs = world.hubs.map((hub) => [hub.id, world.inspect(hub)?.store.completeTo(hub.id) ?? 0] as const);
  written.push({ at: now, logs: new Map(logs) });
  while ((written[1]?.at ?? now) <= now - LAG_MS) written.shift();
}

/** More than half of every group lives. */
function canElect(world: World): boolean {
  return world.hubs
    .filter(({ identity }) => downGroupOf(identity) !== null)
    .map((parent) => world.hubs.filter((hub) => hub === parent || hub.identity.parent === parent.id))
    .every((group) => group.filter((hub) => hub.alive).length > group.length / 2);
}

function judgeLogs(
  world: World,
  observer: SimHub,
  insight: Insight,
  living: readonly SimHub[],
  logs: ReadonlyMap<HubId, number>,
): void {
  for (const { id } of living) {
    const here = insight.store.completeTo(id);
    const there = dueAt(insight, world, id, logs.get(id) ?? 0);
    if (here < there) throw new Violation(NAME, `${observer.id} has ${id} up to ${here}, written up to ${there}`);
  }
}

function judgeHubs(
  observer: SimHub,
  { catalog, isLean }: Insight,
  living: readonly SimHub[],
  dead: readonly SimHub[],
): void {
  const states = [...living.map(({ id }) => [id, "alive"] as const), ...dead.map(({ id }) => [id, "failed"] as const)];
  for (const [id, state] of states) {
    const taken = catalog.hub(id)?.state ?? "unknown";
    if (taken !== state) throw new Violation(NAME, `${observer.id} takes ${id} for ${taken}, it is ${state}`);
  }
  for (const { identity } of dead) {
    if (identity.tier === "local" || catalog.coordinatorOf(identity.hubId) !== null) continue;
    throw new Violation(NAME, `for ${observer.id} nobody acts in place of ${identity.hubId}`);
  }
  const gone = new Set(dead.map(({ id }) => id));
  for (const { owner, record } of catalog.clusters()) {
    // A lean hub does not see an adoption by another region.
    if (isLean) break;
    if (gone.has(owner)) throw new Violation(NAME, `${record.clusterId} is still ${owner}'s for ${observer.id}`);
  }
}
