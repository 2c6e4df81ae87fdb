/** Finds the failure domains whose members fail together, so that each is judged like one endpoint (PASSIVE-15). */

import type { Millis } from "../../base/types.ts";
import {
  concerns,
  contains,
  type Domain,
  domainsOf,
  isDomain,
  keyOfEndpoint,
  type LocatedEndpoint,
} from "../traffic/failure-domains.ts";
import type { Caution } from "../traffic/findings.ts";
import { isFile } from "../traffic/kinds.ts";
import type { EndpointName } from "../traffic/samples.ts";
import { diagnose } from "./diagnosis.ts";
import { History } from "./history.ts";
import type { PassiveVerdict } from "./records.ts";
import { IDLE_MS } from "./sick-endpoint.ts";
import { medianOf } from "./usual-times.ts";
import { isExceptionTo, type Verdicts } from "./verdicts.ts";
import { nameOf, RECOVERY, tellingFor, type Watched, type WatchedEndpoint } from "./watched.ts";
import type { Watchlist } from "./watchlist.ts";

/** A member that has never failed needs only this many successes. */
const LEAST_SERVED = 2;

/** Returns the domain that an endpoint is judged with. */
export type DomainLookup = (member: LocatedEndpoint) => EndpointName | undefined;

export class SharedFaults {
  readonly #watchlist: Watchlist;
  readonly #verdicts: Verdicts;
  readonly #suspects: ReadonlyMap<string, Caution>;

  constructor(watchlist: Watchlist, verdicts: Verdicts, suspects: ReadonlyMap<string, Caution>) {
    this.#watchlist = watchlist;
    this.#verdicts = verdicts;
    this.#suspects = suspects;
  }

  isInDoubt(domain: EndpointName): boolean {
    const key = keyOfEndpoint(domain);
    return this.#verdicts.isSick(key) || (this.#watchlist.all.get(key)?.doubtedSince ?? null) !== null;
  }

