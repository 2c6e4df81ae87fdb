/** Decides whether an endpoint or a failure domain is suspect, failing or ejected, and when it has recovered. */

import type { DurationMs, Millis } from "../../base/types.ts";
import { contains, isDomain, keyOfEndpoint } from "../traffic/failure-domains.ts";
import type { Caution } from "../traffic/findings.ts";
import { type EndpointName, isWrite } from "../traffic/samples.ts";
import { type Diagnosis, detailOf, diagnose, diagnoseWrites } from "./diagnosis.ts";
import { type History, type Judged, WINDOW_MS } from "./history.ts";
import { MAX_KINDS_NAMED, type PassiveVerdict } from "./records.ts";
import { hasRecovered, servesAgain } from "./recovery.ts";
import type { JudgedEndpoint, ServiceEndpoints } from "./service-endpoints.ts";
import { failsAll, isOutage, losesAll } from "./severity.ts";
import { RELAPSE_MS } from "./share.ts";
import { SharedFaults } from "./shared-faults.ts";
import { IDLE_MS } from "./sick-endpoint.ts";
import { type Doubt, mayBeLoad, Steering } from "./steering.ts";
import { medianOf } from "./usual-times.ts";
import { isSick, type Verdicts } from "./verdicts.ts";
import { EJECT_AFTER_MS, RECOVERY, REMEMBER_MS, tellingFor, type Watched } from "./watched.ts";
import type { Watchlist } from "./watchlist.ts";

/** The services that an endpoint or a domain belongs to. */
export type Services = readonly ServiceEndpoints[];

const FAILING_AFTER_MS: DurationMs = 20_000;
/** Failures that lead to no verdict in this time, and with this many samples, become the usual state. */
const ACQUIT = { afterMs: 120_000, leastSamples: 40 };
/** This many reads may fail by chance during a fault of writes. */
const STRAY_READS = 2;
const FIRST_EJECTION_MS: DurationMs = 15_000;
/** Further failures renew a verdict, because its hub may restart or get no samples, and would then end it. */
const RENEW_MS: DurationMs = IDLE_MS / 3;

export class EndpointJudge {
  /** Suspicions, and the latest findings about failing endpoints. They are neither stored nor gossiped. */
  readonly suspects = new Map<string, Caution>();
  readonly steering: Steering;
  readonly domains: SharedFaults;
  readonly #watchlist: Watchlist;
  readonly #verdicts: Verdicts;

  constructor(watchlist: Watchlist, verdicts: Verdicts) {
    this.#watchlist = watchlist;
    this.#verdicts = verdicts;
    this.steering = new Steering(watchlist.all, (key) => this.#doubtOf(key));
    this.domains = new SharedFaults(watchlist, verdicts, this.suspects);
  }

  #doubtOf(key: string): Doubt | undefined {
    const verdict = this.#verdicts.of(key);
    const suspicion = this.suspects.get(key);
    if (verdict?.state === "ejected") return { ...verdict, state: "ejected" };
    return suspicion?.state === "suspect" ? suspicion : undefined;
  }

  judgeEndpoint(watched: Watched, services: Services, now: Millis): void {
    this.#weigh(watched, services, now);
    this.steering.follow(watched, now);
  }

