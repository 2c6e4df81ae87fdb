/**
 * Caches everything that routing derives from the catalog. Each value records its inputs and is recomputed when they
 * change: a row when its cluster changes, a ranking when a row changes, and latencies and the graph when the network
 * changes. A heartbeat therefore updates only one row. The cache is bounded by `max_graph_cache_size` and MAX_CELLS.
 * Services and positions have too many combinations for any cache, so what depends on only one of them is kept apart.
 */
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import type { Counters } from "../../base/telemetry/metrics.ts";
import { type Coordinates, DEFAULT_NAMESPACE, type Millis } from "../../base/types.ts";
import { cellKey } from "../view/great-circle.ts";
import { BoundedCache } from "./cache.ts";
import type { CandidateTable, TableName } from "./candidate-table.ts";
import { breadthOf } from "./decide.ts";
import type { PathTree } from "./dijkstra.ts";
import type { DecisionInputs } from "./explain.ts";
import type { HubGraph } from "./hub-graph.ts";
import { buildLatencyColumn, columnKey, type LatencyColumn, type Viewpoint, vantageKey } from "./latency-column.ts";
import { type ClientVantage, LatencyModel, type Location, locationOf } from "./latency-model.ts";
import type { Position, RouteQuestion } from "./question.ts";
import { constraintsKey, evaluateRules, type Verdicts } from "./rules.ts";
import { ServiceTable } from "./service-table.ts";
import { type Ranking, rank } from "./shares.ts";
import { splitKey } from "./splits.ts";

/** Maximum array elements in all cached tables, columns and rankings, at about 10 bytes each. */
const MAX_CELLS = 4_000_000;
const CELLS_PER_ROW = 10;
/** The cache of positions holds this many for each entry of `max_graph_cache_size`. */
const CLIENTS_PER_ENTRY = 2;
/** Maximum latency reports in all cached positions. */
const MAX_REPORTS = 50_000;
/** Maximum locations whose nearest waypoints are cached. Further ones are recomputed on each use. */
const MAX_LOCATIONS = 4_096;
const REVIEW_EVERY_VERSIONS = 1_024;

/** The inputs of a decision, with the ranking derived from them. */
export interface Basis extends DecisionInputs {
  readonly ranking: Ranking;
  /** Identifies the ranking among all that this router has computed. */
  readonly id: number;
}

interface Latest {
  readonly question: RouteQuestion;
  /** The catalog's version. */
  readonly version: number;
  readonly model: LatencyModel;
  readonly basis: Basis;
}

type Cached =
  | { readonly kind: "table"; readonly table: ServiceTable }
  | { readonly kind: "column"; readonly column: LatencyColumn; readonly shape: number; readonly model: LatencyModel }
  | {
      readonly kind: "basis";
      readonly basis: Omit<Basis, "table">;
      readonly revision: number;
      readonly model: LatencyModel;
    }
  | { readonly kind: "tree"; readonly tree: PathTree; readonly graph: HubGraph }
  | { readonly kind: "verdicts"; readonly verdicts: Verdicts; readonly revision: number };

/** What is known about a position. */
interface Client {
  readonly vantage: ClientVantage;
  readonly model: LatencyModel;
  /** The index of the nearest hub in the graph, once it was needed. */
  entry: number | null;
}

export class RoutingTables {
  protected readonly view: CatalogView;
  protected readonly metrics: Counters;
  protected readonly cache: BoundedCache<Cached>;
  readonly #clients: BoundedCache<Client>;
  readonly #locations = new Map<string, Location>();
  #latest: Latest | null = null;
  #model: LatencyModel | null = null;
  #modelVersion = -1;
  #reviewed = 0;
  #revisions = 0;
  #rankings = 0;

  constructor(view: CatalogView, maxEntries: number, metrics: Counters) {
    this.view = view;
    this.metrics = metrics;
    this.cache = new BoundedCache(maxEntries, MAX_CELLS);
    this.#clients = new BoundedCache(CLIENTS_PER_ENTRY * maxEntries, MAX_REPORTS);
  }

  clear(): void {
    this.cache.clear();
    this.#clients.clear();
    this.#latest = null;
  }

