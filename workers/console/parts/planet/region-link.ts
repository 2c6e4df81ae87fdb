/** Aggregates all links between two regions into one line on the map. */
import { linksOf, type Planet, quickestMs } from "../../planet.ts";
import type { Tone } from "../badge.tsx";

export interface RegionLink {
  readonly regions: readonly [string, string];
  /** Round-trip time of the fastest link, or null if none was measured. */
  readonly rttMs: number | null;
  readonly tone: Tone;
  /** A short description of the fault, if any. */
  readonly trouble: string | null;
  readonly links: number;
  readonly lost: number;
}

const LOSSY = 0.2;
/** A link counts as slow if it exceeds its best round-trip time by both this factor and `SLOWER_MS`. */
const SLOWER_TIMES = 1.5;
const SLOWER_MS = 30;

export function regionLinksOf(planet: Planet): RegionLink[] {
  const hubs = new Map(planet.nodes.map((node) => [node.id, node]));
  const between = Map.groupBy(linksOf(planet), ({ from, to }) => {
    const regions = [hubs.get(from)?.region ?? "", hubs.get(to)?.region ?? ""].sort();
    return regions.join(" ");
  });
  return [...between].flatMap(([key, links]) => {
    const [a = "", b = ""] = key.split(" ");
    if (a === b) return [];
    const alive = links.filter(({ isLost }) => !isLost);
    const measured = alive.flatMap(({ measured, rtt_ms }) => (measured && rtt_ms !== null ? [rtt_ms] : []));
    const rttMs = measured.length > 0 ? Math.min(...measured) : null;
    const before = Math.min(...alive.map(quickestMs));
    const loss = Math.min(...alive.map(({ loss }) => loss ?? 0));
    const trouble = troubleOf({ isCut: alive.length === 0, loss, rttMs, before });
    const tone: Tone = alive.length === 0 ? "bad" : trouble ? "doubtful" : "good";
    return [{ regions: [a, b], rttMs, tone, trouble, links: links.length, lost: links.length - alive.length }];
  });
}

interface Condition {
  readonly isCut: boolean;
  readonly loss: number;
  readonly rttMs: number | null;
  /** The lowest round-trip time seen so far. */
  readonly before: number;
}

function troubleOf({ isCut, loss, rttMs, before }: Condition): string | null {
  if (isCut) return "lost";
  if (loss >= LOSSY) return `${Math.round(loss * 100)} % loss`;
  const isSlower = rttMs !== null && rttMs > before * SLOWER_TIMES && rttMs > before + SLOWER_MS;
  return isSlower ? `${Math.round(rttMs)} ms, was ${Math.round(before)} ms` : null;
}
