/** Decides which clusters a request tries, and when it gives up waiting for one. */

import { hash32 } from "../../hub-core/base/random.ts";
import type { ClusterId, DurationMs, Millis } from "../../hub-core/base/types.ts";
import { rankIn } from "../../hub-core/catalog/routing/index.ts";
import { isDomain } from "../../hub-core/services/traffic/failure-domains.ts";
import { SUSPICION_MS } from "../../hub-core/services/traffic/findings.ts";
import type { Target } from "../proxy/candidates.ts";
import { DECISIONS, decide, isSafe } from "../proxy/decisions.ts";
import { isOfCloudflare } from "../proxy/ending.ts";
import type { AttemptEnd, Call, Choice, Outcome } from "../proxy/failover.ts";
import { isSameEndpoint, keyOf, type Outliers } from "../proxy/outliers.ts";
import type { ServiceStats } from "../proxy/service-stats.ts";
import type { Spillable } from "../proxy/spilling/queues.ts";
import type { Answer } from "../proxy/transport.ts";
import { stickyKeyOf, type VisitorSession } from "./affinity.ts";
import { type Cautioned, isDoubted, shareOf, trialsOf } from "./endpoints.ts";
import type { VisitContext } from "./proxied-visit.ts";
import { hashOfVisitor, type Trial } from "./sampling.ts";
import { SlowRead } from "./slow-read.ts";
import { type HealthSource, healthOf } from "./source.ts";
import { kindOf } from "./visit.ts";

const MAX_PEERS_TRIED = 64;
/** Up to this share, only anonymous reads make trials, because the endpoint may lack a visitor's session. */
const WITHOUT_SIGNED_IN = 0.5;
/** While retries are futile, this share of them finds out whether they still are. */
const FUTILE_RETRIES = 0.04;

/** A service that is really down must neither delay every visitor nor use up the early calls of other services. */
const WAIT_AGAIN_MS: DurationMs = 30_000;
/** When a wait last found no replacement. The key is a service's outliers, because they outlast the catalog. */
const futileWaitAt = new WeakMap<Outliers, Millis>();

type Sent = Pick<Call<Answer>, "transport" | "isAnsweredOnce" | "isUpgrade">;

interface SessionChoice {
  /** The first ranking, in the order of `#ordered`. */
  readonly first: Target[];
  readonly kept: Target | null;
}

interface TrialChoice {
  /** The endpoint that gets the request instead of the visitor's own, because that one would fail it. */
  readonly peer?: Target;
  readonly trial: Trial;
  readonly beginsWithTrial: boolean;
}

const NO_TRIAL: TrialChoice = { trial: null, beginsWithTrial: false };

/** The result of the phase `choose`. A request gets a new one with each lease. Most rules only change the router's order. */
export class VisitChoice implements Choice {
  readonly named: readonly Target[];
  readonly stats: ServiceStats;
  readonly page: string | undefined;
  readonly kind: number | undefined;
  readonly visitor: string | undefined;
  readonly mayEject: boolean;
  readonly spillable: Spillable | undefined;
  readonly hasAffinity: boolean;
  readonly isLastResort: boolean;
  readonly keepsFirst: boolean;
  readonly trial: Trial;
  readonly beginsWithTrial: boolean;
  readonly budgetOf: string | undefined;
  readonly hedging: SlowRead | undefined;
  readonly #context: VisitContext;
  readonly #call: Sent;
  readonly #session: VisitorSession | null;
  readonly #active: ClusterId | undefined;
  /** The endpoints of the first ranking, or else the last resorts. */
  readonly #open: readonly Target[];
  /** The endpoint of the visitor's session, if the visitor stays there. */
  readonly #kept: Target | null;
  readonly #tried: ClusterId[] = [];
  /** An application's own 503 is worth more than the failure of a cluster that is probably down. */
  #hasAnswer = false;
  #mayBeReplaced: boolean;
  /** Whether the request is within the share of each endpoint. That stays the same in each ranking. */
  #admitted: Map<string, boolean> | undefined;

