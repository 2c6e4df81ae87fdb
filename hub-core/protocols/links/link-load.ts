import type { MembershipConfig } from "../../base/config/hub-config.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import type { Link } from "./link.ts";

export interface MeasuredLink {
  readonly peer: HubId;
  readonly rttMs: DurationMs;
  /** Fraction of probes that went unanswered. */
  readonly loss: number;
  /** Throughput as a fraction of what the flow control window allows at this round-trip time. */
  readonly utilisation: number;
}

export type LinkQuality = { readonly rttMs: DurationMs; readonly loss: number } | undefined;

/** Returns the interval between two link measurements. */
export function measureEvery({ probeIntervalMs }: Pick<MembershipConfig, "probeIntervalMs">): DurationMs {
  return Math.max(5_000, 2 * probeIntervalMs);
}

/** Computes link utilisation from the bytes sent between two measurements. */
export class LinkLoad {
  readonly #seen = new Map<HubId, { bytes: number; at: Millis }>();

  measure(
    links: readonly Pick<Link, "peer" | "bytesSent">[],
    windowBytes: number,
    quality: (peer: HubId) => LinkQuality,
    now: Millis,
  ): MeasuredLink[] {
    const measured: MeasuredLink[] = [];
    const present = new Set<HubId>();
    for (const link of links) {
      present.add(link.peer);
      const before = this.#seen.get(link.peer);
      const bytes = link.bytesSent;
      this.#seen.set(link.peer, { bytes, at: now });
      const known = quality(link.peer);
      if (!known || !before || before.at >= now) continue;
      // The byte counter restarts at zero when a link is renewed.
      const sent = bytes < before.bytes ? bytes : bytes - before.bytes;
      const bytesPerMs = sent / (now - before.at);
      const windowPerMs = windowBytes / Math.max(1, known.rttMs);
      const utilisation = Math.min(1, bytesPerMs / windowPerMs);
      measured.push({ peer: link.peer, rttMs: known.rttMs, loss: known.loss, utilisation });
    }
    for (const peer of this.#seen.keys()) if (!present.has(peer)) this.#seen.delete(peer);
    return measured.sort((a, b) => (a.peer < b.peer ? -1 : 1));
  }
}
