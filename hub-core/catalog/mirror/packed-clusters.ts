/**
 * Stores an edge's clusters as packed bytes. Objects would need 14 times as much memory, and an isolate has only 128
 * MB. Records are decoded on demand. Routing decisions read the router's own tables instead.
 */
import type { ClusterView } from "../../base/machine/catalog-view.ts";
import type { ClusterId } from "../../base/types.ts";
import { hashBytes } from "../../base/wire/bytes.ts";
import {
  type ClusterRecord,
  coordinates,
  ID_BYTES,
  id,
  load,
  type OfferedService,
  rtt,
} from "../../base/wire/catalog.ts";
import { bool, encode, nullable, struct, uint } from "../../base/wire/codec.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import type { ClusterStore } from "./held-clusters.ts";
import { clusterBody } from "./items.ts";
import { type Key, KeyIndex } from "./key-index.ts";
import { RowList } from "./row-list.ts";
import { SharedParts } from "./shared-parts.ts";
import { SELF, SharedTexts, SharingReader, SharingWriter } from "./shared-texts.ts";

/** Fields that differ between otherwise identical clusters. The remaining fields are deduplicated. */
const own = struct({
  owner: id,
  vouched: bool,
  coordinates,
  checkRttMs: nullable(rtt),
  incarnation: uint,
  stateSince: uint,
  updatedAt: uint,
  load,
});
const ownOfService = struct({ load, demand: load });

const NOTHING_OWN = {
  clusterId: "",
  coordinates: { latitude: 0, longitude: 0 },
  checkRttMs: null,
  incarnation: 0,
  stateSince: 0,
  updatedAt: 0,
  load: 0,
} satisfies Partial<ClusterRecord>;
const LEAST_BYTES = 4_096;
const GROWTH = 1.05;