  /** `session` is null if the service has no affinity. */
  constructor(context: VisitContext, call: Sent, ranked: Target[], session: VisitorSession | null, active?: ClusterId) {
    const { visit, service, rules, source } = context;
    this.#context = context;
    this.#call = call;
    this.#session = session;
    this.#active = active;
    this.stats = source.stats;

    const { first, kept } = this.#chooseForSession(this.#orLastResorts(ranked));
    this.#kept = kept;
    this.#open = first;
    this.#mayBeReplaced = ranked.length > 0 && !active;

    const { peer, trial, beginsWithTrial } = this.#chooseTrial(first[0]);
    this.trial = trial;
    this.beginsWithTrial = beginsWithTrial;

    const lead = peer ?? kept;
    this.named = lead ? ledBy(lead, this.#open) : this.#open;
    this.keepsFirst = kept
      ? decide(DECISIONS.keepEjected, { holdsSession: true, isRefusing: this.#isRefusing() })
      : peer !== undefined;
    this.spillable = this.#limitSpilling();

    this.page = rules.tellsPagesApart ? visit.path : undefined;
    this.kind = rules.tellsPagesApart ? kindOf(visit) : undefined;
    this.visitor = rules.tellsPagesApart ? this.#visitor : undefined;
    this.mayEject = service.mayEject;
    this.hasAffinity = session !== null;
    this.isLastResort = ranked.length === 0;
    this.budgetOf = source.health && service.namespace;
    this.hedging = rules.slowRead === "checked" ? new SlowRead(context, call, this) : undefined;
  }

  async others(than: readonly ClusterId[]): Promise<Target[]> {
    const { rules, source } = this.#context;
    const others = this.#ordered(this.#orLastResorts(await source.rankOthers(than, this.#active)), than);
    if (others.length > 0 || this.#hasAnswer || !rules.awaitsCatalog) return others;
    return this.#orLastResorts(await this.#fromNewerCatalog(than));
  }

  mayRetry(): boolean {
    // The visitor would not have failed without the trial.
    if (this.beginsWithTrial && this.#tried.length <= 1) return true;
    return !this.#failsEverywhere || this.#health.sampler.admits("retry", FUTILE_RETRIES);
  }

  holdsSession(target: Target): boolean {
    return target === this.#kept;
  }

  isKept(target: Target): boolean {
    return this.#mayKeep(target, this.#best([]));
  }

  judged(target: Target, end: AttemptEnd): void {
    const hadAnswer = this.#hasAnswer;
    this.#tried.push(target.cluster_id);
    if (end.answer) this.#hasAnswer = !isOfCloudflare(end.answer);
    // If other clusters give the same response, a check would only add to the load.
    const isExpected = end.ending === "failed" && this.#hasAnswer && (hadAnswer || this.#failsEverywhere);
    this.#context.source.judged(target, isExpected ? { ...end, isDoubtful: false } : end);
  }

  /** The `Set-Cookie` header that keeps the visitor at the endpoint that has answered. Null if the visitor needs none. */
  cookieFor(answer: Answer, { target, ending }: Outcome): Promise<string> | null {
    if (!this.#session) return null;
    const { affinity, value = "", pinned } = this.#session;
    const isDue =
      target === pinned
        ? affinity.needsRenewal(value, answer)
        : decide(DECISIONS.pin, {
            ending,
            isKept: this.#kept !== null && this.#mayKeep(this.#kept, [target]),
            isRefusing: this.#isRefusing(),
            isCutOff: this.#health.isCutOff,
          });
    return isDue ? affinity.cookieFor(target, this.#context.visit) : null;
  }

  /** Orders the first ranking, and decides whether the visitor stays at the endpoint of the session. */
  #chooseForSession(ranked: Target[]): SessionChoice {
    const pinned = this.#session?.pinned;
    // A visitor whose endpoint is ejected has no session left to lose.
    const mayTry = !pinned || this.#isEjected(pinned);
    const first = this.#ordered(ranked, [], mayTry);
    return { first, kept: pinned && this.#mayKeep(pinned, first) ? pinned : null };
  }

  /** Decides whether the request tests an endpoint. `best` is the first endpoint of the ranking. */
  #chooseTrial(best: Target | undefined): TrialChoice {
    const own = this.#kept ?? best;
    const caution = own && this.#cautionOf(own);
    if (!caution) return NO_TRIAL;
    const hasSession = this.#kept !== null || this.#staysWith(caution);
    const isFailing = caution.state === "failing";

    // Only a visitor can show that a peer does better. The cookie stays as it is.
    const isLost = caution.failsAll && (this.#isRepeatable || !caution.clients);
    const triesPeer = isLost && !this.#active && (hasSession || isFailing);
    const peer = triesPeer ? this.#peerFor(caution, best) : undefined;
    if (peer) return { peer, trial: "peer", beginsWithTrial: false };

    const isTested = hasSession ? caution.failsAll : isFailing || isDoubted(caution);
    if (!isTested) return NO_TRIAL;
    const isTrusted = (other: Target): boolean => !isDoubted(this.#cautionOf(other));
    const beginsWithTrial = !hasSession && this.#isRepeatable && isDoubted(caution) && this.#open.some(isTrusted);
    return { trial: "doubted", beginsWithTrial };
  }

  /** Limits the endpoints to which the request may spill. Undefined if it cannot spill at all. */
  #limitSpilling(): Spillable | undefined {
    const { source } = this.#context;
    if (!source.spillable) return undefined;
    // A session stays, and a doubted endpoint needs its trials.
    const mayLeave = this.#kept === null && this.trial === null;
    const mayHost = (other: Target): boolean => {
      if (!mayLeave || source.health?.endpoints.areAllSlow) return false;
      const caution = this.#cautionOf(other);
      return !isDoubted(caution) && caution?.state !== "failing";
    };
    return { ...source.spillable, mayHost };
  }

  get #health(): HealthSource {
    return healthOf(this.#context.source);
  }

  #cautionOf(target: Target): Cautioned | undefined {
    return this.#context.rules.takesCautions ? this.#health.endpoints.cautionOf(target, Date.now()) : undefined;
  }

  get #failsEverywhere(): boolean {
    const { rules, visit } = this.#context;
    return rules.takesCautions && this.#health.endpoints.isRetryFutile(kindOf(visit));
  }

  get #visitor(): string {
    return this.#health.stickyKey ?? stickyKeyOf(this.#context.visit);
  }

  /** Whether the request may belong to a session that a mere suspicion must not end (PASSIVE-16). */
  #staysWith({ clients }: Cautioned): boolean {
    if (!clients) return false;
    // With affinity, a visitor who lacks our cookie is new in spite of other cookies.
    const mayHaveSession = this.#session === null && Boolean(this.#context.visit.headers.get("cookie"));
    return !this.#isRepeatable || mayHaveSession || clients.includes(hashOfVisitor(this.#visitor));
  }

  #isEjected(target: Target): boolean {
    return this.#cautionOf(target)?.state === "ejected";
  }

  #isRefusing(): boolean {
    return this.#kept !== null && this.stats.outliers.isRefusing(keyOf(this.#kept));
  }

  #best(than: readonly ClusterId[]): Target[] {
    return this.#ordered(this.#health.rankAtOnce(than, this.#active), than);
  }

