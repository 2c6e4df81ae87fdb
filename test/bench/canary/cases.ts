/** The behaviour of the two versions in each row of the table. */
import type { Random } from "../../../hub-core/base/random.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";

export interface Attempt {
  readonly isNew: boolean;
  /** The index of the cluster's region. */
  readonly region: number;
  /** Since the start of the canary. */
  readonly atMs: DurationMs;
  /** From 0 to 1, and the same in all attempts of a request. */
  readonly page: number;
  readonly random: Random;
}

export interface Case {
  readonly title: string;
  readonly isWorse: boolean;
  /** 521 is a refused connection. */
  status(attempt: Attempt): 200 | 500 | 503 | 521;
  /** The factor on the usual latency. */
  slowness?(attempt: Attempt): number;
}

const errors =
  (ofOld: number, ofNew: number, status: 500 | 503 = 500): Case["status"] =>
  ({ isNew, random }) =>
    random.float() < (isNew ? ofNew : ofOld) ? status : 200;
/** During the first step, when the new version's few requests make it most vulnerable to chance. */
const isOutage = ({ atMs }: Attempt): boolean => atMs >= 30_400 && atMs < 90_700;
const outage =
  (during: Case["status"]): Case["status"] =>
  (attempt) =>
    isOutage(attempt) ? during(attempt) : usually(attempt);
const usually = errors(0.001, 0.001);

export const CASES = {
  broken: { title: "20 % errors, old 0.1 %", isWorse: true, status: errors(0.001, 0.2) },
  noisy: { title: "20 % errors, old 2 %", isWorse: true, status: errors(0.02, 0.2) },
  retried: { title: "20 % 503s that retries hide, old 0.1 %", isWorse: true, status: errors(0.001, 0.2, 503) },
  subtle: { title: "2 % errors, old 0.1 %", isWorse: true, status: errors(0.001, 0.02) },
  late: {
    title: "20 % errors from the fourth minute, before that 1 % like the old",
    isWorse: true,
    status: (attempt) => errors(0.01, attempt.atMs < 180_000 ? 0.01 : 0.2)(attempt),
  },
  slow: { title: "five times the latency", isWorse: true, status: usually, slowness: ({ isNew }) => (isNew ? 5 : 1) },
  equal: { title: "equal, 1 % errors", isWorse: false, status: errors(0.01, 0.01) },
  outage: {
    title: "equal, both have 50 % errors and ten times the latency for a minute",
    isWorse: false,
    status: outage(errors(0.5, 0.5)),
    slowness: (attempt) => (isOutage(attempt) ? 10 : 1),
  },
  down: { title: "equal, both answer only 503 for a minute", isWorse: false, status: outage(() => 503) },
  region: {
    title: "equal, both answer only 500 in one region for a minute",
    isWorse: false,
    status: outage(({ region }) => (region === 0 ? 500 : 200)),
  },
  refused: {
    title: "equal, both refuse connections in one region for a minute",
    isWorse: false,
    status: outage(({ region }) => (region === 0 ? 521 : 200)),
  },
  page: {
    title: "equal, 2 % of the pages answer 503 in both",
    isWorse: false,
    status: ({ page }) => (page < 0.02 ? 503 : 200),
  },
} as const satisfies Record<string, Case>;
