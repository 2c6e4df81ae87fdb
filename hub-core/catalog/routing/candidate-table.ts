/**
 * The clusters that offer one service in one namespace, as parallel typed arrays sorted by cluster id. Load, state,
 * ramp-up and weight are updated in place. A change of the set of clusters, their locations or their traits requires a
 * rebuild.
 */

import { healthyPart } from "../../base/checks/endpoints.ts";
import type { ClusterSource, ClusterView } from "../../base/machine/catalog-view.ts";
import { hash32 } from "../../base/random.ts";
import type { ClusterId, Coordinates, Millis } from "../../base/types.ts";
import type { OfferedService } from "../../base/wire/catalog.ts";
import { OVERFLOW_UP_TO, partKept } from "../view/fullness.ts";
import { cellKey, cellOf } from "../view/great-circle.ts";
import { stateRule } from "./admission.ts";
import { readTraits, type TraitColumns, traitsKey } from "./filters.ts";
import { STRATEGIES, type Strategy } from "./question.ts";
import { effectiveLoad, type FixedTerms, fixedTerms, STRATEGY_WEIGHTS, sum, weigh } from "./score.ts";

export interface Candidate {
  readonly cluster: ClusterView;
  readonly offered: OfferedService;
}

/** Namespaces never share a table, so that no route can name or depend on the clusters of another one. */
export interface TableName {
  readonly namespace: string;
  readonly service: string;
}

export interface CandidateTable {
  readonly name: TableName;
  readonly size: number;
  readonly candidates: Candidate[];
  readonly idHash: Uint32Array;
  /** Distinct locations. Clusters in the same grid cell share one entry. */
  readonly locations: readonly Coordinates[];
  readonly locationOf: Int32Array;
  /** Each combination of traits once. Clusters that run the same release usually share theirs. */
  readonly traits: TraitColumns;
  readonly traitsOf: Int32Array;
  /**
   * Per row: 0 if the cluster's state is usable, otherwise 1 + the index of the rule that removes it. Ignores
   * maintenance windows.
   */
  readonly stateRule: Uint8Array;
  /** Rows with a maintenance window. */
  readonly windowed: readonly number[];
  /** Sorted start and end times of all maintenance windows. Rule results stay valid between two of these times. */
  readonly boundaries: readonly Millis[];
  /** Per strategy and row: the sum of the score terms that do not depend on the client. */
  readonly fixed: Readonly<Record<Strategy, Float32Array>>;
  /** Weights for spreading traffic. `share` is weight × healthy capacity, and `freeShare` is its unused part. */
  readonly share: Float64Array;
  readonly freeShare: Float64Array;
  /** The column of the strategy `best` without its load term. */
  readonly steady: Float32Array;
  /** In concurrent requests: the cluster's own demand (`asked`) and its spare capacity for spilled traffic (`room`). */
  readonly asked: Float64Array;
  readonly room: Float64Array;
  /** The capacity from which `asked` and `room` are calculated for a cluster that declares none. */
  assumedCapacity: number;
  /** Fraction of its own clients that the cluster keeps. */
  readonly keeps: Float64Array;
  /** Rows of clusters that spill clients because they are nearly full, ramping up or unavailable. */
  readonly strained: Set<number>;
}

/**
 * Rounds a number of concurrent requests to a multiple of 1/64, so that sums are exact in any order. Whole numbers
 * would be too coarse for a capacity of 1.
 */
export function inFlight(requests: number): number {
  return Math.round(Math.min(UNLIMITED, requests) * STEPS_PER_REQUEST) / STEPS_PER_REQUEST;
}

const STEPS_PER_REQUEST = 64;
/** Gives the share of a cluster without a capacity. A value that depended on its peers would move sticky clients. */
const UNSTATED_CAPACITY = 100;
const UNLIMITED = 2 ** 30;
/** Floor for the free fraction. Without it, traffic would oscillate between nearly full clusters. */
const LEAST_FREE = 0.25;

