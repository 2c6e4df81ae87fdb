/**
 * The one rule by which clients are shared among clusters. Routes, proxies and local routing draw a client from its
 * result (`decide.ts`), and name servers and simulations read the result as fractions (`partsOf`).
 *
 * 1. The clusters with the best scores are the clients' homes, and share the clients by weight and free capacity.
 * 2. A home that is unavailable, nearly full or ramping up spills clients.
 * 3. Spilled clients fill the room of the nearest levels, by the same weights. A cluster takes the fraction of the
 *    displaced traffic that fits, so independent edges fill it without overloading it. During a failure, each
 *    spilling location has its own part of that room (`reservations.ts`).
 * 4. In a split, the remaining clients fill the room that the other sides can spare.
 * 5. Clients that find no room overflow to all clusters of their side, but leave a full one only for a less full one.
 *
 * The calculation uses demand, which spilled traffic hardly changes. Using load would make the traffic oscillate
 * (Mitzenmacher 2000, on stale load information).
 */
import type { DurationMs, Millis } from "../../base/types.ts";
import type { RuleName } from "./admission.ts";
import { type Candidate, type CandidateTable, inFlight } from "./candidate-table.ts";
import type { DecisionInputs } from "./explain.ts";
import { slotAt } from "./latency-column.ts";
import type { Strategy } from "./question.ts";
import { MAX_PAIRS, reservedParts, type Source } from "./reservations.ts";
import { ofOtherSides, removedBy } from "./rules.ts";
import { resortOf, tieCutoff, UNVOUCHED_MS } from "./score.ts";
import { type Level, levelsOf, type Scored, scoreAt, shortlistOf } from "./shortlist.ts";

export type SpillReason = "nearly_full" | "returning" | "owner_away" | RuleName;

/** The candidates ranked for one client position and set of constraints. Reusable until a row changes. */
export interface Ranking {
  /** The shares of sticky clients ignore the load, so that a change of load moves none of them. */
  readonly isSticky: boolean;
  /** The best eligible clusters. Empty if there is none. */
  readonly levels: readonly Level[];
  /** The first level, if the lost clusters were still there. */
  readonly homes: Level;
  /** The homes that are not lost. */
  readonly equal: Level;
  /** Maximum difference from the best score that still counts as a tie. */
  readonly marginMs: DurationMs;
  /** The unavailable clusters whose traffic the others must carry. */
  readonly lost: ReadonlyMap<number, SpillReason>;
  /** The sum of their `demandAt`. */
  readonly lostDemand: number;
  /** The eligible clusters that are nearly full or have a ramp-up. */
  readonly strained: readonly number[];
  /** The end of their last ramp-up. */
  readonly rampsUntil: Millis;
  /** The last result of `sharesOf`. */
  shares: Shares | null;
}

/** Clusters that divide clients in proportion to their weights. */
export interface Pool {
  readonly rows: Level;
  readonly weights: readonly number[];
  /** For a room: the weights that its clusters have among the homes, or 0. */
  readonly asHomes: readonly number[] | null;
}

/** The clusters that have room for spilled clients. Their weights are their fractions of those clients. */
export interface Room extends Pool {
  /** The fraction that finds no room. */
  readonly rest: number;
}

export interface Spilling {
  /** The fraction of its clients that the home keeps. */
  readonly keeps: number;
  readonly because: SpillReason;
  /** True if the home also serves those of its clients that find no room. */
  takesRest: boolean;
}

export interface Shares {
  /** The time for which the ramp-ups were evaluated. */
  readonly at: Millis;
  readonly homes: Pool;
  /** The homes that spill clients. */
  readonly spilling: ReadonlyMap<number, Spilling>;
  /** The concurrent requests that need another cluster than their home, from clients at all places. */
  readonly displaced: number;
  room: Room;
  overflow: Pool;
  /** True if some clients find no room, while a cluster withholds some of its own during a ramp-up. */
  awaitsRampUp: boolean;
  /** The levels of the ranking, which give a client its alternatives. */
  readonly levels: readonly Pool[];
  /** Whether a client's alternatives depend on `roomWithout`, and its results. */
  readonly heedsRoom: boolean;
  readonly without: Map<number, Room>;
}