  /** Keeps the tables that nobody asks for from holding the records of long replaced clusters. */
  review(): void {
    const { version } = this.view;
    if (Math.abs(version - this.#reviewed) < REVIEW_EVERY_VERSIONS) return;
    for (const cached of this.cache.values()) if (cached.kind === "table") cached.table.releaseBefore(this.#reviewed);
    this.#reviewed = version;
    this.#latest = null;
  }

  /** Returns the same model object until the network changes or a report expires. */
  model(): LatencyModel {
    const { networkVersion, changedAt } = this.view;
    if (this.#model && this.#modelVersion === networkVersion && changedAt <= this.#model.validUntil) return this.#model;
    const model = new LatencyModel(this.view);
    this.#model = model;
    this.#modelVersion = networkVersion;
    this.metrics.count("routing_rebuilds_total", 1, { of: "model" });
    return model;
  }

  /**
   * Returns the cached candidate table of a service. The table's rows are updated in place when the catalog changes,
   * unless `lend` was called.
   */
  table(name: TableName): ServiceTable {
    const key = `table/${splitKey(name)}`;
    const cached = this.cache.get(key);
    if (cached?.kind === "table") return cached.table;
    const table = new ServiceTable(this.view, name, this.metrics, () => ++this.#revisions);
    this.cache.set(key, { kind: "table", table }, CELLS_PER_ROW * (table.current()?.size ?? 0) + 1);
    return table;
  }

  /** Returns the candidates and their ranking for a request, or null if no cluster offers the service. */
  basis(question: RouteQuestion, now: Millis): Basis | null {
    const { version } = this.view;
    const model = this.model();
    const latest = this.#latest;
    // A busy client repeats its question, and comparing two questions is much cheaper than building a cache key.
    if (latest?.version === version && latest.model === model && isRankedAlike(latest.question, question))
      if (isValid(latest.basis.verdicts, now)) return latest.basis;
    const basis = this.#cachedBasis(question, model, now);
    this.#latest = basis && { question, version, model, basis };
    return basis;
  }

  #cachedBasis(question: RouteQuestion, model: LatencyModel, now: Millis): Basis | null {
    const { service, strategy, limit } = question;
    const source = this.table({ namespace: question.namespace ?? DEFAULT_NAMESPACE, service });
    const table = source.current();
    if (table === null) return null;
    const breadth = breadthOf(limit);
    const isSticky = question.sticky !== null;
    const viewpoint = columnKey(question);
    const constraints = constraintsKey(question);
    const key = `basis/${service}/${strategy}/${breadth}/${isSticky}/${viewpoint}/${constraints}`;
    const cached = this.cache.get(key);
    if (cached?.kind === "basis" && cached.revision === source.revision && cached.model === model) {
      const { id, verdicts, latency, ranking } = cached.basis;
      if (isValid(verdicts, now)) return { table, id, verdicts, latency, strategy, ranking };
    }
    const latency = this.#column(source, table, question, viewpoint);
    const verdicts = this.#verdicts(source, table, question, constraints, now);
    const basis = {
      id: ++this.#rankings,
      verdicts,
      latency,
      strategy,
      ranking: rank({ table, verdicts, latency, strategy }, breadth, isSticky),
    };
    const weight = basis.ranking.levels.reduce((sum, { length }) => sum + 4 * length, Math.ceil(table.size / 10));
    this.cache.offer(key, { kind: "basis", basis, revision: source.revision, model }, weight);
    return { table, ...basis };
  }

  #verdicts(
    { revision }: ServiceTable,
    table: CandidateTable,
    question: RouteQuestion,
    constraints: string,
    now: Millis,
  ): Verdicts {
    const key = `verdicts/${question.service}/${constraints}`;
    const cached = this.cache.get(key);
    if (cached?.kind === "verdicts" && cached.revision === revision && isValid(cached.verdicts, now))
      return cached.verdicts;
    const verdicts = evaluateRules(table, question, now);
    this.cache.offer(key, { kind: "verdicts", verdicts, revision }, Math.ceil(table.size / 10));
    return verdicts;
  }

  #column(source: ServiceTable, table: CandidateTable, viewpoint: Viewpoint, viewpointKey: string): LatencyColumn {
    const { position, strategy, own, isStale } = viewpoint;
    const model = this.model();
    const key = `column/${splitKey(table.name)}/${viewpointKey}`;
    const cached = this.cache.get(key);
    if (cached?.kind === "column" && cached.shape === source.shape && cached.model === model) return cached.column;
    const locations = source.locations((cell) => this.location(cell));
    const column = buildLatencyColumn(table, locations, this.client(model, position, isStale).vantage, strategy, own);
    this.metrics.count("routing_rebuilds_total", 1, { of: "column" });
    const weight = column.terms.length + (column.slotOf?.length ?? 0) + 1;
    this.cache.offer(key, { kind: "column", column, shape: source.shape, model }, weight);
    return column;
  }

  protected client(model: LatencyModel, position: Position, isStale = false): Client {
    const key = isStale ? `stale/${vantageKey(position)}` : vantageKey(position);
    const cached = this.#clients.get(key);
    if (cached?.model === model) return cached;
    const client = { vantage: model.client(position, isStale), model, entry: null };
    this.#clients.offer(key, client, 1 + client.vantage.reported.size);
    return client;
  }

  protected location(cell: Coordinates): Location {
    const known = this.#locations.get(cellKey(cell));
    if (known) return known;
    const location = locationOf(cell);
    if (this.#locations.size < MAX_LOCATIONS) this.#locations.set(cellKey(cell), location);
    return location;
  }
}

function isValid({ validFrom, validUntil }: Verdicts, now: Millis): boolean {
  return now >= validFrom && now < validUntil;
}

function isRankedAlike(a: RouteQuestion, b: RouteQuestion): boolean {
  const here = a.position;
  const there = b.position;
  const isSamePlace =
    here.latitude === there.latitude && here.longitude === there.longitude && here.place === there.place;
  const isSameList = a.service === b.service && a.strategy === b.strategy && a.limit === b.limit;
  const isSameKind = (a.sticky === null) === (b.sticky === null) && a.own === b.own && a.isStale === b.isStale;
  return isSamePlace && isSameList && isSameKind && constraintsKey(a) === constraintsKey(b);
}