/** Returns null if no cluster offers the service, and an empty table if only those of other namespaces do. */
export function buildCandidateTable(view: ClusterSource, name: TableName): CandidateTable | null {
  const offering = [...view.clustersOffering(name.service)];
  if (offering.length === 0) return null;
  const candidates = offering.flatMap((cluster) => candidateOf(cluster, name) ?? []).sort(byId);
  const size = candidates.length;
  const windows = candidates.map(({ cluster }) => cluster.record.maintenance);
  const table: CandidateTable = {
    name,
    size,
    candidates,
    idHash: Uint32Array.from(candidates, ({ cluster }) => hash32(cluster.record.clusterId)),
    ...groupByLocation(candidates),
    ...groupByTraits(candidates),
    stateRule: new Uint8Array(size),
    windowed: windows.flatMap((window, row) => (window ? [row] : [])),
    boundaries: [...new Set(windows.flatMap((window) => (window ? [window.startsAt, window.endsAt] : [])))].sort(
      (a, b) => a - b,
    ),
    fixed: fixedColumns(size),
    share: new Float64Array(size),
    freeShare: new Float64Array(size),
    steady: new Float32Array(size),
    asked: new Float64Array(size),
    room: new Float64Array(size),
    assumedCapacity: assumedCapacityOf(candidates),
    keeps: new Float64Array(size),
    strained: new Set(),
  };
  for (let row = 0; row < size; row++) writeRow(table, row, candidates[row] as Candidate);
  return table;
}

/** Returns null if the cluster does not belong in the table. Service names are unique within a cluster. */
export function candidateOf(cluster: ClusterView, { namespace, service }: TableName): Candidate | null {
  if (cluster.record.namespace !== namespace) return null;
  const offered = cluster.record.services.find(({ name }) => name === service);
  return offered ? { cluster, offered } : null;
}

/** Searches the sorted rows, because a `Map` would add a fifth to the table's memory. */
export function rowOf({ candidates }: CandidateTable, id: ClusterId): number | undefined {
  let low = 0;
  let high = candidates.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((candidates[middle] as Candidate).cluster.record.clusterId < id) low = middle + 1;
    else high = middle;
  }
  return candidates[low]?.cluster.record.clusterId === id ? low : undefined;
}

/** True if `b` can overwrite the row of `a` without rebuilding the table. */
export function sameShape(a: Candidate, b: Candidate): boolean {
  const { record: one } = a.cluster;
  const { record: other } = b.cluster;
  return (
    one.coordinates.latitude === other.coordinates.latitude &&
    one.coordinates.longitude === other.coordinates.longitude &&
    one.maintenance?.startsAt === other.maintenance?.startsAt &&
    one.maintenance?.endsAt === other.maintenance?.endsAt &&
    traitsKey(a) === traitsKey(b)
  );
}

/** Writes the columns of a row that can be updated in place. */
export function writeRow(table: CandidateTable, row: number, candidate: Candidate): void {
  const { cluster, offered } = candidate;
  const { record } = cluster;
  const terms = fixedTerms(cluster, offered);
  // Loads are fractions of the declared capacity, also while some endpoints fail.
  const declared = offered.capacity ?? table.assumedCapacity;
  const healthy = healthyPart(record, offered.name);
  const capacity = declared * healthy;
  // Clusters of weight 0 share clients only with each other. An active cluster is used even with a capacity of 0.
  const share = (offered.weight || 1) * ((offered.capacity ?? UNSTATED_CAPACITY) * healthy || 1);
  // If no demand was published, assume that it equals the load.
  const demand = offered.demand || effectiveLoad(cluster, offered);
  table.candidates[row] = candidate;
  table.stateRule[row] = stateRule(candidate);
  for (const strategy of STRATEGIES) table.fixed[strategy][row] = sum(weigh(terms, STRATEGY_WEIGHTS[strategy]));
  table.share[row] = share;
  table.freeShare[row] = share * Math.max(LEAST_FREE, 1 - demand);
  table.steady[row] = sum(weigh({ ...terms, load: 0 }, STRATEGY_WEIGHTS.best));
  const serves = table.stateRule[row] === 0 && cluster.vouched;
  const carried = serves ? 0 : effectiveLoad(cluster, offered);
  table.asked[row] = inFlight(declared * Math.max(demand, carried));
  const isUnlimited = offered.capacity === null && demand === 0;
  table.room[row] = isUnlimited ? UNLIMITED : inFlight(Math.max(0, capacity * OVERFLOW_UP_TO - declared * demand));
  table.keeps[row] = partKept(demand);
  if (serves && table.keeps[row] === 1 && record.rampUntil === null) table.strained.delete(row);
  else table.strained.add(row);
}

