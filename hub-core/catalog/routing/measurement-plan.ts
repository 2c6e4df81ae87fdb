/**
 * Chooses the latency measurement that is expected to improve routing most. Uncertain predictions can rank two
 * candidates in the wrong order. The expected cost of that (expected improvement, Jones et al. 1998) is weighted by the
 * probability that they are the best two candidates, and is attributed to each in proportion to its variance.
 */

/** Typical number of candidates per route request. */
const OFFERED = 5;
/** A wrong choice that costs at least 1 ms adds a fixed penalty of 1 ms on top of its expected loss. */
const NOTICED_MS = 1;

export interface Belief {
  /** Expected round-trip time in ms. */
  readonly mean: number;
  /** Standard deviation in ms; 0 for a measured value. */
  readonly deviation: number;
}

/** Returns the index of the unmeasured place most worth measuring, or null if no measurement could change a choice. */
export function worthMeasuring(beliefs: readonly Belief[]): number | null {
  let most = 0;
  let worth: number | null = null;
  blame(beliefs).forEach((value, place) => {
    if (value <= most || beliefs[place]?.deviation === 0) return;
    most = value;
    worth = place;
  });
  return worth;
}

/** Attributes the expected loss from wrong choices to the places whose uncertainty causes it. Takes quadratic time. */
function blame(beliefs: readonly Belief[]): Float64Array {
  const caused = new Float64Array(beliefs.length);
  const order = beliefs.map(({ mean, deviation }, place) => ({ place, mean, variance: deviation ** 2 }));
  order.sort((x, y) => x.mean - y.mean || x.place - y.place);
  order.forEach((further, rank) => {
    const odds = oddsOfSecond(rank, order.length);
    for (const nearer of order.slice(0, rank)) {
      const variance = nearer.variance + further.variance;
      if (variance === 0) continue;
      const spread = Math.sqrt(variance);
      const gap = further.mean - nearer.mean;
      const loss = odds * (expectedLoss(gap, spread) + tail((gap + NOTICED_MS) / spread));
      caused[nearer.place] = (caused[nearer.place] as number) + loss * (nearer.variance / variance);
      caused[further.place] = (caused[further.place] as number) + loss * (further.variance / variance);
    }
  });
  return caused;
}

/**
 * Probability that the place at `rank` and a given nearer place are the best two of `OFFERED` places drawn from
 * `total`.
 */
function oddsOfSecond(rank: number, total: number): number {
  if (total < OFFERED) return 1;
  let odds = 1;
  for (let i = 0; i < OFFERED - 2; i++) odds *= Math.max(0, total - 1 - rank - i) / Math.max(1, total - 2 - i);
  return odds;
}

/** Expected loss from choosing the place that seems nearer by `gap`, if the true difference is normally distributed. */
function expectedLoss(gap: number, spread: number): number {
  const z = gap / spread;
  return spread * (Math.exp((-z * z) / 2) / Math.sqrt(2 * Math.PI)) - gap * tail(z);
}

/** P(Z > z) for z ≥ 0, within 7.5e-8 (Abramowitz & Stegun 26.2.17). */
function tail(z: number): number {
  const t = 1 / (1 + 0.2316419 * z);
  const series = t * (0.31938153 + t * (-0.356563782 + t * (1.781477937 + t * (-1.821255978 + t * 1.330274429))));
  return (Math.exp((-z * z) / 2) / Math.sqrt(2 * Math.PI)) * series;
}