/** Strategies that spill traffic. `nearest` ignores load, and `least_loaded` already ranks by it. */
const SPILLING: ReadonlySet<Strategy> = new Set(["best", "weighted"]);
/** Spilled clients first look for room among this many of the nearest clusters. Those also take what fits nowhere. */
const NEARBY = 256;
/** The loss of one of more equals than this adds little to each of the others, so a failover ignores their room. */
const FEW_EQUALS = 8;
/** A full cluster keeps this many times as much of its sticky clients. Its demand rises until enough others have left. */
const STICKY_STAY = 2;
/** Initial traffic share of a recovered cluster. It grows linearly to 1. */
const LEAST_RAMP = 0.05;
/** A ramp-up grows in steps of this length, so that the requests of one step use the same shares. */
const RAMP_STEP_MS = 100;
/** A smaller fraction is a rounding error. */
const LEAST_PART = 1e-9;
/** An answer rounds its margin to this step. */
const MARGIN_STEP_MS = 0.1;
const NO_ROOM: Room = { rows: [], weights: [], asHomes: null, rest: 1 };

/** Computes the part of the shares that does not depend on the time. The levels have at least `breadth` clusters. */
export function rank(inputs: DecisionInputs, breadth: number, isSticky: boolean): Ranking {
  const { table, verdicts, latency, strategy } = inputs;
  const fixed = isSticky && SPILLING.has(strategy) ? table.steady : table.fixed[strategy];
  const near = shortlistOf(inputs, fixed, breadth);
  const best = near.reduce((a, b) => (b.score < a.score ? b : a), near[0] ?? { row: -1, score: Infinity });
  // If not even the best cluster is being checked, all loads are out of date.
  const isChecked = best.row >= 0 && isVouched(table, best.row);
  const spills = isChecked && SPILLING.has(strategy);
  const lost = new Map<number, SpillReason>();
  const strained: number[] = [];
  const { failed } = verdicts;
  for (const row of failed.length > 0 ? new Set([...table.strained, ...failed]) : table.strained) {
    if (verdicts.byTraits[table.traitsOf[row] as number] !== 0) continue;
    const loss = removedBy(table, verdicts, row) ?? (isChecked && !isVouched(table, row) ? "owner_away" : null);
    const isOmitted = loss === "standby" || (loss === "excluded" && !failed.includes(row));
    if (loss === null) strained.push(row);
    else if (spills && !isOmitted && table.asked[row] !== 0) lost.set(row, loss);
  }
  const absent = isSticky ? absentScores(inputs, fixed, isChecked) : [];
  const levels = levelsOf(near, absent, strategy, breadth);
  const former = Array.from(lost.keys(), (row) => ({ row, score: formerScore(inputs, table.steady, row, true) }));
  const withLost = (): Scored[] => [...near.filter(({ row }) => !lost.has(row)), ...former];
  const homes = (lost.size === 0 ? levels[0] : levelsOf(withLost(), absent, strategy, 1)[0]) ?? [];
  const equal = lost.size === 0 ? homes : homes.filter((row) => !lost.has(row));
  const highest = equal.reduce((most, row) => Math.max(most, scoreAt(table, latency, strategy, row)), -Infinity);
  const usual = tieCutoff(best.score, strategy);
  // A tie that begins at an unavailable cluster ends earlier than one that begins at the best score.
  const cutoff = near.reduce(
    (least, { score }) => (score > highest && score <= usual ? Math.min(least, score - MARGIN_STEP_MS) : least),
    usual,
  );
  return {
    isSticky,
    levels,
    homes,
    equal,
    // The scores that an answer shows include the load, also for a sticky client.
    marginMs: Math.max(cutoff, highest) - best.score,
    lost,
    lostDemand: former.reduce((sum, { row }) => sum + demandAt(table, row), 0),
    strained,
    rampsUntil: strained.reduce(
      (last, row) => Math.max(last, (table.candidates[row] as Candidate).cluster.record.rampUntil ?? 0),
      0,
    ),
    shares: null,
  };
}

