/** Compares an endpoint's latest failures with its own past, and with the same requests at its peers. */
import type { DurationMs, Millis } from "../../base/types.ts";
import { type Sample as Counts, evidenceOf, isConclusive } from "../traffic/evidence.ts";
import { WAITING_MARKS_MS } from "../traffic/samples.ts";
import type { History, Judged } from "./history.ts";

export interface Diagnosis {
  /** The samples since the failures began. */
  readonly run: readonly Judged[];
  readonly bad: readonly Judged[];
  /** The peers are clearly `better`, or fail `alike`. */
  readonly peers: "better" | "alike" | "unknown";
}

/** A lower share of bad requests is not worth the sessions that an ejection ends. */
const LEAST_SHARE = 0.2;
const LEAST_SHARE_OF_WRITES = 0.8;
const LEAST_VISITORS = 3;
const LEAST_TO_EJECT = 6;
const MANY_KINDS = 8;
const LEAST_IF_FLAPPING = 10;
const PAUSE_MS: DurationMs = 1_500;
/** A fault may reach a peer this much earlier, and still be a shared one. */
const SHARED_WITHIN_MS: DurationMs = 60_000;
/**
 * The test is repeated with every report, for ever, so its limit is that of many tests. Chance rarely separates the
 * endpoints `cleanly`, with mostly failures here and none there, or lets one fail `alone`.
 * `npm run bench -- ejections` shows what a change does.
 */
const TESTS = { suspicion: 1, cleanly: 4, alone: 200, otherwise: 1e6 };

/** Returns null if nothing speaks against the endpoint (PASSIVE-3, PASSIVE-4). */
export function diagnose(own: History, peers: readonly History[], now: Millis): Diagnosis | null {
  const recent = own.recent(now);
  const run = runOf(recent);
  if (run.length < LEAST_VISITORS) return null;
  const bad = run.filter(({ isBad }) => isBad);
  if (!isBroad(run, bad, own) || mayBePause(bad)) return null;
  const from = (bad[0] as Judged).at;
  const until = (bad.at(-1) as Judged).at;
  const kinds = new Set(bad.map(({ kind }) => kind));
  // If each page is a kind of its own, the peers never get the same ones. Waits at many kinds are no fault of a page.
  const isGeneral = new Set(bad.flatMap(({ kind, result }) => (result === "failed" ? [] : kind))).size >= MANY_KINDS;
  const around = peers
    .flatMap((peer) => peer.recent(now))
    .filter(({ kind, at }) => (isGeneral || kinds.has(kind)) && at >= from - SHARED_WITHIN_MS);
  // A success before or after the failures says nothing, because a shared fault begins and ends too.
  const theirs = around.filter(({ at, isBad }) => isBad || (from < at && at < until));
  const there = countsOf(theirs);
  const lastServedAt = Math.max(...theirs.map(({ at, isBad }) => (isBad ? 0 : at)));
  const compared = new Set(theirs.map(({ kind }) => kind));
  const here = countsOf(run.filter(({ kind }) => compared.has(kind) || (isGeneral && theirs.length > 0)));
  const isAlike = there.bad >= LEAST_VISITORS && 3 * shareOf(there) > shareOf(here);
  const isMostlyBad = here.bad === here.requests || here.bad >= Math.max(LEAST_IF_FLAPPING, here.requests / 2);
  const tests = there.bad > 0 ? TESTS.otherwise : isMostlyBad ? TESTS.cleanly : TESTS.alone;
  const isWorse =
    !isAlike &&
    here.bad >= LEAST_TO_EJECT &&
    lastServedAt > (bad[bad.length >> 1] as Judged).at &&
    isConclusive(evidenceOf(there, here), tests);
  if (isWorse) return { run, bad, peers: "better" };
  const isUnusual = [own.past, there].some((usual) => isConclusive(evidenceOf(usual, countsOf(run)), TESTS.suspicion));
  return isUnusual ? { run, bad, peers: isAlike ? "alike" : "unknown" } : null;
}

/** Like `diagnose`, for histories of writes. Only errors count, in nearly all writes, and of kinds that have worked (PASSIVE-8). */
export function diagnoseWrites(own: History, peers: readonly History[], now: Millis): Diagnosis | null {
  const found = diagnose(own, peers, now);
  if (!found) return null;
  const failed = found.bad.filter(({ result }) => result === "failed");
  // A scanner's writes may fail at a healthy endpoint too.
  const known = failed.filter(({ kind }) => [own, ...peers].some((each) => each.usualMs(kind) !== undefined));
  return known.length >= LEAST_VISITORS && failed.length >= LEAST_SHARE_OF_WRITES * found.run.length ? found : null;
}

/** The latest samples that exceed `LEAST_SHARE` by most, as in the CUSUM test (Page 1954). */
function runOf(recent: readonly Judged[]): Judged[] {
  let start = 0;
  let score = 0;
  for (const [index, { isBad }] of recent.entries()) {
    score = Math.max(0, score + Number(isBad) - LEAST_SHARE);
    if (score === 0) start = index + 1;
  }
  // Long polls are normal as long as the endpoint serves other requests.
  const servedAt = recent.findLast(({ isBad }) => !isBad)?.at ?? 0;
  return recent.slice(start).filter(({ mayBePoll, at }) => !mayBePoll || at > servedAt);
}

/** A short pause, as for a garbage collection, delays all requests that arrive within it. */
function mayBePause(bad: readonly Judged[]): boolean {
  const isShortWait = ({ result, ms }: Judged): boolean =>
    result !== "failed" && result !== "cut" && ms < WAITING_MARKS_MS[0];
  return bad.every(isShortWait) && (bad.at(-1) as Judged).at - (bad[0] as Judged).at < PAUSE_MS;
}

/** Whether the failures remain without the worst visitor, and without the worst page. */
function isBroad(run: readonly Judged[], bad: readonly Judged[], own: History): boolean {
  const distinct = (field: "visitor" | "page"): number => new Set(bad.map((sample) => sample[field])).size;
  if (distinct("visitor") < LEAST_VISITORS) return false;
  if (bad.every(({ mayBePoll }) => mayBePoll) && distinct("page") < LEAST_VISITORS) return false;
  if (distinct("page") === 1 && !own.hasOnly((bad[0] as Judged).page)) return false;
  return (["visitor", "page", "kind"] as const).every((field) => {
    const [worst] = [...Map.groupBy(bad, (sample) => sample[field])].reduce((a, b) =>
      b[1].length > a[1].length ? b : a,
    );
    // Many pages of a kind that used to work are more than one page.
    if (field === "kind" && (own.usualMs(worst) ?? Infinity) < WAITING_MARKS_MS[0]) return true;
    const rest = countsOf(run.filter((sample) => sample[field] !== worst));
    return rest.requests === 0 || shareOf(rest) >= LEAST_SHARE / 2;
  });
}

export function detailOf({ run, bad }: Diagnosis): string {
  const isMostly = (wanted: Judged["result"]): boolean =>
    2 * bad.filter(({ result }) => result === wanted).length >= bad.length;
  const symptom = isMostly("failed")
    ? "failed"
    : isMostly("cut")
      ? "broke off or stalled"
      : "were slow or got no response";
  return `${bad.length} of ${run.length} sampled requests ${symptom}`;
}

function countsOf(samples: readonly Judged[]): Counts {
  return { requests: samples.length, bad: samples.filter(({ isBad }) => isBad).length };
}

function shareOf({ requests, bad }: Counts): number {
  return bad / Math.max(1, requests);
}
