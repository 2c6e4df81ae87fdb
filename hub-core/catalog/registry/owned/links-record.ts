/**
 * Decides when link measurements are published. Round-trip times are noisy, so only changes that could affect a route
 * count.
 */
import type { DurationMs, HubId, Millis } from "../../../base/types.ts";
import type { LinksRecord } from "../../../base/wire/catalog.ts";
import { RESTING_RTT_SPACING_MS, RoundTrip, RTT_JUMP_MS, RTT_SPACING_MS } from "../health/round-trip.ts";

export type MeasuredLink = LinksRecord["links"][number];

const MAX_LINKS = 64;
/** Minimum interval between two records. */
const SPACING_MS = 1_000;
/** Minimum interval when only the measurements have changed. */
const DRIFT_AFTER_MS = RTT_SPACING_MS;
/** Minimum interval for changed measurements when hubs hibernate, because each publication wakes them all. */
const RESTING_DRIFT_AFTER_MS = RESTING_RTT_SPACING_MS;
/** An unchanged record is republished at this interval, so that readers can see that it is current. */
const REFRESH_AFTER_MS: DurationMs = 3_600_000;

/** Tracks each link's recent minimum round-trip time, which filters out delays from startup and load. */
export class LinkTrips {
  readonly #trips = new Map<HubId, RoundTrip>();

  /** Restores the measurements from before a restart, because the first samples of a cold process are too high. */
  know(links: readonly MeasuredLink[]): void {
    for (const { peer, rttMs } of links) this.#trips.set(peer, new RoundTrip(rttMs));
  }

  of(measured: readonly MeasuredLink[]): MeasuredLink[] {
    const present = new Set(measured.map(({ peer }) => peer));
    for (const peer of this.#trips.keys()) {
      if (this.#trips.size > MAX_LINKS && !present.has(peer)) this.#trips.delete(peer);
    }
    return measured.map((link) => {
      const trip = this.#trips.getOrInsertComputed(link.peer, () => new RoundTrip(null));
      trip.sample(link.rttMs);
      return { ...link, rttMs: trip.leastMs };
    });
  }
}

interface Circumstances {
  /** True if publishing would wake hibernating hubs. */
  readonly wakes: boolean;
  /** True for a local hub, whose links stay within its region. */
  readonly isLocal: boolean;
  /** True if some open links have not been measured yet. */
  readonly isPartial: boolean;
}

/** True if the measurements should be published. */
export function shouldPublish(
  published: LinksRecord | undefined,
  measured: readonly MeasuredLink[],
  now: Millis,
  { wakes, isLocal, isPartial }: Circumstances,
): boolean {
  // Storage does not keep `areBounds`.
  if (!published || published.areBounds !== wakes) return true;
  const age = now - published.updatedAt;
  // The age is negative if the record was stored while the clock was ahead.
  if (age < SPACING_MS) return age < 0;
  if (age >= REFRESH_AFTER_MS) return measured.length > 0;
  const before = new Map(published.links.map((link) => [link.peer, link]));
  const kept = measured.filter(({ peer }) => before.has(peer)).length;
  if (kept < before.size) return true;
  const driftAfterMs = wakes ? RESTING_DRIFT_AFTER_MS : DRIFT_AFTER_MS;
  // A hibernating hub measures one link every second beat, and would publish a record for each.
  if (kept < measured.length && (!wakes || !isPartial || age >= driftAfterMs)) return true;
  return measured.some((link) => {
    const old = before.get(link.peer);
    if (old === undefined) return false;
    // Routes follow such a change, so it is worth waking the other hubs. Within a region, it only shows that they are busy.
    if (Math.abs(link.rttMs - old.rttMs) >= RTT_JUMP_MS && !(wakes && isLocal)) return true;
    const isShorter = rttDiffers(old, link) && link.rttMs < old.rttMs;
    return (isShorter && !wakes) || (age >= driftAfterMs && differs(old, link));
  });
}

/** Significant changes are 10 % and 2 ms of round-trip time, 5 points of loss or 10 points of utilisation. */
function differs(a: MeasuredLink, b: MeasuredLink): boolean {
  return rttDiffers(a, b) || Math.abs(a.loss - b.loss) >= 0.05 || Math.abs(a.utilisation - b.utilisation) >= 0.1;
}

function rttDiffers(a: MeasuredLink, b: MeasuredLink): boolean {
  const rtt = Math.abs(a.rttMs - b.rttMs);
  return rtt >= 2 && rtt >= 0.1 * a.rttMs;
}

/** Keeps the MAX_LINKS fastest links, sorted by peer so that equal measurements encode identically. */
export function linksRecord(measured: readonly MeasuredLink[], now: Millis, areBounds: boolean): LinksRecord {
  const nearest = [...measured].sort((a, b) => a.rttMs - b.rttMs || (a.peer < b.peer ? -1 : 1)).slice(0, MAX_LINKS);
  return { kind: "links", links: nearest.sort((a, b) => (a.peer < b.peer ? -1 : 1)), updatedAt: now, areBounds };
}
