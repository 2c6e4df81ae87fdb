/** Remembers when each owned cluster needs attention, so that a heartbeat or a check recomputes only its own cluster. */
import type { Millis } from "../../../base/types.ts";
import type { OwnedCluster } from "./owned-cluster.ts";

interface Times {
  /** When the cluster must be settled. */
  readonly wakeAt: Millis;
  /** When its next check is due. */
  readonly checkAt: Millis;
}

export class Schedule {
  readonly #times = new Map<OwnedCluster, Times>();
  readonly #changed = new Set<OwnedCluster>();
  readonly #busy = new Set<OwnedCluster>();
  /** Null if it must be searched for again. */
  #earliest: Times | null = null;

  /** Call after adding the cluster, and after every change to it. */
  touch(cluster: OwnedCluster): void {
    this.#changed.add(cluster);
  }

  delete(cluster: OwnedCluster): void {
    this.#times.delete(cluster);
    this.#changed.delete(cluster);
    this.#busy.delete(cluster);
    this.#earliest = null;
  }

  /** The clusters that have a running check, or that want a second opinion or have asked for one. */
  get busy(): ReadonlySet<OwnedCluster> {
    this.#refresh();
    return this.#busy;
  }

  get earliest(): Times {
    this.#refresh();
    if (this.#earliest) return this.#earliest;
    let [wakeAt, checkAt] = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
    for (const times of this.#times.values()) {
      if (times.wakeAt < wakeAt) wakeAt = times.wakeAt;
      if (times.checkAt < checkAt) checkAt = times.checkAt;
    }
    this.#earliest = { wakeAt, checkAt };
    return this.#earliest;
  }

  due(which: keyof Times, now: Millis): OwnedCluster[] {
    const due: OwnedCluster[] = [];
    if (this.earliest[which] > now) return due;
    this.#times.forEach((times, cluster) => {
      if (times[which] <= now) due.push(cluster);
    });
    return due;
  }

  #refresh(): void {
    if (this.#changed.size === 0) return;
    for (const cluster of this.#changed) {
      const { checkers } = cluster;
      const times = { wakeAt: cluster.wakeAt(), checkAt: Math.min(...checkers.map(({ dueAt }) => dueAt)) };
      this.#earliest = this.#earliest && moved(this.#earliest, this.#times.get(cluster), times);
      this.#times.set(cluster, times);
      const isBusy = checkers.some(
        ({ running, secondOpinion: opinion }) =>
          running || (opinion && (opinion.isAsking || opinion.wantedSince !== null)),
      );
      if (isBusy) this.#busy.add(cluster);
      else this.#busy.delete(cluster);
    }
    this.#changed.clear();
  }
}

/** Returns null if the cluster was the earliest, and has become later. */
function moved(earliest: Times, before: Times | undefined, after: Times): Times | null {
  const wasFirst = (which: keyof Times): boolean =>
    before?.[which] === earliest[which] && after[which] > earliest[which];
  if (wasFirst("wakeAt") || wasFirst("checkAt")) return null;
  return { wakeAt: Math.min(earliest.wakeAt, after.wakeAt), checkAt: Math.min(earliest.checkAt, after.checkAt) };
}
