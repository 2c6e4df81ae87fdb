/**
 * Learns the round trips from one caller to the clusters that it uses (hub-core/SPEC/latency.md). It has no timers.
 * Responses drive it, so the probes of a service end with its traffic.
 */
import { BoundedMap } from "../../hub-core/base/bounded-map.ts";
import { greatCircleKm } from "../../hub-core/base/network/great-circle.ts";
import type { ClusterId, Coordinates, DurationMs, Millis } from "../../hub-core/base/types.ts";
import { mapMs } from "../../hub-core/catalog/routing/cable-distance.ts";
import {
  CLEARLY_MS,
  EVIDENCE_MS,
  MAX_PATHS,
  MAX_PATHS_OF_SERVICE,
  type OwnPaths,
  ownPaths,
  type ReportedPath,
  SAME_PLACE_KM,
} from "../../hub-core/catalog/routing/evidence.ts";
import { CONFIRMATIONS, type Handshake, Path } from "./path.ts";
import { isCached, isRelayed, type ResponseHeaders } from "./relays.ts";

/** The budget. A caller also never makes more probes than it has got responses. */
export const MAX_PROBES_PER_MINUTE = 240;
/** A probe that takes longer has failed. */
export const PROBE_TIMEOUT_MS: DurationMs = 2_000;
/** Responses save up to this many probes. */
const MAX_CREDIT = 60;
const MAX_SERVICES = 1_024;
/** The probes of a service are planned at most this often. */
const REVIEW_EVERY_MS: DurationMs = 5_000;
const REPORT_EVERY_MS: DurationMs = 30_000;
/** On Cloudflare, a report that corrects no route needs this many responses, because hubs are billed for it (LAT-15). */
const RESPONSES_PER_REPORT = 300;
/** The pause between the handshakes of one path, so that one short delay does not affect them all. */
const PAUSE_MS: DurationMs = 1_000;
/** A Worker may open six connections at a time, and a further one would wait. */
const MAX_AT_ONCE = 5;
/** The number of clusters that a ranking for `review` should have. */
export const RANKED = 8;
/** The most places of a ranking that are probed, and the most clusters at each. */
const MAX_PLACES = 4;
const MAX_AT_PLACE = 2;
/** The number of probes from which a caller estimates its error. */
const GAPS = 8;

export interface Ranked {
  readonly cluster_id: ClusterId;
  readonly url: string | null;
  readonly expected_latency_ms: DurationMs;
  readonly score: number;
}

/** A cluster with the time that a client without measurements expects. */
export interface Expected extends Pick<Ranked, "cluster_id" | "expected_latency_ms"> {
  readonly coordinates: Coordinates;
}

export interface Exchange {
  /** Names the service with its namespace. */
  readonly service: string;
  /** Where the caller is. */
  readonly at: Coordinates;
  readonly clusterId: ClusterId;
  /** From sending the request to the response's headers. */
  readonly tookMs: DurationMs;
  readonly headers: ResponseHeaders;
}

export interface Prober {
  /** Whether probes are switched on, and the caller may connect to this endpoint. */
  mayProbe(url: string): boolean;
  /** Opens a TCP connection and closes it. Resolves to null if that fails. */
  handshake(url: string): Promise<Handshake | null>;
}

export interface MeterOptions {
  readonly now: () => Millis;
  readonly sleep: (ms: DurationMs) => Promise<void>;
  readonly isOnCloudflare: boolean;
}

interface Service {
  clusters: readonly ClusterId[];
  reviewedAt: Millis;
  /** One object serves all questions for some seconds, so that the router's caches apply. */
  own: OwnPaths | undefined;
  ownAt: Millis;
}

export class PathMeter {
  readonly #o: MeterOptions;
  readonly #paths = new Map<ClusterId, Path>();
  readonly #services = new BoundedMap<string, Service>(MAX_SERVICES);
  #at: Coordinates | null = null;
  #credit = 0;
  /**
   * The gaps of the last probes (LAT-13). A Worker cannot see its own lag, and no process sees that of its machine. Such
   * delays differ from one handshake to the next, unlike the network's time.
   */
  #gaps: DurationMs[] = [];
  /** The start of each probe of the last minute, and of those that are reserved. */
  #probes: Millis[] = [];
  #reportedAt: Millis = -Infinity;
  #responsesSinceReport = 0;

  constructor(options: MeterOptions) {
    this.#o = options;
  }