/** Rewrites the rows without a capacity, if a changed capacity has changed what is assumed for them. */
export function reviseAssumedCapacity(table: CandidateTable): void {
  const assumed = assumedCapacityOf(table.candidates);
  if (assumed === table.assumedCapacity) return;
  table.assumedCapacity = assumed;
  table.candidates.forEach((candidate, row) => {
    if (candidate.offered.capacity === null) writeRow(table, row, candidate);
  });
}

/** Returns the median of the declared capacities, if some cluster lacks one. */
function assumedCapacityOf(candidates: readonly Candidate[]): number {
  if (candidates.every(({ offered }) => offered.capacity !== null)) return UNSTATED_CAPACITY;
  const declared: number[] = [];
  for (const { offered } of candidates) if (offered.capacity) declared.push(offered.capacity);
  return Float64Array.from(declared).sort()[(declared.length - 1) >> 1] ?? UNSTATED_CAPACITY;
}

/** The terms that `fixed` is the sum of. */
export function termsAt(table: CandidateTable, row: number, strategy: Strategy): FixedTerms {
  const { cluster, offered } = table.candidates[row] as Candidate;
  return weigh(fixedTerms(cluster, offered), STRATEGY_WEIGHTS[strategy]);
}

/** Copies the mutable columns, so that readers of the old table are not affected by updates. */
export function copyTable(table: CandidateTable): CandidateTable {
  return {
    ...table,
    candidates: [...table.candidates],
    stateRule: table.stateRule.slice(),
    fixed: mapColumns((strategy) => table.fixed[strategy].slice()),
    share: table.share.slice(),
    freeShare: table.freeShare.slice(),
    steady: table.steady.slice(),
    asked: table.asked.slice(),
    room: table.room.slice(),
    keeps: table.keeps.slice(),
    strained: new Set(table.strained),
  };
}

function byId(a: Candidate, b: Candidate): number {
  return a.cluster.record.clusterId < b.cluster.record.clusterId ? -1 : 1;
}

function fixedColumns(size: number): Readonly<Record<Strategy, Float32Array>> {
  return mapColumns(() => new Float32Array(size));
}

/** Strategies with identical weights share a column. */
function mapColumns(column: (strategy: Strategy) => Float32Array): Readonly<Record<Strategy, Float32Array>> {
  const best = column("best");
  return { best, weighted: best, nearest: column("nearest"), least_loaded: column("least_loaded") };
}

function groupByLocation(candidates: readonly Candidate[]): Pick<CandidateTable, "locations" | "locationOf"> {
  const locations: Coordinates[] = [];
  const indexOf = new Map<string, number>();
  const locationOf = Int32Array.from(candidates, ({ cluster }) => {
    const cell = cellOf(cluster.record.coordinates);
    return interned(indexOf, cellKey(cell), () => locations.push(cell) - 1);
  });
  return { locations, locationOf };
}

function groupByTraits(candidates: readonly Candidate[]): Pick<CandidateTable, "traits" | "traitsOf"> {
  const distinct: Candidate[] = [];
  const indexOf = new Map<string, number>();
  const traitsOf = Int32Array.from(candidates, (candidate) =>
    interned(indexOf, traitsKey(candidate), () => distinct.push(candidate) - 1),
  );
  return { traits: readTraits(distinct), traitsOf };
}

function interned(indexOf: Map<string, number>, key: string, add: () => number): number {
  const known = indexOf.get(key);
  if (known !== undefined) return known;
  const index = add();
  indexOf.set(key, index);
  return index;
}

export function listCandidates(catalog: Pick<ClusterSource, "clustersOffering">, name: TableName): Candidate[] {
  return [...catalog.clustersOffering(name.service)].flatMap((cluster) => candidateOf(cluster, name) ?? []);
}
