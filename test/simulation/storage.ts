/** One hub's simulated database. The writes of a step are atomic. */
import type {
  StoredCounts,
  StoredIdentity,
  StoredOutcome,
  StoredRecords,
  StoredVote,
  StoredWrite,
} from "../../hub-core/base/machine/outbox.ts";
import { type GroupId, type HubId, type HubIdentity, unreachable } from "../../hub-core/base/types.ts";
import type { StoredLog, StoredState } from "../../hub-core/hub/contract.ts";
import type { StoredJournal } from "../../hub-core/services/traffic/rows.ts";

interface Log {
  vote: StoredVote | null;
  snapshot: Uint8Array | null;
  readonly entries: Map<number, { readonly bytes: Uint8Array; readonly commit: number }>;
}

export class Storage {
  #identity: StoredIdentity | null = null;
  #counts: StoredCounts | null = null;
  #trafficJournal: StoredJournal | null = null;
  readonly #records = new Map<string, Uint8Array>();
  readonly #peers = new Map<HubId, HubIdentity>();
  readonly #outcomes = new Map<string, StoredOutcome>();
  readonly #logs = new Map<GroupId, Log>();
  /** Number of storage losses. Guarantees from before a loss no longer apply. */
  #epoch = 0;
  #commits = 0;
  #rows = 0;

  get epoch(): number {
    return this.#epoch;
  }

  get identity(): StoredIdentity | null {
    return this.#identity;
  }

  get records(): StoredRecords {
    return this.#records;
  }

  get commits(): number {
    return this.#commits;
  }

  get rowsWritten(): number {
    return this.#rows;
  }

  commit(writes: readonly StoredWrite[]): void {
    if (writes.length === 0) return;
    this.#commits += 1;
    this.#rows += writes.length;
    for (const write of writes) this.#apply(write);
  }

  /** A copy: later commits do not show through. */
  load(): StoredState {
    return {
      identity: this.#identity,
      records: new Map(this.#records),
      peers: [...this.#peers.values()],
      outcomes: new Map(this.#outcomes),
      counts: this.#counts,
      trafficJournal: this.#trafficJournal,
      logs: new Map([...this.#logs].flatMap(([group, log]) => (log.vote ? [[group, loaded(log, log.vote)]] : []))),
    };
  }

  /** Returns a function that puts the present contents back, as a provider does with a snapshot of a disk. */
  snapshot(): () => void {
    const { identity, records, peers, outcomes } = this.load();
    const logs = structuredClone(this.#logs);
    return () => {
      this.lose();
      this.#identity = identity;
      for (const [key, record] of records) this.#records.set(key, record);
      for (const peer of peers) this.#peers.set(peer.hubId, peer);
      for (const [key, outcome] of outcomes) this.#outcomes.set(key, outcome);
      for (const [group, log] of structuredClone(logs)) this.#logs.set(group, log);
    };
  }

  lose(): void {
    this.#identity = null;
    this.#counts = null;
    this.#trafficJournal = null;
    this.#records.clear();
    this.#peers.clear();
    this.#outcomes.clear();
    this.#logs.clear();
    this.#epoch += 1;
  }

  #apply(write: StoredWrite): void {
    switch (write.table) {
      case "identity":
        this.#identity = write.value;
        return;
      case "record":
        if (write.bytes === null) this.#records.delete(write.key);
        else this.#records.set(write.key, write.bytes.slice());
        return;
      case "counts":
        this.#counts = write.value;
        return;
      case "traffic-journal":
        this.#trafficJournal = { ...this.#trafficJournal, ...structuredClone(write.value) };
        return;
      case "peer":
        if (write.value === null) this.#peers.delete(write.hubId);
        else this.#peers.set(write.hubId, write.value);
        return;
      case "outcome":
        if (write.value === null) this.#outcomes.delete(write.key);
        else this.#outcomes.set(write.key, write.value);
        return;
      case "raft-vote":
        if (write.value === null) this.#logs.delete(write.group);
        else this.#log(write.group).vote = write.value;
        return;
      case "raft-entry":
        this.#log(write.group).entries.set(write.index, { bytes: write.bytes.slice(), commit: write.commit });
        return;
      case "raft-commit": {
        const { entries } = this.#log(write.group);
        const entry = entries.get(write.index);
        if (entry) entries.set(write.index, { ...entry, commit: write.index });
        return;
      }
      case "raft-truncate":
        forget(this.#log(write.group), (index) => index >= write.from);
        return;
      case "raft-snapshot":
        this.#log(write.group).snapshot = write.bytes.slice();
        forget(this.#log(write.group), (index) => index <= write.upTo);
        return;
      // The core never reads the archives.
      case "traffic":
      case "uptime":
      case "audit-change":
      case "audit-rejected":
      case "audit-gap":
        return;
      default:
        return unreachable(write);
    }
  }

  #log(group: GroupId): Log {
    let log = this.#logs.get(group);
    if (!log) {
      log = { vote: null, snapshot: null, entries: new Map() };
      this.#logs.set(group, log);
    }
    return log;
  }
}

function forget(log: Log, which: (index: number) => boolean): void {
  for (const index of [...log.entries.keys()]) if (which(index)) log.entries.delete(index);
}

function loaded(log: Log, vote: StoredVote): StoredLog {
  const entries = [...log.entries].map(([index, { bytes }]) => ({ index, bytes })).sort((a, b) => a.index - b.index);
  const commit = Math.max(0, ...[...log.entries.values()].map((entry) => entry.commit));
  return { vote, snapshot: log.snapshot, entries, commit };
}