  judgeDomain(watched: Watched, services: Services, now: Millis): void {
    const { name } = watched;
    const members = services.flatMap((each) => each.membersOf(name));
    if (!this.domains.isInDoubt(name) && this.#isBetterJudgedSingly(watched, services, members, now)) return;
    this.followChecks(
      watched,
      members.reduce((earliest, { inUseSince }) => Math.min(earliest, inUseSince ?? 0), now),
      now,
    );
    watched.ofCanary = services.flatMap(({ ofCanary }) => ofCanary.filter((each) => contains(name, each)));
    // Spared members would be judged one by one, so the next failure forms the domain again with all of them.
    if (this.domains.hasSpread(name, now)) return this.end(name, now);
    for (const member of this.domains.spareRepaired(watched, now)) this.end(member, now);
    this.judgeEndpoint(watched, services, now);
    const verdict = this.#verdicts.of(keyOfEndpoint(name));
    if (verdict && isSick(verdict)) this.domains.publishSpared(watched, verdict, now);
  }

  /** The endpoint's domain is judged instead. */
  leaveToDomain(watched: Watched): void {
    this.forget(keyOfEndpoint(watched.name));
    watched.doubtedSince = null;
  }

  forget(key: string): void {
    this.suspects.delete(key);
    this.steering.forget(key);
  }

  /** Failures are over once their cluster has returned from a failed check or a drain, unless the endpoint keeps relapsing. */
  followChecks({ name, history }: Watched, inUseSince: Millis, now: Millis): void {
    const key = keyOfEndpoint(name);
    if (!this.#doubtOf(key) || history.recent(now).some(({ at, isBad }) => isBad && at >= inUseSince)) return;
    const verdict = this.#verdicts.of(key);
    const isEjected = verdict?.state === "ejected";
    if (!history.hasBad || verdict?.state === "failing" || (verdict?.ejections ?? 0) > Number(isEjected)) return;
    this.forgive(key);
    this.steering.forget(key);
    if (verdict && isEjected) this.#verdicts.decide({ ...verdict, state: "well" }, now);
  }

  /** No visitor tries a standby, so it could never show its recovery (PASSIVE-6). */
  isUntried(verdict: PassiveVerdict, services: Services, now: Millis): boolean {
    const since = Math.max(verdict.changedAt, this.#watchlist.all.get(keyOfEndpoint(verdict))?.sampledAt ?? 0);
    if (now - since > REMEMBER_MS) return true;
    if (verdict.state !== "failing" || now - since <= IDLE_MS) return false;
    const served = this.peersOf(verdict, services)
      .map(({ key }) => (this.#verdicts.isSick(key) ? undefined : this.#watchlist.all.get(key)))
      .flatMap((peer) => (peer?.doubtedSince === null ? peer.history.recent(now) : []))
      .filter(({ at, isBad }) => at > since && !isBad);
    return served.length >= RECOVERY.served;
  }

  end(subject: EndpointName, now: Millis): void {
    // The first members may have been judged by themselves.
    const own = isDomain(subject) ? this.domains.membersOf(subject).map(({ name }) => keyOfEndpoint(name)) : [];
    for (const key of [keyOfEndpoint(subject), ...own]) {
      const ending = this.#verdicts.of(key);
      this.forgive(key);
      if (ending && isSick(ending))
        this.#verdicts.decide({ ...ending, state: ending.state === "ejected" ? "returning" : "well" }, now);
    }
  }

  /** The failures that led to a verdict must not lead to another one. */
  forgive(key: string): void {
    const watched = this.#watchlist.all.get(key);
    this.suspects.delete(key);
    if (!watched) return;
    for (const { history, writes } of [
      watched,
      ...(isDomain(watched.name) ? this.domains.membersOf(watched.name) : []),
    ]) {
      history.forgetBad();
      writes.forgetBad();
    }
    watched.doubtedSince = null;
  }

  peersOf(subject: EndpointName, services: Services): JudgedEndpoint[] {
    const ejectedWith = this.domains.lookup(["ejected"]);
    const spared = new Set(isDomain(subject) ? this.domains.sparedBy(subject).map(keyOfEndpoint) : []);
    return services
      .flatMap((each) => each.peersOf(subject, spared))
      .filter((peer) => this.#verdicts.of(peer.key)?.state !== "ejected" && !ejectedWith(peer));
  }

  /** In a surge, each member has a queue and a share of its own. Without a peer, an untried member is the visitors' only chance. */
  #isBetterJudgedSingly(
    { name, history }: Watched,
    services: Services,
    members: readonly JudgedEndpoint[],
    now: Millis,
  ): boolean {
    const recent = history.recent(now);
    const mayQueue = mayBeLoad(recent.slice(recent.findIndex(({ isBad }) => isBad)));
    if (mayQueue && members.some((each) => this.steering.isStrained(each, now))) return true;
    const isUntried = ({ key, inUseSince }: JudgedEndpoint): boolean =>
      inUseSince !== null && !this.#watchlist.all.get(key)?.history.hasBad;
    return members.some(isUntried) && this.peersOf(name, services).length === 0;
  }

  #weigh(watched: Watched, services: Services, now: Millis): void {
    const { name, history, writes } = watched;
    const key = keyOfEndpoint(name);
    const verdict = this.#verdicts.of(key);
    this.suspects.delete(key);
    watched.excusedMs = null;
    const mayEnd = verdict && isSick(verdict) && !this.#mustStayOut(verdict, services, now);
    if (mayEnd && hasRecovered(verdict, tellingFor(verdict, watched, now), now)) return this.end(verdict, now);
    if (verdict?.state === "ejected") return;
    const isFailing = verdict?.state === "failing";
    if (isFailing && history.recent(now).some(({ at, isBad }) => isBad && at > verdict.changedAt + RENEW_MS))
      this.#verdicts.decide(verdict, now);
    const peers = history.hasBad || writes.hasBad ? this.peersOf(name, services).map((peer) => peer.key) : null;
    const found = peers && this.#diagnose(watched, peers, now);
    if (!found) {
      watched.doubtedSince = null;
      const mayQueue = this.steering.mayQueue(name, now);
      if (!isFailing) for (const each of [history, writes]) each.learn(mayQueue);
      return;
    }
    if (watched.doubtedSince === null) for (const each of [history, writes]) each.forgetLatestTimes(now);
    const { run, bad } = found;
    const overloaded = isFailing ? [] : this.steering.takeAsOverload(watched, run, peers, now);
    for (const each of overloaded) this.suspects.delete(each);
    const hasReturned = verdict?.state === "returning" && Math.abs(now - verdict.changedAt) < RELAPSE_MS;
    watched.keepsClients =
      found.isOfRoute || (overloaded.length === 0 && !hasReturned && !found.doPeersServe && !losesAll(found));
    if (overloaded.length > 0) {
      watched.doubtedSince = null;
      return;
    }
    // The first failure of a run may be an earlier one by chance.
    watched.doubtedSince ??= (bad[1] as Judged).at;
    const since = watched.doubtedSince;
    const lastedMs = (bad.at(-1) as Judged).at - since;
    const certain = bad.filter(({ mayBePoll }) => !mayBePoll);
    const kinds = [...new Set(certain.map(({ kind }) => kind))].slice(-MAX_KINDS_NAMED);
    const ejections = verdict?.ejections ?? 0;
    const finding = { ...name, since: isFailing ? verdict.since : since, kinds, detail: detailOf(found) };
    const isWorse = found.peers === "better" && lastedMs >= EJECT_AFTER_MS;
    if (isWorse && this.#verdicts.decide({ ...finding, state: "ejected", ejections: ejections + 1 }, now)) return;
    // While the peers may still prove better, an alert that all visitors are hurt would be false.
    const patienceMs = FAILING_AFTER_MS * (found.peers === "unknown" && peers.length > 0 && !found.isOfRoute ? 2 : 1);
    // A service may always have been slow.
    const isItsPace =
      certain.length === 0 &&
      (found.peers === "alike" || peers.length === 0 || found.isOfRoute) &&
      bad.some(({ result }) => result === "served");
    const isSlowWork = found.isOfRoute && !losesAll(found);
    if (!isFailing && lastedMs >= patienceMs && !isSlowWork && isOutage(found))
      this.#verdicts.decide({ ...finding, state: "failing", ejections }, now);
    else if (
      !isFailing &&
      !isWorse &&
      (isItsPace || (lastedMs >= ACQUIT.afterMs && run.length >= ACQUIT.leastSamples))
    ) {
      watched.doubtedSince = null;
      writes.acquit();
      history.acquit();
      return this.forgive(key);
    }
    const isSuspect = found.peers !== "alike" && peers.length > 0 && !found.isOfRoute;
    if (!isSuspect) watched.excusedMs = medianOf(run.filter(({ result }) => result === "served").map(({ ms }) => ms));
    if ((isSuspect || this.#verdicts.isSick(key)) && !servesAgain(found))
      this.suspects.set(key, {
        ...name,
        state: isSuspect ? "suspect" : "failing",
        changedAt: (bad.at(-1) as Judged).at,
        kinds,
        failsAll: lastedMs >= EJECT_AFTER_MS && !found.isOfRoute && failsAll(found),
      });
  }

  /** The minimum length of an ejection protects visitors only while a peer serves them. */
  #mustStayOut(verdict: PassiveVerdict, services: Services, now: Millis): boolean {
    const { state, changedAt, ejections } = verdict;
    const failedAt =
      this.#watchlist.all
        .get(keyOfEndpoint(verdict))
        ?.history.recent(now)
        .findLast(({ isBad }) => isBad)?.at ?? 0;
    const isEarly =
      Math.abs(now - changedAt) < Math.min(WINDOW_MS, FIRST_EJECTION_MS * 2 ** (ejections - 1)) ||
      Math.abs(now - failedAt) < FIRST_EJECTION_MS;
    return (
      state === "ejected" && isEarly && this.peersOf(verdict, services).some(({ key }) => !this.#verdicts.isSick(key))
    );
  }

  #diagnose({ history, writes }: Watched, peers: readonly string[], now: Millis): Diagnosis | null {
    const ofAll = history.hasBad ? diagnose(history, this.#bestOf(peers, "history"), now) : null;
    // The writes of a wider fault must not keep the endpoint in doubt when its reads work again.
    if (ofAll && ofAll.bad.filter(({ kind }) => !isWrite(kind)).length > STRAY_READS) writes.forgetBad();
    const ofWrites = writes.hasBad ? diagnoseWrites(writes, this.#bestOf(peers, "writes"), now) : null;
    const isWider = ofAll?.peers === "better" || (ofWrites?.isOfRoute && ofAll?.isOfRoute === false);
    return isWider && ofWrites?.peers !== "better" ? ofAll : (ofWrites ?? ofAll);
  }

  /** Two sick endpoints must not excuse each other while a third one works. */
  #bestOf(peers: readonly string[], part: "history" | "writes"): History[] {
    const all = peers.map((key) => this.#watchlist.all.get(key));
    const undoubted = all.filter((peer) => !peer?.[part].hasBad);
    const domainOf = this.domains.lookup(["suspect", "failing"]);
    const isAnyDoubted = all.some((peer) => peer?.doubtedSince || (peer?.located && domainOf(peer.located)));
    return (undoubted.length > 0 && isAnyDoubted ? undoubted : all).flatMap((peer) => peer?.[part] ?? []);
  }
}