export class PackedClusters implements ClusterStore {
  readonly #texts = new SharedTexts();
  readonly #alike = new SharedParts();
  readonly #writer = new SharingWriter(this.#texts, NEWEST_VERSION);
  /** Byte offset of each row, which consists of a key followed by a record. */
  readonly #starts = new RowList();
  readonly #lengths = new RowList();
  readonly #vacant: number[] = [];
  readonly #offering = new Map<string, RowList>();
  readonly #index = new KeyIndex({
    hashOf: (row) => hashBytes(this.#bytes, this.#starts.at(row), this.#keyBytes(row)),
    isAt: (row, key) => this.#isAt(this.#starts.at(row), key),
  });
  #bytes = new Uint8Array(LEAST_BYTES);
  #end = 0;
  /** Bytes occupied by replaced or deleted records. */
  #dead = 0;
  /** A snapshot may still read the bytes before this offset, so they are not overwritten. */
  #frozen = 0;

  get(clusterId: ClusterId): ClusterView | undefined {
    const row = this.#index.find(keyOf(clusterId));
    return row < 0 ? undefined : this.#read(row);
  }

  *values(): Iterable<ClusterView> {
    for (let row = 0; row < this.#starts.size; row++) if (this.#lengths.at(row) > 0) yield this.#read(row);
  }

  /** Copies only the rows' offsets. */
  snapshot(service?: string): Iterable<ClusterView> {
    const starts = new RowList();
    const rows = service === undefined ? null : (this.#offering.get(service) ?? new RowList());
    for (let i = 0; i < (rows ?? this.#starts).size; i++) {
      const row = rows?.at(i) ?? i;
      if (this.#lengths.at(row) > 0) starts.add(this.#starts.at(row));
    }
    this.#frozen = this.#end;
    return this.#decodeEach(this.#bytes, starts);
  }

  *#decodeEach(bytes: Uint8Array, starts: RowList): Iterable<ClusterView> {
    for (let i = 0; i < starts.size; i++)
      yield this.#decode(new SharingReader(this.#texts, bytes.subarray(starts.at(i)), NEWEST_VERSION));
  }

  services(): Iterable<string> {
    return this.#offering.keys();
  }

  *offering(service: string): Iterable<ClusterView> {
    const rows = this.#offering.get(service);
    for (let i = 0; i < (rows?.size ?? 0); i++) yield this.#read(rows?.at(i) as number);
  }

  put(view: ClusterView): void {
    const key = keyOf(view.record.clusterId);
    const known = this.#index.find(key);
    const before = known < 0 ? [] : this.#read(known).record.services;
    const row = known < 0 ? this.#vacantRow() : known;
    this.#write(row, key.bytes, view);
    if (known < 0) this.#index.add(row);
    this.#reindex(row, before, view.record.services);
  }

  delete(clusterId: ClusterId): void {
    const key = keyOf(clusterId);
    const row = this.#index.find(key);
    if (row < 0) return;
    this.#reindex(row, this.#read(row).record.services, []);
    this.#index.remove(key);
    this.#dead += this.#lengths.at(row);
    this.#lengths.set(row, 0);
    this.#vacant.push(row);
  }

  #readerAt(row: number): SharingReader {
    return new SharingReader(this.#texts, this.#bytes.subarray(this.#starts.at(row), this.#end), NEWEST_VERSION);
  }

  #read(row: number): ClusterView {
    return this.#decode(this.#readerAt(row));
  }

  #decode(reader: SharingReader): ClusterView {
    const clusterId = reader.writtenOut();
    const { owner, vouched, ...mine } = own.read(reader);
    const record = clusterBody.read(this.#alike.read(reader, this.#texts));
    const services = record.services.map((service) => ({ ...service, ...ownOfService.read(reader) }));
    const endpoints = record.endpoints.map(({ url, weight }) => ({ url: url.replaceAll(SELF, clusterId), weight }));
    return { owner, vouched, record: Object.assign(record, { clusterId, ...mine, services, endpoints }) };
  }

  #write(row: number, key: Uint8Array, { owner, vouched, record }: ClusterView): void {
    const writer = this.#writer;
    const endpoints = record.endpoints.map(({ url, weight }) => ({
      url: url.replaceAll(record.clusterId, SELF),
      weight,
    }));
    const services = record.services.map((service) => ({ ...service, load: 0, demand: 0 }));
    writer.cut(0);
    writer.raw(key);
    own.write(writer, { owner, vouched, ...record });
    this.#alike.write(writer, (part) => clusterBody.write(part, { ...record, ...NOTHING_OWN, services, endpoints }));
    for (const service of record.services) ownOfService.write(writer, service);
    const bytes = writer.finish();
    if (bytes.length !== this.#lengths.at(row) || this.#starts.at(row) < this.#frozen) this.#place(row, bytes.length);
    this.#bytes.set(bytes, this.#starts.at(row));
  }

  /** Allocates space for the row at the end of the buffer. */
  #place(row: number, length: number): void {
    this.#dead += this.#lengths.at(row);
    this.#lengths.set(row, 0);
    if (this.#end + length > this.#bytes.length) this.#move(length);
    this.#starts.set(row, this.#end);
    this.#lengths.set(row, length);
    this.#end += length;
  }

  /** Copies the live records into a new buffer with room for `more` bytes. */
  #move(more: number): void {
    const moved = new Uint8Array(Math.ceil((this.#end - this.#dead + more) * GROWTH) + LEAST_BYTES);
    this.#frozen = 0;
    if (this.#dead === 0) {
      moved.set(this.#bytes.subarray(0, this.#end));
      this.#bytes = moved;
      return;
    }
    let end = 0;
    for (let row = 0; row < this.#starts.size; row++) {
      const start = this.#starts.at(row);
      const length = this.#lengths.at(row);
      moved.set(this.#bytes.subarray(start, start + length), end);
      this.#starts.set(row, end);
      end += length;
    }
    this.#bytes = moved;
    this.#end = end;
    this.#dead = 0;
  }

  #vacantRow(): number {
    const row = this.#vacant.pop();
    if (row !== undefined) return row;
    this.#starts.add(0);
    this.#lengths.add(0);
    return this.#starts.size - 1;
  }

  #reindex(row: number, before: readonly OfferedService[], after: readonly OfferedService[]): void {
    if (before.length === after.length && before.every(({ name }, i) => name === after[i]?.name)) return;
    for (const { name } of before) {
      const rows = this.#offering.get(name);
      rows?.remove(row);
      if (rows?.size === 0) this.#offering.delete(name);
    }
    for (const { name } of after) {
      const rows = this.#offering.get(name) ?? new RowList();
      this.#offering.set(name, rows);
      rows.add(row);
    }
  }

  /** Size of the id including its length prefix, which takes two bytes only for ids of maximum length. */
  #keyBytes(row: number): number {
    const length = this.#bytes[this.#starts.at(row)] as number;
    return length < ID_BYTES ? 1 + length : 2 + ID_BYTES;
  }

  #isAt(start: number, key: Uint8Array): boolean {
    for (let i = 0; i < key.length; i++) if (this.#bytes[start + i] !== key[i]) return false;
    return true;
  }
}

function keyOf(clusterId: ClusterId): Key {
  const bytes = encode(id, clusterId, NEWEST_VERSION);
  return { bytes, hash: hashBytes(bytes, 0, bytes.length) };
}
