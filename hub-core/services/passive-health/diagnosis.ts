/** Compares an endpoint's latest failures with its own past, and with the same requests at its peers. */
import type { DurationMs, Millis } from "../../base/types.ts";
import { type Sample as Counts, evidenceOf, isConclusive } from "../traffic/evidence.ts";
import { firstNameOf, isFile, lastNameOf } from "../traffic/kinds.ts";
import { isWrite, LATE_MS } from "../traffic/samples.ts";
import { type History, isLost, type Judged } from "./history.ts";
import { withoutPauses } from "./pauses.ts";

export interface Diagnosis {
  /** The samples since the failures began. */
  readonly run: readonly Judged[];
  readonly bad: readonly Judged[];
  /** The peers are clearly `better`, or fail `alike`. */
  readonly peers: "better" | "alike" | "unknown";
  /** True if the peers have lately served what fails here, although that may be too little for a verdict. */
  readonly doPeersServe: boolean;
  /** True if the work or the fault of one route could explain everything, so that nothing speaks against the endpoint. */
  readonly isOfRoute: boolean;
}

/** A lower share of bad requests is not worth the sessions that an ejection ends. */
const LEAST_SHARE = 0.2;
const LEAST_SHARE_OF_WRITES = 0.8;
const LEAST_VISITORS = 3;
const LEAST_TO_EJECT = 6;
const MANY_KINDS = 8;
/** Fewer routes can fail or get slow everywhere at one moment, unless they are most of what the endpoint serves. */
const MANY_ROUTES = 4;
/** A route with this share of the requests is the endpoint's only one. */
const ONLY_ROUTE = 0.9;
const LEAST_IF_FLAPPING = 10;
/** A fault may reach a peer this much earlier, and still be a shared one. */
const SHARED_WITHIN_MS: DurationMs = 60_000;
/**
 * The test is repeated with every report, for ever, so its limit is that of many tests. Chance rarely separates the
 * endpoints `cleanly`, with mostly failures here and none there, or lets one fail `alone`.
 * `npm run bench -- ejections` shows what a change does.
 */
const TESTS = { suspicion: 1, cleanly: 4, alone: 200, otherwise: 1e6 };

/** Returns null if nothing is unusual (PASSIVE-3, PASSIVE-4). With `areWrites`, the histories lack the reads. */
export function diagnose(own: History, peers: readonly History[], now: Millis, areWrites = false): Diagnosis | null {
  const recent = own.recent(now);
  const run = runOf(withoutPauses(recent, own.timeline));
  if (run.length < LEAST_VISITORS) return null;
  const bad = run.filter(({ isBad }) => isBad);
  if (!isBroad(run, bad, own)) return null;
  // The requests of a pause still show which routes the endpoint has.
  const extent = extentOf(run, recent);
  // A late response can be the work that the request has asked for, whereas an error or a lost request cannot.
  const lost = bad.filter(isLost).length;
  const mayBeWork = lost < LEAST_VISITORS || lost <= bad.filter(({ result }) => result === "served").length;
  const isOfRoute = extent === "some routes" || (extent === "only route" && (mayBeWork || areWrites));
  // The path of a read names its work, so the same paths at a peer can be compared. A write has its work in its body.
  const reads = bad.filter(({ kind }) => !isWrite(kind));
  const isComparable =
    !(isOfRoute && mayBeWork) ||
    (new Set(reads.map(({ page }) => page)).size >= LEAST_VISITORS && shareOf(countsOf(run)) >= ONLY_ROUTE);
  const { there, ...comparison } = compare(run, bad, peers, now);
  if (isComparable && comparison.peers === "better") return { run, bad, ...comparison, isOfRoute: false };
  // Writes that nearly all fail are worth an alert even if they have one route, and an only route can be overloaded.
  if (isOfRoute && !areWrites && (extent === "some routes" || reads.length === 0)) return null;
  const isUnusual = [own.past, there].some((usual) => isConclusive(evidenceOf(usual, countsOf(run)), TESTS.suspicion));
  const found = comparison.peers === "alike" ? "alike" : "unknown";
  return isUnusual ? { run, bad, ...comparison, peers: found, isOfRoute } : null;
}

interface Comparison extends Pick<Diagnosis, "peers" | "doPeersServe"> {
  /** The same requests at the peers. */
  readonly there: Counts;
}

