/**
 * The sequential test. Given how many requests of a period were bad, chance alone decides how many of them an equally
 * good version gets, however bad the period was. Each period yields the likelihood ratio of "worse" against that chance.
 *
 * This is the conditional e-variable of Hao, Grünwald, Lardy, Long and Adams, "E-values for k-Sample Tests With
 * Exponential Families" (arXiv:2303.00471), which extends Wald's sequential test of two proportions. By Ville's
 * inequality, the product of such ratios ever reaches 1/α with a probability of at most α.
 */

/** The alternatives: how many times higher the new version's odds of a bad request are. Below about 1.4, all of them lose. */
const ODDS_RATIOS = [2, 5, 20, 100] as const;
/** The probability of stopping a version that is as good as the old one, over a whole run. */
const FALSE_STOPS = 0.01;
/** Larger periods are scaled down, which bounds the work and only weakens their evidence. */
const MAX_REQUESTS = 10_000;

/** The logarithm of the likelihood ratio for each of `ODDS_RATIOS`. Those of different periods and hubs add up. */
export type Evidence = readonly number[];

export const NO_EVIDENCE: Evidence = ODDS_RATIOS.map(() => 0);

export interface Sample {
  readonly requests: number;
  readonly bad: number;
}

export function evidenceOf(old: Sample, fresh: Sample): Evidence {
  if (old.bad + fresh.bad === 0) return NO_EVIDENCE;
  const scale = Math.min(1, MAX_REQUESTS / (old.requests + fresh.requests));
  const oldRequests = Math.round(old.requests * scale);
  const newRequests = Math.round(fresh.requests * scale);
  const newBad = Math.round(fresh.bad * scale);
  const bad = newBad + Math.round(old.bad * scale);
  // The hypergeometric weight of each number of bad requests that the new version could have had, as a logarithm.
  const fewest = Math.max(0, bad - oldRequests);
  const weights = [0];
  for (let count = fewest; count < Math.min(bad, newRequests); count++) {
    const ratio = ((newRequests - count) * (bad - count)) / ((count + 1) * (oldRequests - bad + count + 1));
    weights.push((weights.at(-1) as number) + Math.log(ratio));
  }
  const byChance = logOfSum(weights);
  return ODDS_RATIOS.map(
    (odds) => byChance - logOfSum(weights.map((weight, index) => weight + (fewest + index - newBad) * Math.log(odds))),
  );
}

export function addEvidence(a: Evidence, b: Evidence): Evidence {
  return b === NO_EVIDENCE ? a : a.map((value, index) => value + (b[index] ?? 0));
}

/** `tests` is the number of tests that share the run's probability of a false stop. */
export function isConclusive(evidence: Evidence, tests: number): boolean {
  return logOfSum(evidence) - Math.log(ODDS_RATIOS.length) >= Math.log(tests / FALSE_STOPS);
}

function logOfSum(logarithms: readonly number[]): number {
  const largest = logarithms.reduce((a, b) => Math.max(a, b));
  return largest + Math.log(logarithms.reduce((sum, value) => sum + Math.exp(value - largest), 0));
}