/** Returns how the clients of a ranking are shared at `now`. At least one cluster must be eligible. */
export function sharesOf(inputs: DecisionInputs, ranking: Ranking, now: Millis): Shares {
  const at = now >= ranking.rampsUntil ? Infinity : Math.ceil(now / RAMP_STEP_MS) * RAMP_STEP_MS;
  if (ranking.shares?.at === at) return ranking.shares;
  const { table, verdicts, strategy } = inputs;
  const { isSticky, lost, strained } = ranking;
  const weights = isSticky ? table.share : table.freeShare;
  const levels = ranking.levels.map((rows) => poolOf(table, weights, rows, at));
  const spilling = new Map<number, Spilling>();
  const spills = SPILLING.has(strategy) && isVouched(table, ranking.levels[0]?.[0] as number);
  for (const row of spills && lost.size + strained.length > 0 ? ranking.homes : []) {
    const keeps = Math.min(1, (table.keeps[row] as number) * (isSticky ? STICKY_STAY : 1));
    const ramp = rampAt(table, row, at);
    const loss = lost.get(row);
    const because = loss ?? (ramp < keeps ? "returning" : "nearly_full");
    if (loss || keeps * ramp < 1)
      spilling.set(row, { keeps: loss ? 0 : keeps * ramp, because, takesRest: loss === "owner_away" });
  }
  // A home that spills during its ramp-up must not also lose weight.
  const homes = spilling.size === 0 ? (levels[0] as Pool) : poolOf(table, weights, ranking.homes, Infinity);
  const mayLackRoom = (): boolean => strained.length > 0 || homes.rows.some((row) => table.asked[row] !== 0);
  const heedsRoom = spills && ranking.equal.length <= FEW_EQUALS && mayLackRoom();
  const shares: Shares = {
    at,
    homes,
    spilling,
    displaced: displacedIn(table, ranking, at),
    room: NO_ROOM,
    overflow: NO_ROOM,
    awaitsRampUp: false,
    levels,
    heedsRoom,
    without: new Map(),
  };
  ranking.shares = shares;
  if (spilling.size > 0) shares.room = fill(inputs, ranking, shares, peersOf(table, levels), null);
  if (spilling.size === 0 || shares.room.rest === 0) return shares;
  let far = peersOf(table, furtherLevels(inputs, isSticky, NEARBY, at));
  const all = far.flatMap(({ rows }) => rows);
  shares.room = fill(inputs, ranking, shares, far, null);
  if (shares.room.rest > 0 && all.length >= NEARBY && all.length < table.size) {
    far = peersOf(table, furtherLevels(inputs, isSticky, table.size, at));
    shares.room = fill(inputs, ranking, shares, far, null);
  }
  shares.overflow = poolOf(table, table.share, all, at);
  const ramping = all.filter((row) => rampAt(table, row, at) < 1);
  // If all clusters are ramping up, sending their clients around the world would spare none of them.
  const isAllRamping = ramping.length === all.length;
  shares.awaitsRampUp = ramping.some((row) => table.room[row] !== 0 && (isAllRamping || !spilling.has(row)));
  for (const home of spilling.values()) home.takesRest ||= isAllRamping && home.because === "returning";
  // A home that can serve the rest is no reason to move clients to another version.
  if (!verdicts.side || shares.room.rest === 0 || [...spilling.values()].every((home) => home.takesRest)) return shares;
  const others = rank({ ...inputs, verdicts: ofOtherSides(table, verdicts, verdicts.side) }, NEARBY, isSticky);
  const theirRoom = others.levels.flat().reduce((sum, row) => sum + (table.room[row] as number), 0);
  const spare = 1 - displacedIn(table, others, at) / theirRoom;
  far.push(...others.levels.map((rows) => poolOf(table, weights, rows, at)));
  if (spare > 0) shares.room = fill(inputs, ranking, shares, peersOf(table, far), null, spare);
  return shares;
}

/**
 * Returns the room that the clients of a home will be sent to once its failure is known. A proxy that notices the
 * failure earlier sends them to the same clusters.
 */
export function roomWithout(inputs: DecisionInputs, ranking: Ranking, shares: Shares, home: number): Room {
  let room = shares.without.get(home);
  if (!room) {
    room = fill(inputs, ranking, shares, peersOf(inputs.table, shares.levels), home);
    shares.without.set(home, room);
  }
  return room;
}

/**
 * Returns the fraction that really moves, of the clients that overflow from `home` to `other`. It evens out the demands,
 * and moves nobody between equally full clusters (Berenbrink et al. 2007).
 */
export function partMoving({ keeps }: CandidateTable, spilling: Spilling, home: number, other: number): number {
  if (spilling.because !== "nearly_full") return Number(!spilling.takesRest);
  const own = keeps[home] as number;
  const theirs = keeps[other] as number;
  return Math.max(0, 1 - own / theirs) / (1 - own);
}

