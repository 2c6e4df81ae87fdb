/** The in-memory log of one replica, starting after its snapshot. Callers must persist their changes. */
import { SharedValues } from "../../../base/json/shared-values.ts";
import { type GroupId, invariant, type Millis } from "../../../base/types.ts";
import { hashBytes, sameBytes } from "../../../base/wire/bytes.ts";
import { DecodeError } from "../../../base/wire/codec.ts";
import {
  type Configuration,
  decodeEntry,
  decodeSnapshot,
  type Entry,
  encodeEntry,
  type Snapshot,
} from "../../../base/wire/log.ts";

export interface LogEntry {
  readonly entry: Entry;
  /** The encoded entry, as it is stored and sent. */
  readonly bytes: Uint8Array<ArrayBuffer>;
}

/** Cache of recently decoded entries. Replicas in one isolate share it when they receive or load the same entries. */
const sharedEntries = new SharedValues<LogEntry>({
  maxValues: 1_000,
  maxBytes: 262_144,
  sizeOf: ({ bytes }) => bytes.length,
});
/** Cache of encoded entries shared by the replicas in one isolate. It holds about one uncompacted log. */
const sharedBytes = new SharedValues<Uint8Array<ArrayBuffer>>({
  maxValues: 4_096,
  maxBytes: 2 * 1_048_576,
  sizeOf: ({ length }) => length,
});

export function logEntry(entry: Entry): LogEntry {
  return { entry, bytes: encodeEntry(entry) };
}

/**
 * Decodes an entry, sharing the result between the replicas in this isolate to save CPU and memory. Locally created
 * entries bypass the cache, because other replicas must see exactly what the bytes decode to.
 */
export function readLogEntry(encoded: Uint8Array): LogEntry | DecodeError {
  const hash = hashBytes(encoded, 0, encoded.length);
  const known = sharedEntries.find(hash, ({ bytes }) => sameBytes(bytes, encoded));
  if (known) return known;
  const entry = decodeEntry(encoded);
  if (entry instanceof DecodeError) return entry;
  const bytes =
    sharedBytes.find(hash, (held) => sameBytes(held, encoded)) ?? sharedBytes.keep(hash, new Uint8Array(encoded));
  return sharedEntries.keep(hash, { entry, bytes });
}

/** The configuration of a replica that has not joined its group yet. */
export const NO_CONFIGURATION: Configuration = { voters: [], outgoing: null, learners: [], threshold: 0 };

const NO_COMMANDS: Entry["body"] = { kind: "commands", commands: [] };

export class RaftLog {
  /** Metadata of the last entry that the snapshot covers. The index is 0 if there is no snapshot. */
  #base: Omit<Snapshot, "data"> = { index: 0, term: 0, at: 0, configuration: NO_CONFIGURATION };
  #entries: LogEntry[] = [];
  #bytes = 0;
  /** Configuration entries, oldest first. The last one applies even before it is committed (Raft thesis §4.1). */
  #configurations: { readonly index: number; readonly configuration: Configuration }[] = [];

  get snapshotIndex(): number {
    return this.#base.index;
  }

  get snapshotTerm(): number {
    return this.#base.term;
  }

  /** Timestamp of the last entry that the snapshot covers. */
  get snapshotAt(): Millis {
    return this.#base.at;
  }

  get lastIndex(): number {
    return this.#base.index + this.#entries.length;
  }

  get lastTerm(): number {
    return this.#entries.at(-1)?.entry.term ?? this.#base.term;
  }

  /** Timestamp of the last entry. */
  get lastAt(): Millis {
    return this.#entries.at(-1)?.entry.at ?? this.#base.at;
  }

  /** Total size of the entries after the snapshot. */
  get bytes(): number {
    return this.#bytes;
  }

  get length(): number {
    return this.#entries.length;
  }

  get configuration(): Configuration {
    return this.#configurations.at(-1)?.configuration ?? this.#base.configuration;
  }

  get configurationIndex(): number {
    return this.#configurations.at(-1)?.index ?? this.#base.index;
  }

  configurationAt(index: number): Configuration {
    const found = this.#configurations.findLast((one) => one.index <= index);
    return found?.configuration ?? this.#base.configuration;
  }

