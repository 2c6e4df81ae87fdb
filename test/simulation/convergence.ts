/** Checks whether all hubs agree on membership and on every record. */
import { type DurationMs, downGroupOf, type HubId, type Millis, upGroupOf } from "../../hub-core/base/types.ts";
import { isDetailKey, type Rumor } from "../../hub-core/base/wire/catalog.ts";
import { Kinds } from "../../hub-core/catalog/registry/records/kinds.ts";
import { RECORD_KINDS } from "../../hub-core/features.ts";
import type { Insight } from "./machine.ts";
import type { SimHub } from "./sim-hub.ts";
import type { World } from "./world.ts";

const KINDS = new Kinds(RECORD_KINDS);

/** Records keep being written; what was written this long ago must have arrived. */
const LAG_MS: DurationMs = 3_000;

interface Written {
  readonly at: Millis;
  /** The latest sequence number of each origin's own log. */
  readonly logs: ReadonlyMap<HubId, number>;
}

export class Agreement {
  readonly #world: World;
  readonly #written: Written[] = [];

  constructor(world: World) {
    this.#world = world;
  }

  /**
   * Describes the first disagreement, or returns null. Call it periodically, because it tracks when records were
   * written.
   */
  open(): string | null {
    return this.openInRecords() ?? officesDiffer(this.#world);
  }

  /** Like `open`, but a hub may still act for its coordinator. */
  openInRecords(): string | null {
    const due = this.#due();
    return (
      membersDiffer(this.#world) ??
      (due ? logsLag(this.#world, due) : "nothing was written yet") ??
      clustersDiffer(this.#world)
    );
  }

  #due(): Written | undefined {
    const { now } = this.#world.clock;
    const logs = new Map(
      this.#world.hubs.map((hub) => [hub.id, this.#world.inspect(hub)?.store.vector().get(hub.id) ?? 0]),
    );
    this.#written.push({ at: now, logs });
    while ((this.#written[1]?.at ?? now) <= now - LAG_MS) this.#written.shift();
    const oldest = this.#written[0];
    return oldest && oldest.at <= now - LAG_MS ? oldest : undefined;
  }
}

/** Describes a tombstone that is still unconfirmed, or a record that a hub holds although its origin has removed it. */
export function leftovers(world: World): string | null {
  // A hub that lost its storage cannot void the records from before.
  for (const origin of world.hubs.filter(({ storage }) => storage.epoch === 0)) {
    const logAt = (hub: SimHub): readonly Rumor[] => world.inspect(hub)?.logOf(origin.id) ?? [];
    const own = logAt(origin);
    // The tombstones of a clock that was ahead wait for their time.
    const unconfirmed = own.find(
      ({ body, expiresAt }) =>
        body.kind === "tombstone" && expiresAt === null && body.deletedAt < world.hubNow(origin) - 3 * 86_400_000,
    );
    if (unconfirmed) return `${origin.id} still has an unconfirmed tombstone of ${unconfirmed.key}`;
    const keys = new Set(own.map(({ key }) => key));
    for (const hub of world.hubs) {
      const left = logAt(hub).find(
        ({ key, expiresAt }) => KINDS.at(key).isCompacted && expiresAt === null && !keys.has(key),
      );
      if (left) return `${hub.id} holds ${left.key} of ${origin.id}, which has removed it`;
    }
  }
  return null;
}

/** Every group is led by its own parent again, and nobody is in a group that is not its own. */
function officesDiffer(world: World): string | null {
  for (const hub of world.hubs) {
    const own = [upGroupOf(hub.identity), downGroupOf(hub.identity)];
    for (const group of world.inspect(hub)?.groups.keys() ?? []) {
      if (!own.includes(group)) return `${hub.id} still stands in for its parent in ${group}`;
    }
    for (const { identity } of world.hubs) {
      const told = world.inspect(hub)?.catalog.coordinatorOf(identity.hubId)?.hubId;
      if (told !== identity.hubId)
        return `for ${hub.id} it is ${told ?? "nobody"} who acts in place of ${identity.hubId}`;
    }
  }
  return null;
}

/** In a large region, only the parent and its first two children hold the whole catalog again. */
export function rolesDiffer(world: World): string | null {
  for (const hub of world.hubs) {
    const { tier, parent } = hub.identity;
    const before = world.hubs.filter(({ id, identity }) => identity.parent === parent && id < hub.id);
    const isToBeLean = hub.config.hasLeanHubs === true && tier === "local" && before.length >= 2;
    if (world.inspect(hub)?.isLean !== isToBeLean) return `${hub.id} should be ${isToBeLean ? "lean" : "full"}`;
  }
  return null;
}

/** Returns how far a hub must have a log that was written up to `upTo`. For an outline, that is its last record. */
export function dueAt(insight: Insight | null | undefined, world: World, origin: HubId, upTo: number): number {
  const writer = world.hub(origin);
  if (!writer || !insight?.hasOutlineOf(origin)) return upTo;
  const log = world.inspect(writer)?.logOf(origin) ?? [];
  return log.findLast(({ key, seq }) => seq <= upTo && !isDetailKey(key))?.seq ?? 0;
}

/** Everyone that lives is alive for all members of its groups. */
export function membersDiffer(world: World): string | null {
  const insights = new Map(world.hubs.map((hub) => [hub.id, world.inspect(hub)]));
  for (const hub of world.hubs) {
    const insight = insights.get(hub.id);
    if (!insight) return `${hub.id} is down`;
    for (const [group, { others }] of insight.groups) {
      const views = new Map(others.map((member) => [member.hubId, member]));
      for (const [other, otherInsight] of insights) {
        const there = otherInsight?.groups.get(group);
        if (other === hub.id || !there) continue;
        const seen = views.get(other);
        if (!seen) return `${hub.id} does not know ${other} in ${group}`;
        if (seen.state !== "alive") return `${hub.id} takes ${other} for ${seen.state}`;
        if (seen.incarnation !== there.incarnation)
          return `${hub.id} knows ${other} as incarnation ${seen.incarnation}, it is at ${there.incarnation}`;
      }
    }
  }
  return null;
}

/** Checks that every hub has each origin's log up to the position in `due`. */
function logsLag(world: World, due: Written): string | null {
  for (const hub of world.hubs) {
    const insight = world.inspect(hub);
    const vector = insight?.store.vector();
    for (const [origin, written] of due.logs) {
      const upTo = dueAt(insight, world, origin, written);
      const here = vector?.get(origin) ?? 0;
      if (here < upTo) return `${hub.id} has ${origin} up to ${here}, written up to ${upTo}`;
    }
  }
  return null;
}

/** Everyone sees the same clusters with the same owners, in the same state. A lean hub sees those of its region. */
function clustersDiffer(world: World): string | null {
  const [reference, ...others] = world.hubs;
  if (!reference) return null;
  const clusters = clusterSummary(world, reference);
  for (const hub of others) {
    const insight = world.inspect(hub);
    const due = insight?.isLean ? clusterSummary(world, reference, insight.hasOutlineOf) : clusters;
    const difference = firstDifference(due, clusterSummary(world, hub));
    if (difference) return `${reference.id} and ${hub.id} differ in ${difference}`;
  }
  return null;
}

function clusterSummary(world: World, hub: SimHub, isLeftOut?: (owner: HubId) => boolean): Map<string, string> {
  const summary = new Map<string, string>();
  for (const { owner, record, vouched } of world.inspect(hub)?.catalog.clusters() ?? [])
    if (!isLeftOut?.(owner))
      summary.set(
        record.clusterId,
        `${owner} ${record.incarnation} ${record.state} ${vouched ? "vouched" : "unvouched"}`,
      );
  return summary;
}

function firstDifference(a: ReadonlyMap<string, string>, b: ReadonlyMap<string, string>): string | null {
  for (const [key, value] of a) if (b.get(key) !== value) return `${key}: ${value} against ${b.get(key) ?? "nothing"}`;
  for (const [key, value] of b) if (!a.has(key)) return `${key}: nothing against ${value}`;
  return null;
}