  /** Puts the endpoints last whose share the request has missed, and leaves out the ejected ones unless there is no other. */
  #ordered(found: Target[], than: readonly ClusterId[], mayTry = false): Target[] {
    if (!this.#context.rules.takesCautions || this.#active) return found;
    const health = this.#health;
    const { cautioned, unranked } = health.endpoints;
    if (cautioned.length === 0) return found;
    // No hub would learn the result of a trial.
    const isWanted = mayTry && health.isJudged && !health.isCutOff;
    const isFine = (target: Target): boolean => this.#isInShare(target, isWanted);
    // The router names only one side of a split. Visitors leave it for a fault, but not for load.
    const mayStay = found.some((each) => isFine(each) || !isDoubted(this.#cautionOf(each)));
    const more = mayStay ? [] : this.#beyond(found, than);
    const all = [...found, ...more];
    const open = [...all.filter(isFine), ...all.filter((each) => !isFine(each) && !this.#isEjected(each))];
    const passed = all.slice(0, Math.max(1, all.findIndex(isFine))).filter((each) => !isFine(each));
    if (isWanted && passed[0] && health.endpoints.isTelling(kindOf(this.#context.visit)))
      health.sampler.notePassed(passed[0], Date.now());
    // Only the router applies the visit's filter.
    const left = health.restriction ? [] : unranked;
    const trial = isWanted && this.#trialAmong(passed, left);
    const lead = trial || (passed[0] && this.#cautionOf(passed[0])?.spreads && this.#spread(all.slice(1)));
    if (lead) return ledBy(lead, open);
    return all.some(isFine) || this.#hasAnswer ? open : this.#amongDoubted(open[0] ? open : found, than);
  }

  /** The best endpoints that are not doubted, however many doubted ones the router prefers. These may be last resorts. */
  #beyond(doubted: readonly Target[], than: readonly ClusterId[]): Target[] {
    const health = this.#health;
    const { endpoints } = health;
    const passed = [...than, ...doubted.map(({ cluster_id }) => cluster_id), ...endpoints.doubtedClusters(Date.now())];
    const others = health.rankAtOnce([...new Set(passed)]);
    if (others.length > 0 || !doubted[0] || !this.#context.rules.triesLastResorts) return others;
    // A last resort is often dead, so it gets only requests that another endpoint can repeat, or that would fail anyway.
    const mayRisk = this.#isRepeatable || this.#cautionOf(doubted[0])?.failsAll;
    return health
      .lastResorts([...new Set(passed)])
      .filter((each) => endpoints.servesAsLastResort(each) || (mayRisk && !this.#cautionOf(each)));
  }

  /**
   * A visit's filter may allow only members of a doubted domain. Some were never tried, so its visitors spread over all.
   * Each read draws again, because a few visitors could otherwise all stay at failing members.
   */
  #amongDoubted(found: Target[], than: readonly ClusterId[]): Target[] {
    const caution = found[0] && this.#cautionOf(found[0]);
    if (!caution || !isDomain(caution) || !isDoubted(caution)) return found;
    const salt = this.#isRepeatable ? Math.random() : this.#visitor;
    const drawOf = ({ url }: Target): number => hash32(`${salt} ${url}`);
    return ledBy(
      this.#everyRanked(than).reduce((a, b) => (drawOf(b) < drawOf(a) ? b : a), found[0] as Target),
      found,
    );
  }

  /** Each endpoint or domain gets one chance. */
  #trialAmong(passed: readonly Target[], unranked: readonly Target[]): Target | undefined {
    const subjects = new Set<string | undefined>();
    const isFirst = (each: Target): boolean => subjects.size < subjects.add(this.#cautionOf(each)?.subject).size;
    return (
      passed.find((each) => isFirst(each) && this.#tries(each)) ??
      unranked.find((each) => isFirst(each) && this.#isOpen(each) && this.#tries(each))
    );
  }

  /** Whether only its ejection keeps the router from naming the endpoint. */
  #isOpen({ cluster_id }: Target): boolean {
    return this.#health.standing(cluster_id) === "usable" && !this.#health.withheldBy(cluster_id);
  }

  /** Chooses one of the next two endpoints by their shares. A backup is no match for a peer with a higher priority. */
  #spread(others: readonly Target[]): Target | undefined {
    const kind = kindOf(this.#context.visit);
    const rankOf = ({ score = Infinity }: Target): number => rankIn(score);
    const hosts = others
      .filter((each) => !isDoubted(this.#cautionOf(each)))
      .filter((each, at, [best]) => at < 2 && rankOf(each) <= rankOf(best as Target));
    const [first = 0, second = 0] = hosts.map((each) => {
      const caution = this.#cautionOf(each);
      return caution ? shareOf(caution, kind) : 1;
    });
    return hosts[(this.#steadyDraw("spread") ?? Math.random()) * (first + second) <= first ? 0 : 1];
  }

  #isInShare(target: Target, mayTry: boolean): boolean {
    const caution = this.#cautionOf(target);
    if (!caution || this.#staysWith(caution)) return true;
    if (isDoubted(caution) && !mayTry) return false;
    const share = shareOf(caution, kindOf(this.#context.visit));
    // Trials must not always hit the same visitors.
    const draw = isDoubted(caution) ? null : this.#steadyDraw(caution.subject);
    if (draw !== null) return draw < share;
    const key = caution.subject;
    this.#admitted ??= new Map();
    if (!this.#admitted.has(key)) this.#admitted.set(key, this.#health.sampler.admits(key, share));
    return this.#admitted.get(key) === true;
  }

  get #isRepeatable(): boolean {
    return isSafe(this.#context.visit.method) && !this.#call.isUpgrade;
  }

  /** Whether a read tests an endpoint that it would avoid. A peer repeats it if that goes wrong. */
  #tries(target: Target): boolean {
    const { visit } = this.#context;
    const { endpoints, sampler } = this.#health;
    const caution = this.#cautionOf(target);
    if (!caution || !this.#isRepeatable || endpoints.isSlowByNature(kindOf(visit))) return false;
    const share = Math.max(0, trialsOf(caution) - (this.#call.isAnsweredOnce ? WITHOUT_SIGNED_IN : 0));
    return sampler.admits(`trial ${caution.subject}`, share) && sampler.takesTrial(caution.subject, Date.now());
  }

  /** A visitor who may have a session gets the same number between 0 and 1 with each request. Others get null. */
  #steadyDraw(subject: string): number | null {
    const { visit, source } = this.#context;
    const hasCookie = this.#session !== null || visit.headers.get("cookie");
    const key = source.spillable?.sticky ?? (hasCookie ? stickyKeyOf(visit) : null);
    return key ? hash32(`${key} ${subject}`) / 2 ** 32 : null;
  }

  #orLastResorts(found: Target[]): Target[] {
    if (found.length > 0 || this.#hasAnswer || !this.#context.rules.triesLastResorts) return found;
    return this.#health.lastResorts(this.#tried, this.#active);
  }

  #mayKeep(target: Target, others: readonly Target[]): boolean {
    const { cluster_id } = target;
    if (this.#active) return cluster_id === this.#active;
    const health = this.#health;
    const isSick = this.#isEjected(target) && others.some((other) => !this.#isEjected(other));
    // Nobody has judged a version that a split merely leaves out, so its sessions may end by themselves.
    const isWithheld = (health.withheldBy(cluster_id) ?? "unlisted") !== "unlisted";
    const standing = isSick || isWithheld ? "stopped" : health.standing(cluster_id);
    const isBetter = (other: Target): boolean =>
      !isDoubted(this.#cautionOf(other)) && health.standing(other.cluster_id) === "usable";
    const hasBetter = standing === "failing" && others.some(isBetter);
    return decide(DECISIONS.keep, { standing, hasBetter, isCutOff: health.isCutOff });
  }

  /** The peer that gets a request which would almost certainly fail at `own` (PASSIVE-10). */
  #peerFor(own: Cautioned, preferred: Target | undefined): Target | undefined {
    const health = this.#health;
    const now = Date.now();
    const isDue = (target: Target): boolean => health.sampler.hasTurn(target, now);
    const isLost = own.kinds.includes(kindOf(this.#context.visit)) && Math.abs(now - own.changedAt) <= SUSPICION_MS;
    if (!isLost || isDue(own)) return undefined;
    const next = own.clients ? this.#beyond([own], [])[0] : preferred;
    if (own.state === "suspect" && next && !this.#cautionOf(next)) return next;
    // No peer is known to work, and any of them may be repaired first.
    return this.#everyRanked([]).find((each) => !isSameEndpoint(each, own) && isDue(each));
  }

  /** The router names only a few clusters at a time. */
  *#everyRanked(than: readonly ClusterId[]): Generator<Target> {
    for (const passed = new Set(than); passed.size < than.length + MAX_PEERS_TRIED;) {
      const ranked = this.#health.rankAtOnce([...passed]).filter(({ cluster_id }) => !passed.has(cluster_id));
      if (ranked.length === 0) return;
      yield* ranked;
      for (const { cluster_id } of ranked) passed.add(cluster_id);
    }
  }

  /** An old catalog may lack the one cluster that works, because it was added or undrained since. */
  async #fromNewerCatalog(than: readonly ClusterId[]): Promise<Target[]> {
    const { outliers } = this.stats;
    const now = Date.now();
    // If clusters that seemed healthy have failed, even a recent catalog may have missed a deployment.
    const isUnexpected = this.#mayBeReplaced && this.#tried.length > 0;
    const needsNext = isUnexpected && now - (futileWaitAt.get(outliers) ?? 0) >= WAIT_AGAIN_MS;
    await this.#health.awaitRecent?.(needsNext);
    const found = this.#best(than);
    if (!isUnexpected || found.length > 0) return found;
    this.#mayBeReplaced = false;
    // These clusters have moved to another address.
    const moved = this.#best([]).filter(
      (target) =>
        this.#open.some((each) => each.cluster_id === target.cluster_id) &&
        !this.#open.some((each) => isSameEndpoint(each, target)),
    );
    if (needsNext && moved.length === 0) futileWaitAt.set(outliers, now);
    return moved;
  }
}

function ledBy(lead: Target, targets: readonly Target[]): Target[] {
  return [lead, ...targets.filter((each) => !isSameEndpoint(each, lead))];
}
