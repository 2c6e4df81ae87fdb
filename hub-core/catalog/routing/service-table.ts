/** Keeps one service's candidate table in sync with the catalog by rewriting only the changed rows. */
import type { CatalogView, ClusterSource, ClusterView } from "../../base/machine/catalog-view.ts";
import type { Counters } from "../../base/telemetry/metrics.ts";
import {
  buildCandidateTable,
  type Candidate,
  type CandidateTable,
  candidateOf,
  copyTable,
  reviseAssumedCapacity,
  rowOf,
  sameShape,
  type TableName,
  writeRow,
} from "./candidate-table.ts";
import type { Location } from "./latency-model.ts";

export class ServiceTable {
  readonly #view: CatalogView;
  readonly #clusters: ClusterSource;
  readonly #name: TableName;
  readonly #metrics: Counters;
  readonly #nextRevision: () => number;
  #table: CandidateTable | null = null;
  #version = -1;
  #revision = 0;
  #shape = 0;
  #lent = false;
  #locations: readonly Location[] | null = null;

  constructor(view: CatalogView, name: TableName, metrics: Counters, nextRevision: () => number) {
    this.#nextRevision = nextRevision;
    this.#view = view;
    this.#clusters = view.forRouting ?? view;
    this.#name = name;
    this.#metrics = metrics;
  }

  /** Returns the up-to-date table, or null if no cluster offers the service. */
  current(): CandidateTable | null {
    const { version } = this.#view;
    if (version === this.#version) return this.#table;
    const changed = this.#table?.size ? this.#changedRows() : null;
    if (changed === null) this.#rebuild();
    else if (changed.size > 0) this.#write(changed);
    this.#version = version;
    return this.#table;
  }

  /** Frees the table if it was last used before that catalog version. The next use builds it again. */
  releaseBefore(version: number): void {
    if (this.#version < version) this.#table = null;
  }

  /** Changes whenever a row changes. Unique across all tables of a router. */
  get revision(): number {
    return this.#revision;
  }

  /** Changes whenever the table is rebuilt, or a health check's time or hub changes. */
  get shape(): number {
    return this.#shape;
  }

  /** Marks the table as shared with a reader, so that the next update goes to a copy. */
  lend(): void {
    this.#lent = true;
  }

  /** Returns the table's locations, prepared for predictions. */
  locations(locationAt: (cell: CandidateTable["locations"][number]) => Location): readonly Location[] {
    this.#locations ??= this.#table?.locations.map(locationAt) ?? [];
    return this.#locations;
  }

  /**
   * Returns the candidates that changed since the last update, by row. Returns null if a rebuild is needed, because the
   * journal is too short or a change cannot be applied in place.
   */
  #changedRows(): ReadonlyMap<number, Candidate> | null {
    const table = this.#table;
    const ids = table && this.#view.changedSince(this.#version);
    if (!ids) return null;
    const changed = new Map<number, Candidate>();
    for (const id of ids) {
      const row = rowOf(table, id);
      const cluster = this.#clusters.cluster(id);
      const candidate = cluster ? candidateOf(cluster, this.#name) : null;
      if (row === undefined && candidate === null) continue;
      if (row === undefined || candidate === null) return null;
      const held = table.candidates[row] as Candidate;
      if (held.cluster === candidate.cluster) continue;
      if (!sameShape(held, candidate)) return null;
      changed.set(row, candidate);
    }
    return changed;
  }

  #write(changed: ReadonlyMap<number, Candidate>): void {
    if (this.#table === null) return;
    if (this.#lent) this.#table = copyTable(this.#table);
    this.#lent = false;
    this.#revision = this.#nextRevision();
    let isResized = false;
    for (const [row, candidate] of changed) {
      const held = this.#table.candidates[row] as Candidate;
      isResized ||= held.offered.capacity !== candidate.offered.capacity;
      if (!hasSameCheck(held.cluster, candidate.cluster)) this.#shape = this.#revision;
      writeRow(this.#table, row, candidate);
    }
    if (isResized) reviseAssumedCapacity(this.#table);
    this.#metrics.count("routing_rows_written_total", changed.size);
  }

  #rebuild(): void {
    this.#table = buildCandidateTable(this.#clusters, this.#name);
    this.#locations = null;
    this.#lent = false;
    this.#metrics.count("routing_rebuilds_total", 1, { of: "table" });
    this.#metrics.count("routing_rows_written_total", this.#table?.size ?? 0);
    this.#revision = this.#nextRevision();
    this.#shape = this.#revision;
  }
}

function hasSameCheck(a: ClusterView, b: ClusterView): boolean {
  return a.owner === b.owner && a.record.checkRttMs === b.record.checkRttMs;
}
