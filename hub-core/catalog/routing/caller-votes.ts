/**
 * Turns the handshake times of edges, agents and clients into records for everybody at their place. A caller's time may
 * be due to its own machine, so it is only a vote, and one vote alone changes nothing.
 */
import { BoundedMap } from "../../base/bounded-map.ts";
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import { covers, type Namespaces } from "../../base/namespaces.ts";
import { greatCircleKm } from "../../base/network/great-circle.ts";
import type { Drops } from "../../base/telemetry/drops.ts";
import type { Coordinates, DurationMs, Millis } from "../../base/types.ts";
import { asCarried, type LatencyRecord, recordKeys } from "../../base/wire/catalog.ts";
import { mapMs } from "./cable-distance.ts";
import {
  CLEARLY_MS,
  EVIDENCE_MS,
  isImpossible,
  lowerMedian,
  MAX_PATHS,
  type ReportedPath,
  SAME_PLACE_KM,
} from "./evidence.ts";
import type { LatencyPublication } from "./latency-report.ts";

/** Maximum pairs of a place and a cluster at one hub. Further pairs get no votes, and keep the map's time. */
export const MAX_VOTED_PAIRS = 1_000;
const MAX_PAIRS_OF_NAMESPACE = MAX_VOTED_PAIRS / 2;
/** Maximum votes for one pair. The oldest is dropped. */
const MAX_VOTES = 7;
/** A record with the same time is published again once that extends its life by this much. */
const RENEW_MS: DurationMs = 20_000;

export interface CallerReport {
  /** The edge sets this name. Callers with the same name have one vote. */
  readonly voter: string;
  readonly at: Coordinates;
  /** The namespaces of the caller's token. */
  readonly within?: Namespaces;
  readonly paths: readonly ReportedPath[];
}

interface Vote {
  readonly rttMs: DurationMs;
  readonly observedAt: Millis;
}

interface Pair {
  readonly at: Coordinates;
  readonly namespace: string;
  readonly votes: BoundedMap<string, Vote>;
  published: Vote | null;
}

export class CallerVotes {
  /** By the key of the pair's record. */
  readonly #pairs = new Map<string, Pair>();
  readonly #drops: Drops | undefined;

  constructor(drops?: Drops) {
    this.#drops = drops;
  }

  /** Returns the records to publish. Each must expire `EVIDENCE_MS` after its `observedAt`. */
  add({ voter, at, within = null, paths }: CallerReport, catalog: CatalogView, now: Millis): LatencyPublication[] {
    this.#expire(now);
    const hasRoom = this.#roomFor(voter);
    const places = new Map<string, Coordinates>();
    return paths.slice(0, MAX_PATHS).flatMap(({ to, rttMs, ageMs }) => {
      const cluster = catalog.cluster(to)?.record;
      if (!cluster || !covers(within, cluster.namespace)) return [];
      const { coordinates, namespace } = cluster;
      if (ageMs >= EVIDENCE_MS || isImpossible(at, coordinates, rttMs)) return [];
      const place = places.get(namespace) ?? this.#placeOf(at, namespace);
      places.set(namespace, place);
      const from = `callers near ${place.latitude.toFixed(2)},${place.longitude.toFixed(2)}`;
      const key = recordKeys.latency(from, to);
      if (!this.#pairs.has(key) && !hasRoom(namespace)) {
        this.#drops?.dropped("caller_votes");
        return [];
      }
      const pair = this.#pairs.get(key) ?? { at: place, namespace, votes: new BoundedMap(MAX_VOTES), published: null };
      this.#pairs.set(key, pair);
      pair.votes.renew(voter, { rttMs, observedAt: now - ageMs });
      const result = resultOf([...pair.votes.values()], mapMs(pair.at, coordinates));
      if (!result || !isNews(result, pair.published)) return [];
      pair.published = result;
      const callers = pair.votes.size;
      const record: LatencyRecord = { kind: "latency", from, coordinates: pair.at, to, ...result, callers };
      return { key, record };
    });
  }

  #expire(now: Millis): void {
    for (const [key, { votes }] of this.#pairs) {
      for (const [voter, { observedAt }] of votes) if (Math.abs(now - observedAt) >= EVIDENCE_MS) votes.delete(voter);
      if (votes.size === 0) this.#pairs.delete(key);
    }
  }

  /** Callers in one city vote together, although their positions differ. */
  #placeOf(at: Coordinates, namespace: string): Coordinates {
    for (const pair of this.#pairs.values())
      if (pair.namespace === namespace && greatCircleKm(at, pair.at) <= SAME_PLACE_KM / 2) return pair.at;
    return asCarried(at);
  }

  /** Returns a function that takes the room for one more pair, unless the hub, the namespace or the voter has too many. */
  #roomFor(voter: string): (namespace: string) => boolean {
    const ofNamespace = new Map<string, number>();
    let ofVoter = 0;
    for (const { namespace, votes } of this.#pairs.values()) {
      ofNamespace.set(namespace, (ofNamespace.get(namespace) ?? 0) + 1);
      if (votes.has(voter)) ofVoter += 1;
    }
    return (namespace) => {
      const used = ofNamespace.get(namespace) ?? 0;
      if (this.#pairs.size >= MAX_VOTED_PAIRS || used >= MAX_PAIRS_OF_NAMESPACE || ofVoter >= MAX_PATHS) return false;
      ofNamespace.set(namespace, used + 1);
      ofVoter += 1;
      return true;
    };
  }
}

/**
 * Takes the median. The map casts a vote if their number is even, so that one caller can at most move the result to the
 * map's time or to another caller's. The result is as old as the second youngest vote, because it needs two.
 */
function resultOf(votes: readonly Vote[], expectedMs: DurationMs): Vote | null {
  const observedAt = votes.map((vote) => vote.observedAt).sort((a, b) => b - a)[1];
  if (observedAt === undefined) return null;
  const times = votes.map(({ rttMs }) => rttMs);
  const median = lowerMedian(times.length % 2 === 0 ? [...times, expectedMs] : times);
  // The callers disagree, and the map's time must not pass for a measurement.
  if (!times.includes(median) && times.filter((ms) => Math.abs(ms - median) <= CLEARLY_MS).length < 2) return null;
  return { rttMs: Math.ceil(median * 10) / 10, observedAt: Math.floor(observedAt) };
}

function isNews({ rttMs, observedAt }: Vote, published: Vote | null): boolean {
  if (!published || Math.abs(observedAt - published.observedAt) >= RENEW_MS) return true;
  return Math.abs(rttMs - published.rttMs) >= Math.max(2, 0.1 * published.rttMs);
}