  /** Where the caller is. Null before its first response. */
  get at(): Coordinates | null {
    return this.#at;
  }

  isAt(at: Coordinates | null): boolean {
    return at?.latitude === this.#at?.latitude && at?.longitude === this.#at?.longitude;
  }

  /** Returns the measurements that a route question for this service should carry. */
  own(name: string): OwnPaths | undefined {
    const service = this.#services.get(name);
    if (!service || !this.#at) return undefined;
    const now = this.#o.now();
    if (Math.abs(now - service.ownAt) < REVIEW_EVERY_MS) return service.own;
    const paths = service.clusters.toSorted().flatMap((id) => this.#paths.get(id)?.measured(id, now) ?? []);
    service.ownAt = now;
    service.own = paths.length === 0 ? undefined : ownPaths(this.#at, paths);
    return service.own;
  }

  /** Notes a response. Returns true if the caller should now call `review`. */
  answered({ service: name, at, clusterId, tookMs, headers }: Exchange): boolean {
    const now = this.#o.now();
    if (!this.isAt(at)) this.#moveTo(at);
    this.#responsesSinceReport += 1;
    this.#credit = Math.min(MAX_CREDIT, this.#credit + 1);
    const path = this.#pathTo(clusterId, now);
    if (path?.used(tookMs, now)) {
      if (isRelayed(headers, this.#o.isOnCloudflare)) path.relayed(now);
      if (!isCached(headers)) path.responded(tookMs, now);
    }
    // A short-lived caller would gain nothing from probes.
    if (this.#credit < 2 * CONFIRMATIONS) return false;
    const service = this.#services.get(name) ?? { clusters: [], reviewedAt: -Infinity, own: undefined, ownAt: 0 };
    if (Math.abs(now - service.reviewedAt) < REVIEW_EVERY_MS) return false;
    service.reviewedAt = now;
    this.#services.renew(name, service);
    return true;
  }

  /**
   * Probes the paths of a service that are due. `rankings` are the last decision, and one without this caller's
   * measurements. The second keeps a slow cluster under observation, however many others have overtaken it.
   */
  async review(name: string, rankings: readonly (readonly Ranked[])[], prober: Prober): Promise<void> {
    const service = this.#services.get(name);
    if (!service) return;
    const now = this.#o.now();
    // Earlier clusters stay, because other requests may have other constraints.
    const named = rankings.flat().map(({ cluster_id }) => cluster_id);
    service.clusters = [...new Set([...named, ...service.clusters])].slice(0, MAX_PATHS_OF_SERVICE);
    const chosenScore = rankings[0]?.[0]?.score ?? 0;
    const due = new Map<Path, Ranked & { readonly url: string }>();
    for (const { url, ...target } of rankings.flatMap((ranking) => closeOf(ranking, chosenScore))) {
      if (url === null || !prober.mayProbe(url)) continue;
      const path = this.#pathTo(target.cluster_id, now);
      if (!path) continue;
      path.activeAt = now;
      if (path.isDue(now) && due.size < MAX_AT_ONCE) due.set(path, { ...target, url });
    }
    // All of them are probed together, because a comparison of a measured path with the map would be less exact.
    if (due.size === 0 || !this.#reserve(CONFIRMATIONS * due.size, now)) return;
    const before = Array.from(due, ([path, { cluster_id }]) => path.measured(cluster_id, now)[0]);
    await Promise.all(Array.from(due, ([path, { url }]) => this.#probe(path, url, prober)));
    const typicalGapMs = this.#gaps.toSorted((a, b) => a - b)[this.#gaps.length >> 1] ?? 0;
    for (const [at, [path, { cluster_id }]] of [...due].entries()) {
      path.judge(typicalGapMs);
      const was = before[at];
      const is = path.measured(cluster_id, this.#o.now())[0];
      // The other clients of this place should not wait for such news.
      if (was?.kind === "connection" && is && Math.abs(is.rttMs - was.rttMs) > CLEARLY_MS) this.#reportedAt = -Infinity;
    }
    service.ownAt = -Infinity;
  }

  /** Returns the handshake times for the hubs if a report is due, and otherwise null. */
  takeReport(expected: readonly Expected[] = []): ReportedPath[] | null {
    const now = this.#o.now();
    if (Math.abs(now - this.#reportedAt) < REPORT_EVERY_MS) return null;
    const report = [...this.#paths].flatMap(([to, path]) => {
      const [time] = path.measured(to, now);
      const ageMs = Math.max(0, Math.round(now - path.activeAt));
      return time?.kind === "connection" ? { to, rttMs: time.rttMs, ageMs } : [];
    });
    if (report.length === 0 || !this.#at) return null;
    const isAffordable = !this.#o.isOnCloudflare || this.#responsesSinceReport >= RESPONSES_PER_REPORT;
    if (!isAffordable && !correctsRoute(report, expected, this.#at)) return null;
    this.#responsesSinceReport = 0;
    this.#reportedAt = now;
    return report;
  }

  async #probe(path: Path, url: string, prober: Prober): Promise<void> {
    const { now, sleep } = this.#o;
    path.probing(now());
    let made = 0;
    while (made < CONFIRMATIONS) {
      if (made++ > 0) await sleep(PAUSE_MS);
      const handshake = await prober.handshake(url);
      // Health checks judge a cluster that cannot be reached.
      if (handshake === null || path.connected(handshake, now())) break;
    }
    this.#credit += CONFIRMATIONS - made;
    this.#probes.splice(this.#probes.length - (CONFIRMATIONS - made));
    this.#gaps = this.#gaps.concat(path.gapMs ?? []).slice(-GAPS);
  }

  #reserve(probes: number, now: Millis): boolean {
    // The last handshake of a path begins some seconds after its reservation.
    const countedMs = 60_000 + (CONFIRMATIONS - 1) * (PROBE_TIMEOUT_MS + PAUSE_MS);
    this.#probes = this.#probes.filter((at) => Math.abs(now - at) < countedMs);
    if (probes > this.#credit || this.#probes.length + probes > MAX_PROBES_PER_MINUTE) return false;
    this.#credit -= probes;
    this.#probes.push(...Array<Millis>(probes).fill(now));
    return true;
  }

  /** Returns null if the meter is full of paths that are in use. */
  #pathTo(id: ClusterId, now: Millis): Path | null {
    const known = this.#paths.get(id);
    if (known) return known;
    if (this.#paths.size >= MAX_PATHS)
      for (const [other, { activeAt }] of this.#paths)
        if (Math.abs(now - activeAt) >= EVIDENCE_MS) this.#paths.delete(other);
    if (this.#paths.size >= MAX_PATHS) return null;
    const path = new Path();
    this.#paths.set(id, path);
    return path;
  }

  #moveTo(at: Coordinates): void {
    if (this.#at && greatCircleKm(this.#at, at) > SAME_PLACE_KM) {
      this.#paths.clear();
      this.#services.clear();
    }
    this.#at = { latitude: at.latitude, longitude: at.longitude };
  }
}

/**
 * Whether the cluster that seems nearest is clearly slower than another. The map alone counts too, because the published
 * votes that correct it would otherwise expire.
 */
function correctsRoute(report: readonly ReportedPath[], expected: readonly Expected[], at: Coordinates): boolean {
  const times = expected.flatMap(({ cluster_id, expected_latency_ms: published, coordinates }) => {
    const measured = report.find(({ to }) => to === cluster_id)?.rttMs;
    return measured === undefined ? [] : { measured, published, map: mapMs(at, coordinates) };
  });
  const least = (kind: keyof (typeof times)[number]): DurationMs => Math.min(...times.map((time) => time[kind]));
  const slow = times.filter(({ measured }) => measured > least("measured") + CLEARLY_MS);
  return slow.some(({ published, map }) => published === least("published") || map === least("map"));
}

/**
 * Selects the clusters of the best two places, and those that could be the best if the map is wrong. If the chosen one
 * has become slow, that includes all which the map expects to beat its `chosenScore`.
 */
function closeOf(ranking: readonly Ranked[], chosenScore: number): readonly Ranked[] {
  // A measurement cannot change the choice of a service's only cluster.
  if (ranking.length < 2) return [];
  const limit = Math.max(chosenScore, 2 * Math.max(0, Math.min(...ranking.map(({ score }) => score))) + 30);
  // Clusters at one place have the same expected time.
  const atPlace = new Map<DurationMs, number>();
  return ranking.filter(({ expected_latency_ms: place, score }) => {
    const count = atPlace.get(place) ?? 0;
    const hasRoom = count === 0 ? atPlace.size < MAX_PLACES : count < MAX_AT_PLACE;
    if (!hasRoom || (score > limit && (count > 0 || atPlace.size > 1))) return false;
    atPlace.set(place, count + 1);
    return true;
  });
}