  /** Returns undefined if the index is beyond the log or was compacted. */
  termAt(index: number): number | undefined {
    if (index === this.#base.index) return this.#base.term;
    return this.entry(index)?.entry.term;
  }

  entry(index: number): LogEntry | undefined {
    return this.#entries[index - this.#base.index - 1];
  }

  /** Returns entries starting at `from`, within both limits. The first entry may exceed `maxBytes`. */
  slice(from: number, maxEntries: number, maxBytes: number): LogEntry[] {
    const found: LogEntry[] = [];
    let bytes = 0;
    for (let index = from; found.length < maxEntries; index++) {
      const next = this.entry(index);
      if (!next) break;
      bytes += next.bytes.length;
      if (found.length > 0 && bytes > maxBytes) break;
      found.push(next);
    }
    return found;
  }

  append(added: LogEntry): number {
    const { entry, bytes } = added;
    invariant(entry.term >= this.lastTerm, "terms never go back in a log");
    this.#entries.push(added);
    this.#bytes += bytes.length;
    if (entry.body.kind === "configuration") {
      this.#configurations.push({ index: this.lastIndex, configuration: entry.body.configuration });
    }
    return this.lastIndex;
  }

  /** Frees the decoded commands of an applied entry. Its bytes are kept for replication. */
  applied(index: number): void {
    const found = this.entry(index);
    if (found?.entry.body.kind !== "commands") return;
    const { term, at } = found.entry;
    this.#entries[index - this.#base.index - 1] = { entry: { term, at, body: NO_COMMANDS }, bytes: found.bytes };
  }

  /** Deletes the entries at and after index `from`. */
  truncate(from: number): void {
    invariant(from > this.#base.index, "a snapshot is never truncated");
    for (const dropped of this.#entries.splice(from - this.#base.index - 1)) this.#bytes -= dropped.bytes.length;
    this.#configurations = this.#configurations.filter(({ index }) => index < from);
  }

  /**
   * Returns the highest index up to `from` whose term is at most `term`. Two diverged logs can match no later than
   * there (Raft §5.3).
   */
  lastOfTermUpTo(term: number, from: number): number {
    let index = Math.min(from, this.lastIndex);
    while (index > this.#base.index && (this.termAt(index) as number) > term) index -= 1;
    return index;
  }

  /** Returns the metadata of a snapshot that covers the entries up to `index`. */
  headAt(index: number): Omit<Snapshot, "data"> {
    if (index === this.#base.index) return this.#base;
    const last = this.entry(index);
    invariant(last !== undefined, "a snapshot stands for entries that are there");
    return { index, term: last.entry.term, at: last.entry.at, configuration: this.configurationAt(index) };
  }

  /** Discards the entries up to `upTo` and returns the metadata of the snapshot that replaces them. */
  compact(upTo: number): Omit<Snapshot, "data"> {
    const base = this.headAt(upTo);
    for (const dropped of this.#entries.splice(0, upTo - this.#base.index)) this.#bytes -= dropped.bytes.length;
    this.#configurations = this.#configurations.filter(({ index }) => index > upTo);
    this.#base = base;
    return base;
  }

  /** Installs a snapshot. Later entries are kept only if the log contains the snapshot's last entry. */
  install({ index, term, at, configuration }: Omit<Snapshot, "data">): void {
    if (this.termAt(index) === term && index > this.#base.index) {
      this.compact(index);
      return;
    }
    this.#entries = [];
    this.#bytes = 0;
    this.#configurations = [];
    this.#base = { index, term, at, configuration };
  }
}

export interface StoredEntries {
  readonly snapshot: Uint8Array | null;
  readonly entries: readonly { readonly index: number; readonly bytes: Uint8Array }[];
}

/** Loads a stored log. Throws if it is corrupt, because the replica cannot continue safely. */
export function loadLog(group: GroupId, stored: StoredEntries): { log: RaftLog; snapshot: Snapshot | null } {
  const log = new RaftLog();
  const snapshot = stored.snapshot === null ? null : decodeSnapshot(stored.snapshot);
  if (snapshot instanceof DecodeError) throw new Error(`the snapshot of ${group} cannot be read: ${snapshot.message}`);
  if (snapshot) log.install(snapshot);
  for (const { index, bytes } of stored.entries) {
    if (index <= log.snapshotIndex) continue;
    invariant(index === log.lastIndex + 1, "a stored log has no gap");
    const entry = readLogEntry(bytes);
    if (entry instanceof DecodeError) throw new Error(`entry ${index} of ${group} cannot be read: ${entry.message}`);
    log.append(entry);
  }
  return { log, snapshot };
}
