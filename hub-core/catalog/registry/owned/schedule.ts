/** Remembers when each owned cluster needs attention, so that a heartbeat or a check recomputes only its own cluster. */
import type { Millis } from "../../../base/types.ts";
import { countLeading, SortedList } from "../../view/sorted-list.ts";
import type { OwnedCluster } from "./owned-cluster.ts";

interface Times {
  /** When the cluster must be settled. */
  readonly wakeAt: Millis;
  /** When its next check is due. */
  readonly checkAt: Millis;
}

const NEVER: Millis = Number.POSITIVE_INFINITY;

export class Schedule {
  readonly #queues = { wakeAt: new Queue(), checkAt: new Queue() };
  readonly #changed = new Set<OwnedCluster>();
  readonly #busy = new Set<OwnedCluster>();

  /** Call after adding the cluster, and after every change to it. */
  touch(cluster: OwnedCluster): void {
    this.#changed.add(cluster);
  }

  delete(cluster: OwnedCluster): void {
    this.#queues.wakeAt.set(cluster, NEVER);
    this.#queues.checkAt.set(cluster, NEVER);
    this.#changed.delete(cluster);
    this.#busy.delete(cluster);
  }

  /** The clusters that have a running check, or that want a second opinion or have asked for one. */
  get busy(): ReadonlySet<OwnedCluster> {
    this.#refresh();
    return this.#busy;
  }

  get earliest(): Times {
    this.#refresh();
    return { wakeAt: this.#queues.wakeAt.earliest, checkAt: this.#queues.checkAt.earliest };
  }

  /** Returns at most `limit` clusters, the most overdue first. */
  due(which: keyof Times, now: Millis, limit = Number.POSITIVE_INFINITY): OwnedCluster[] {
    this.#refresh();
    return this.#queues[which].due(now, limit);
  }

  #refresh(): void {
    if (this.#changed.size === 0) return;
    for (const cluster of this.#changed) {
      const { checkers } = cluster;
      this.#queues.wakeAt.set(cluster, cluster.wakeAt());
      this.#queues.checkAt.set(cluster, Math.min(...checkers.map(({ dueAt }) => dueAt)));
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

interface Entry {
  readonly at: Millis;
  readonly cluster: OwnedCluster;
}

class Queue {
  readonly #entries = new Map<OwnedCluster, Entry>();
  readonly #sorted = new SortedList<Entry>((a, b) =>
    a.at === b.at ? a.cluster.record.clusterId < b.cluster.record.clusterId : a.at < b.at,
  );

  get earliest(): Millis {
    return this.#sorted.values[0]?.at ?? NEVER;
  }

  set(cluster: OwnedCluster, at: Millis): void {
    const before = this.#entries.get(cluster);
    if (at === (before?.at ?? NEVER)) return;
    if (before) this.#sorted.delete(before);
    if (at === NEVER) this.#entries.delete(cluster);
    else {
      const entry = { at, cluster };
      this.#entries.set(cluster, entry);
      this.#sorted.add(entry);
    }
  }

  due(now: Millis, limit: number): OwnedCluster[] {
    const { values } = this.#sorted;
    const count = countLeading(values, ({ at }) => at <= now);
    return values.slice(0, Math.min(count, limit)).map(({ cluster }) => cluster);
  }
}