  /**
   * The members that do not share a domain's fault. Other hubs know them by a verdict of their own. Those count only for a
   * sick or a returning domain, because a new suspicion has nothing to do with the verdict that has ended.
   */
  sparedBy(domain: EndpointName & { readonly state?: string }): EndpointName[] {
    const key = keyOfEndpoint(domain);
    const verdict = this.#verdicts.isSick(key) || domain.state === "returning" ? this.#verdicts.of(key) : undefined;
    const published = verdict ? this.#verdicts.all.filter((each) => isExceptionTo(verdict, each)) : [];
    return [...(this.#watchlist.all.get(key)?.spared ?? []), ...published];
  }

  /** The watched members that share a domain's fault. */
  membersOf(domain: EndpointName): WatchedEndpoint[] {
    const spared = new Set(this.sparedBy(nameOf(domain)).map(keyOfEndpoint));
    return this.#watchlist.endpoints.filter(({ located }) => contains(domain, located) && !spared.has(located.key));
  }

  /** Finds only domains in one of these states. */
  lookup(states: readonly string[] = ["suspect", "failing", "ejected"]): DomainLookup {
    const domains = [...this.#suspects.values(), ...this.#verdicts.all]
      .filter((each) => isDomain(each) && states.includes(each.state))
      .map((name) => ({ name, spared: new Set(this.sparedBy(name).map(keyOfEndpoint)) }));
    return (member) =>
      domains.find(({ name, spared }) => contains(name, member) && !spared.has(keyOfEndpoint(member)))?.name;
  }

  /**
   * Yields the domains that the new samples of `touched` concern, with their merged histories. The caller judges each before
   * it takes the next, because a narrower domain would only repeat the finding about a wider one.
   */
  *concernedBy(touched: readonly WatchedEndpoint[], now: Millis): Generator<Watched> {
    const known = [...this.#watchlist.all.values().map(({ name }) => name), ...this.#verdicts.all].filter(isDomain);
    const doubted = known.filter((name) => this.isInDoubt(name) && touched.some((each) => concerns(name, each.name)));
    const seen = new Map(doubted.map((name) => [keyOfEndpoint(name), name]));
    for (const name of seen.values()) yield this.#merged(name, now);
    const failed = touched.filter(
      ({ history }) =>
        history.hasBad && history.recent(now).some(({ isBad, at, ms }) => isBad && now - at - ms < IDLE_MS),
    );
    const endpoints = failed.length > 0 ? this.#watchlist.endpoints : [];
    for (const domain of failed.flatMap(({ located }) => domainsOf(located))) {
      const { name } = domain;
      if (seen.has(keyOfEndpoint(name))) continue;
      seen.set(keyOfEndpoint(name), name);
      const domainOf = this.lookup();
      const members = endpoints.filter(({ located }) => contains(name, located));
      const isCovered = members.every(({ located }) => isWider(domainOf(located), name, located));
      const spared = isCovered ? null : sparedOf(members, domain, now);
      if (!spared) continue;
      this.#watchlist.watch(name).spared = spared.map((each) => each.name);
      yield this.#merged(name, now);
    }
  }

  /** Whether the members that a doubted domain spares now fail together too. */
  hasSpread(domain: EndpointName, now: Millis): boolean {
    if (!this.isInDoubt(domain)) return false;
    const spared = new Set(this.sparedBy(domain).map(keyOfEndpoint));
    const members = this.#watchlist.endpoints.filter(
      ({ located }) => spared.has(located.key) && contains(domain, located) && !this.#verdicts.isSick(located.key),
    );
    const failed = members.find(({ history }) => history.hasBad);
    const own = failed && domainsOf(failed.located).find(({ name }) => keyOfEndpoint(name) === keyOfEndpoint(domain));
    if (!own || !sparedOf(members, own, now)) return false;
    const histories = members.map(({ history }) => history);
    return diagnose(History.merged(histories, now), [], now) !== null;
  }

  /** Spares the members of a suspect or sick domain that serve, and returns them. */
  spareRepaired(domain: Watched, now: Millis): EndpointName[] {
    const key = keyOfEndpoint(domain.name);
    const suspicion = this.#suspects.get(key);
    const doubt = this.#verdicts.isSick(key)
      ? this.#verdicts.of(key)
      : suspicion && { ...suspicion, since: domain.doubtedSince ?? now };
    const repaired = doubt ? repairedOf(this.membersOf(domain.name), doubt, now) : [];
    domain.spared = [...(domain.spared ?? []), ...repaired];
    return repaired;
  }

  /** Tells the other hubs which members a verdict spares. */
  publishSpared({ spared = [] }: Watched, verdict: PassiveVerdict, now: Millis): void {
    for (const member of spared) {
      const key = keyOfEndpoint(member);
      const own = this.#verdicts.of(key);
      if (!this.#verdicts.isSick(key) && !(own && isExceptionTo(verdict, own)))
        this.#verdicts.decide({ ...verdict, ...member, state: "well", ejections: 0 }, now);
    }
  }

  #merged(name: EndpointName, now: Millis): Watched {
    const members = this.membersOf(name);
    const mergedOf = (part: "history" | "writes"): History =>
      History.merged(
        members.map((each) => each[part]),
        now,
      );
    return Object.assign(this.#watchlist.watch(name), {
      history: mergedOf("history"),
      writes: mergedOf("writes"),
      sampledAt: Math.max(0, ...members.map(({ sampledAt = 0 }) => sampledAt)),
    });
  }
}

/** Whether the first domain of `member` comes before the second in the order of `domainsOf`. */
function isWider(first: EndpointName | undefined, second: EndpointName, member: LocatedEndpoint): boolean {
  const keys = domainsOf(member).map(({ name }) => keyOfEndpoint(name));
  return first !== undefined && keys.indexOf(keyOfEndpoint(first)) < keys.indexOf(keyOfEndpoint(second));
}

/**
 * Returns the members that have served while most others failed, or null if the members share no fault. Members without
 * samples are taken to share it, because finding out would cost a visitor for each of them.
 */
function sparedOf(
  members: readonly WatchedEndpoint[],
  { spread, isTotal }: Domain,
  now: Millis,
): WatchedEndpoint[] | null {
  const sparedBy = (historyOf: (member: WatchedEndpoint) => History): WatchedEndpoint[] | null => {
    const latest = members.flatMap((member) => {
      const recent = historyOf(member).recent(now);
      const last = recent.findLast(({ kind, isBad }) => isBad || !isFile(kind));
      return last ? { member, last, failedAt: recent.findLast(({ isBad }) => isBad)?.at ?? -Infinity } : [];
    });
    const failing = latest.filter(({ last }) => last.isBad);
    const parts = Object.entries(spread) as [keyof LocatedEndpoint, number][];
    if (parts.some(([part, least]) => new Set(failing.map(({ member }) => member.located[part])).size < least))
      return null;
    const services = new Set(failing.map(({ member }) => member.name.service));
    if (isTotal && latest.some(({ member }) => !services.has(member.name.service))) return null;
    const since = medianOf(failing.map(({ last }) => last.at));
    const serving = latest.filter(({ last }) => !last.isBad && last.at >= since);
    if (2 * serving.length > failing.length) return null;
    return serving.flatMap(({ member, failedAt }) => (failedAt < since ? member : []));
  };
  return sparedBy(({ history }) => history) ?? sparedBy(({ writes }) => writes);
}

/**
 * Returns the members of a doubted domain that serve although others do not. An ejected domain may get all its trials at
 * one member, so it returns as a whole unless others have failed meanwhile.
 */
function repairedOf(
  members: readonly WatchedEndpoint[],
  doubt: (Caution | PassiveVerdict) & Pick<PassiveVerdict, "since">,
  now: Millis,
): EndpointName[] {
  const telling = members.map((member) =>
    tellingFor(doubt, member, now).filter(({ kind, isBad }) => isBad || !isFile(kind)),
  );
  const failedAt = telling.flat().reduce((latest, { at, isBad }) => (isBad ? Math.max(latest, at) : latest), 0);
  return members.flatMap(({ name }, at) => {
    const own = telling[at] ?? [];
    const needed = own.some(({ isBad }) => isBad) ? RECOVERY.served : LEAST_SERVED;
    const latest = own.slice(-needed);
    const isServing = latest.length === needed && latest.every((each) => !each.isBad && each.at > doubt.since);
    return isServing && (doubt.state === "failing" || latest.some((each) => each.at < failedAt)) ? name : [];
  });
}