/** Returns each row's fraction of the clients. */
export function partsOf(table: CandidateTable, { homes, spilling, room, overflow }: Shares): Map<number, number> {
  const parts = new Map<number, number>();
  const add = (row: number, part: number): void => {
    if (part > 0) parts.set(row, (parts.get(row) ?? 0) + part);
  };
  const others = fractionsOf(overflow).map(([row, share]) => ({ row, share, part: 0 }));
  let spilled = 0;
  for (const [row, part] of fractionsOf(homes)) {
    const home = spilling.get(row);
    const excess = part * (1 - (home?.keeps ?? 1));
    add(row, part - excess);
    spilled += excess;
    if (!home) continue;
    let staying = 0;
    for (const other of others) {
      const drawn = excess * room.rest * other.share;
      const moving = drawn * partMoving(table, home, row, other.row);
      other.part += moving;
      staying += drawn - moving;
    }
    add(row, staying);
  }
  for (const [row, part] of fractionsOf(room)) add(row, spilled * (1 - room.rest) * part);
  for (const { row, part } of others) add(row, part);
  return parts;
}

export function fractionsOf({ rows, weights }: Pool): [row: number, part: number][] {
  const all = weights.reduce((sum, weight) => sum + weight, 0);
  return rows.map((row, i) => [row, (weights[i] as number) / all]);
}

/** Returns more levels than a ranking has. */
export function furtherLevels(inputs: DecisionInputs, isSticky: boolean, breadth: number, at: Millis): Pool[] {
  const { table } = inputs;
  return rank(inputs, breadth, isSticky).levels.map((rows) =>
    poolOf(table, isSticky ? table.share : table.freeShare, rows, at),
  );
}

/**
 * Pours the displaced requests into the levels, best first. The requests of `failed` count as displaced too. Clusters
 * on other sides of a split offer the fraction `spare` of their room.
 */
function fill(
  inputs: DecisionInputs,
  ranking: Ranking,
  shares: Shares,
  levels: readonly Pool[],
  failed: number | null,
  spare = 0,
): Room {
  const { table } = inputs;
  const { at, homes, spilling } = shares;
  const kept = failed === null ? 0 : (table.asked[failed] as number) - spilledBy(table, failed, at);
  const displaced = shares.displaced + kept;
  let reserved: ReadonlyMap<number, number> | undefined;
  const fitting = (row: number): number => {
    const ofAll = (table.room[row] as number) / displaced;
    if (spare > 0 && removedBy(table, inputs.verdicts, row)) return spare * ofAll;
    // Room that suffices for all displaced requests need not be divided. Only a failure justifies that work.
    if (ofAll >= 1 || ranking.lost.size === 0 || 2 * table.size > MAX_PAIRS) return ofAll;
    reserved ??= reserve(inputs, ranking, shares, failed);
    return reserved.get(row) ?? ofAll;
  };
  const asHome = new Map(homes.rows.map((row, i) => [row, homes.weights[i] as number]));
  const room = { rows: [] as number[], weights: [] as number[], asHomes: [] as number[], rest: 1 };
  for (const { rows, weights } of levels) {
    const open: { row: number; weight: number; most: number }[] = [];
    let all = 0;
    for (let i = 0; i < rows.length; i++) {
      const row = rows[i] as number;
      const weight = weights[i] as number;
      if (table.room[row] === 0 || row === failed || spilling.has(row)) continue;
      const most = Math.min(room.rest, fitting(row)) * rampAt(table, row, at);
      if (most === 0) continue;
      open.push({ row, weight, most });
      all += weight;
    }
    // Water-filling: the clusters that fill up first leave their excess to the others.
    if (open.some(({ weight, most }) => most * all < room.rest * weight))
      open.sort((a, b) => a.most / a.weight - b.most / b.weight);
    for (const { row, weight, most } of open) {
      const part = Math.min(most, room.rest * (weight / Math.max(weight, all)));
      room.rows.push(row);
      room.weights.push(part);
      room.asHomes.push(asHome.get(row) ?? 0);
      room.rest -= part;
      all -= weight;
    }
    if (room.rest >= LEAST_PART) continue;
    room.rest = 0;
    break;
  }
  return room;
}