function compare(run: readonly Judged[], bad: readonly Judged[], peers: readonly History[], now: Millis): Comparison {
  const from = (bad[0] as Judged).at;
  const until = (bad.at(-1) as Judged).at;
  // If each page is a kind of its own, the peers never get the same ones. Waits at many kinds are no fault of a page.
  const isGeneral = new Set(bad.flatMap(({ kind, result }) => (result === "failed" ? [] : kind))).size >= MANY_KINDS;
  const keyOf = ({ kind }: Judged): number => (isGeneral ? firstNameOf(kind) : kind);
  const failed = new Set(bad.map(keyOf));
  // A peer may already take the same slowness for usual.
  const waits = Map.groupBy(
    bad.filter(({ result }) => result !== "failed" && result !== "cut"),
    keyOf,
  );
  const isNoQuicker = (sample: Judged): boolean =>
    sample.ms >= LATE_MS && (waits.get(keyOf(sample))?.every(({ ms }) => 2 * sample.ms > ms) ?? false);
  const around = peers
    .flatMap((peer) => peer.recent(now))
    .filter((sample) => failed.has(keyOf(sample)) && sample.at >= from - SHARED_WITHIN_MS)
    .map((sample) => (isNoQuicker(sample) ? { ...sample, isBad: true } : sample));
  // A success before or after the failures says nothing, because a shared fault begins and ends too.
  const theirs = around.filter(({ at, isBad }) => isBad || (from < at && at < until));
  const there = countsOf(theirs);
  const lastServedAt = theirs.reduce((latest, { at, isBad }) => (isBad ? latest : Math.max(latest, at)), 0);
  const compared = new Set(theirs.map(keyOf));
  const here = countsOf(run.filter((sample) => compared.has(keyOf(sample))));
  const isAlike = there.bad >= LEAST_VISITORS && 3 * shareOf(there) > shareOf(here);
  const isMostlyBad = here.bad === here.requests || here.bad >= Math.max(LEAST_IF_FLAPPING, here.requests / 2);
  const tests = there.bad > 0 ? TESTS.otherwise : isMostlyBad ? TESTS.cleanly : TESTS.alone;
  const isWorse =
    !isAlike &&
    here.bad >= LEAST_TO_EJECT &&
    lastServedAt > (bad[bad.length >> 1] as Judged).at &&
    isConclusive(evidenceOf(there, here), tests);
  const since = countsOf(around.filter(({ at }) => at > from));
  const doPeersServe = isWorse || (since.requests > 0 && shareOf(since) < LEAST_SHARE);
  return { there, peers: isWorse ? "better" : isAlike ? "alike" : "unknown", doPeersServe };
}

/** Like `diagnose`, for histories of writes. Only errors count, in nearly all writes, and of kinds that have worked (PASSIVE-8). */
export function diagnoseWrites(own: History, peers: readonly History[], now: Millis): Diagnosis | null {
  const found = diagnose(own, peers, now, true);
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

/** Whether the failures remain without the worst client, without the worst sticky key, and without the worst page. */
function isBroad(run: readonly Judged[], bad: readonly Judged[], own: History): boolean {
  const distinct = (field: "client" | "page"): number => new Set(bad.map((sample) => sample[field])).size;
  if (distinct("client") < LEAST_VISITORS) return false;
  if (bad.every(({ mayBePoll }) => mayBePoll) && distinct("page") < LEAST_VISITORS) return false;
  if (distinct("page") === 1 && !own.hasOnly((bad[0] as Judged).page)) return false;
  return (["client", "visitor", "page"] as const).every((field) => {
    const rest = withoutWorst(run, (sample) => sample[field]);
    return rest.requests === 0 || shareOf(rest) >= LEAST_SHARE / 2;
  });
}

/**
 * How much of the endpoint's work the failures affect (PASSIVE-16). A route is named by the first or by the last name in its
 * paths. A name that nearly all requests share, such as a prefix, tells no routes apart.
 */
function extentOf(run: readonly Judged[], recent: readonly Judged[]): "endpoint" | "only route" | "some routes" {
  // The first slow request of a kind shows only how long that kind takes.
  const isTelling = ({ kind, isBad, mayBePoll }: Judged): boolean => (isBad ? !mayBePoll : !isFile(kind));
  const telling = run.filter(isTelling);
  const all = recent.filter(isTelling);
  const extents = [firstNameOf, lastNameOf].map((nameOf) => {
    const routeOf = ({ kind }: Judged): number => nameOf(kind);
    const routes = new Set(telling.filter(({ isBad }) => isBad).map(routeOf));
    const affected = all.filter((sample) => routes.has(routeOf(sample)));
    const largest = Math.max(
      0,
      ...Map.groupBy(affected, routeOf)
        .values()
        .map(({ length }) => length),
    );
    if (largest >= ONLY_ROUTE * all.length) return "only route";
    const rest = withoutWorst(telling, routeOf);
    const isSpread = rest.bad >= Math.max(1, Math.min(LEAST_VISITORS, rest.requests)) && shareOf(rest) >= LEAST_SHARE;
    return isSpread && (routes.size >= MANY_ROUTES || 2 * affected.length > all.length) ? "endpoint" : "some routes";
  });
  return extents.includes("some routes") ? "some routes" : extents.includes("endpoint") ? "endpoint" : "only route";
}

/** Leaves out the samples with the value that has most failures. */
function withoutWorst(samples: readonly Judged[], keyOf: (sample: Judged) => number): Counts {
  const groups = Array.from(Map.groupBy(samples, keyOf).values(), countsOf);
  const worst = groups.reduce((a, b) => (b.bad > a.bad ? b : a), { requests: 0, bad: 0 });
  const { requests, bad } = countsOf(samples);
  return { requests: requests - worst.requests, bad: bad - worst.bad };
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