/** Returns the fractions of a ranking's spilled clients for which room is reserved, by row. */
function reserve(
  { table, verdicts }: DecisionInputs,
  { lost, lostDemand, strained, levels }: Ranking,
  { at, homes, spilling }: Shares,
  failed: number | null,
): Map<number, number> {
  const sources = new Map<number, Source>();
  for (const row of new Set([...lost.keys(), ...strained, ...(failed === null ? [] : [failed])])) {
    const requests = row === failed || lost.has(row) ? lostAt(table, row, lostDemand) : spilledBy(table, row, at);
    if (requests === 0) continue;
    const location = table.locationOf[row] as number;
    const source = sources.get(location) ?? { requests: 0, weight: 0 };
    const keeps = row === failed ? 0 : (spilling.get(row)?.keeps ?? 1);
    source.requests += requests;
    if (keeps < 1) source.weight += (homes.weights[homes.rows.indexOf(row)] as number) * (1 - keeps);
    sources.set(location, source);
  }
  const resortAt = (row: number): number => resortOf(table.candidates[row] as Candidate);
  const first = resortAt(levels[0]?.[0] as number);
  // No source can rely on a cluster that ramps up, because that cluster spills the clients near it.
  const isOpen = (row: number): boolean =>
    row !== failed && !removedBy(table, verdicts, row) && resortAt(row) === first && rampAt(table, row, at) === 1;
  return reservedParts(table, sources, [...table.room.keys()].filter(isOpen));
}

/** Leaves out the clusters that are a later resort than the best one. They get no spilled clients. */
function peersOf(table: CandidateTable, levels: readonly Pool[]): Pool[] {
  const resortAt = ({ rows }: Pool): number => resortOf(table.candidates[rows[0] as number] as Candidate);
  const first = resortAt(levels[0] as Pool);
  return levels.filter((level) => resortAt(level) === first);
}

function displacedIn(table: CandidateTable, { lost, lostDemand, strained }: Ranking, at: Millis): number {
  let displaced = 0;
  for (const row of lost.keys()) displaced += lostAt(table, row, lostDemand);
  for (const row of strained) displaced += spilledBy(table, row, at);
  return displaced;
}

/** A lost cluster's last load may include the clients of the other lost clusters, which must not count twice. */
function lostAt(table: CandidateTable, row: number, lostDemand: number): number {
  const own = demandAt(table, row);
  return Math.max(own, (table.asked[row] as number) - Math.max(0, lostDemand - own));
}

/** Returns the concurrent requests of a cluster's own clients. */
function demandAt(table: CandidateTable, row: number): number {
  const { capacity, demand } = (table.candidates[row] as Candidate).offered;
  return inFlight((capacity ?? table.assumedCapacity) * demand) || (table.asked[row] as number);
}

function spilledBy(table: CandidateTable, row: number, at: Millis): number {
  return inFlight((table.asked[row] as number) * (1 - (table.keeps[row] as number) * rampAt(table, row, at)));
}

function poolOf(table: CandidateTable, weights: Float64Array, rows: Level, at: Millis): Pool {
  return { rows, weights: rows.map((row) => (weights[row] as number) * rampAt(table, row, at)), asHomes: null };
}

function rampAt({ candidates }: CandidateTable, row: number, at: Millis): number {
  const { rampUntil, stateSince: from } = (candidates[row] as Candidate).cluster.record;
  if (rampUntil === null || at >= rampUntil) return 1;
  return Math.max(LEAST_RAMP, (at - from) / Math.max(1, rampUntil - from));
}

/** Returns the scores that the unavailable and excluded clusters had. */
function absentScores(inputs: DecisionInputs, fixed: Float32Array, isChecked: boolean): number[] {
  const { table, verdicts } = inputs;
  const scores: number[] = [];
  for (const row of verdicts.byState === table.stateRule ? table.strained : fixed.keys()) {
    const isAbsent = verdicts.byState[row] !== 0 || (isChecked && table.strained.has(row) && !isVouched(table, row));
    if (isAbsent && verdicts.byTraits[table.traitsOf[row] as number] === 0)
      scores.push(formerScore(inputs, fixed, row, isChecked));
  }
  return scores;
}

function formerScore({ table, latency }: DecisionInputs, fixed: Float32Array, row: number, isChecked: boolean): number {
  const penalty = isChecked && !isVouched(table, row) ? UNVOUCHED_MS : 0;
  return (latency.terms[slotAt(table, latency, row)] as number) + (fixed[row] as number) - penalty;
}

function isVouched(table: CandidateTable, row: number): boolean {
  return (table.candidates[row] as Candidate).cluster.vouched;
}
