/**
 * Turns the judge's doubts into the shares of visitors that endpoints keep. One bad endpoint has a `Share`, and an
 * overloaded service an `Overload`. Neither is stored or gossiped, so each hub steers the visitors that it hears of.
 */

import { BoundedMap } from "../../base/bounded-map.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { keyOfEndpoint } from "../traffic/failure-domains.ts";
import type { Caution } from "../traffic/findings.ts";
import { type EndpointName, LATE_MS, type Sample } from "../traffic/samples.ts";
import type { Judged } from "./history.ts";
import { Overload } from "./overload.ts";
import { returnedAfter, rounded, Share, trialsAfter } from "./share.ts";
import {
  areWrites,
  EJECT_AFTER_MS,
  isProof,
  MAX_WATCHED,
  RECOVERY,
  serviceOf,
  tellingFor,
  type Watched,
} from "./watched.ts";

/** The suspicion or the ejection of an endpoint. */
export type Doubt = Pick<Caution, "state" | "kinds" | "changedAt">;

/** A cut follows its cause within `noticedMs`. An endpoint that fewer visitors have not made prompt in `reliefMs` is sick. */
const OVERLOAD = { noticedMs: 1_500, reliefMs: 25_000 };
/** A few visitors suffice to find out whether peers that were slow too have recovered. */
const RECHECK = { withinMs: 60_000, share: 0.85 };
/** With a higher share of errors, an endpoint is not merely refusing its excess. */
const MOSTLY_ERRORS = 0.8;
/** About this many failures lead to a verdict. */
const SURE_AFTER = 8;

export class Steering {
  readonly #watched: ReadonlyMap<string, Watched>;
  readonly #doubtOf: (key: string) => Doubt | undefined;
  /** The watched endpoints that have lost visitors lately. */
  readonly #shares = new Map<string, Share>();
  /** By service. */
  readonly #overloads = new BoundedMap<string, Overload>(MAX_WATCHED);
  /** When the peers of a bad endpoint have last proved no better, by service. */
  readonly #excusedAt = new BoundedMap<string, Millis>(MAX_WATCHED);

  constructor(watched: ReadonlyMap<string, Watched>, doubtOf: (key: string) => Doubt | undefined) {
    this.#watched = watched;
    this.#doubtOf = doubtOf;
  }

  /** Call with the samples of one service, before its endpoints are judged. */
  count(name: EndpointName, samples: readonly Sample[], now: Millis): void {
    const overload = this.#overloads.get(serviceOf(name)) ?? new Overload(now);
    this.#overloads.renew(serviceOf(name), overload);
    overload.count(samples, now);
  }

  /** Whether the service has a surge, or has had an overload lately. */
  isStrained(name: EndpointName, now: Millis): boolean {
    const overload = this.#overloads.get(serviceOf(name));
    return overload !== undefined && (overload.isSurging || overload.isRecent(now));
  }

  /** Whether the durations of the service's requests may contain a wait in a queue. */
  mayQueue(name: EndpointName, now: Millis): boolean {
    if (this.#overloads.get(serviceOf(name))?.isRecent(now)) return true;
    const prefix = `${serviceOf(name)} `;
    return [...this.#shares].some(([key, share]) => key.startsWith(prefix) && share.mayQueue(now));
  }

  /**
   * Returns the endpoints whose failures are taken for an overload (PASSIVE-13). One sign is a surge of samples. The other
   * is an endpoint that was prompt with the first visitors of a slow peer, and then became slow itself. If all endpoints
   * are slow anyway, none is prompt.
   */
  takeAsOverload({ name, history }: Watched, run: readonly Judged[], peers: readonly string[], now: Millis): string[] {
    const overload = this.#overloads.get(serviceOf(name));
    if (!overload) return [];
    const earlier = peers.filter((key) => {
      const share = this.#shares.get(key);
      return share?.mayQueue(now) && history.promptSince > share.cutAt - OVERLOAD.noticedMs;
    });
    // A quiet endpoint stays in doubt for minutes after its failures, which a later surge has not caused.
    const isInSurge = overload.isSurging && run.some(({ isBad, at, ms }) => isBad && now - at - ms < OVERLOAD.reliefMs);
    const hasSign = overload.isRecent(now) || isInSurge || earlier.length > 0;
    if (!hasSign || peers.length === 0 || !mayBeLoad(run) || now - history.promptSince > OVERLOAD.reliefMs) {
      overload.exclude(keyOfEndpoint(name));
      return [];
    }
    const overloaded = [keyOfEndpoint(name), ...earlier];
    for (const key of overloaded) {
      overload.include(key, now);
      this.#shares.delete(key);
    }
    return overloaded;
  }

  /** Call after the endpoint was judged. */
  follow(watched: Watched, now: Millis): void {
    const key = keyOfEndpoint(watched.name);
    const doubt = this.#doubtOf(key);
    if (!doubt && watched.excusedMs !== null) {
      this.#shares.delete(key);
      this.#excusedAt.renew(serviceOf(watched.name), now);
    }
    // The failures that have caused the cut may have turned out to be slow pages.
    const wasFalse = watched.keepsClients || !watched.history.hasBad;
    if (!doubt && this.#shares.get(key)?.isCut && wasFalse && !this.#shares.get(key)?.wasEjected)
      this.#shares.delete(key);
    if (!doubt && !this.#shares.has(key)) return;
    const share = this.#shares.get(key) ?? new Share();
    this.#shares.set(key, share);
    const recent = doubt ? tellingFor(doubt, watched, now) : watched.history.recent(now);
    const bad = recent.filter(({ isBad }) => isBad);
    const served = recent
      .slice(recent.findLastIndex(({ isBad }) => isBad) + 1)
      .filter((sample) => !doubt || (isProof(sample, doubt.kinds) && (bad.length > 0 || sample.at >= doubt.changedAt)));
    const isLoad = bad.length > 0 ? mayBeLoad(recent.slice(recent.indexOf(bad[0] as Judged))) : share.mayBeLoad;
    const isEjected = doubt?.state === "ejected";
    const lastedMs = (bad.at(-1)?.at ?? 0) - (watched.doubtedSince ?? 0);
    const breaksBodies = bad.some(({ isInBody }) => isInBody);
    // Reads that a peer can repeat settle any other doubt.
    const needsRisk = breaksBodies || areWrites(doubt?.kinds ?? []);
    const standing = {
      // An endpoint that was overloaded must take its part again before its peers are overloaded in turn.
      isDoubted: doubt !== undefined && !(isLoad && served.length >= RECOVERY.served),
      isEjected,
      isUnsure: needsRisk && !isEjected && (bad.length < SURE_AFTER || lastedMs < EJECT_AFTER_MS),
      isBurst: !isEjected && lastedMs < LATE_MS,
      mayBeLoad: isLoad,
      breaksBodies,
      served: served.length,
      testedAt: Math.max(bad.at(-1)?.at ?? 0, served.at(-1)?.at ?? 0),
    };
    share.follow(standing, now);
  }

  /** Call after the endpoints of a service were judged. */
  balance(name: EndpointName, keys: Iterable<string>, now: Millis): void {
    const overload = this.#overloads.get(serviceOf(name));
    if (!overload?.isRecent(now)) return;
    const queues = new Map<string, DurationMs>();
    for (const key of keys) {
      const ms = this.#shares.get(key)?.isCut ? undefined : this.#watched.get(key)?.history.queueMs(now);
      if (ms !== undefined) queues.set(key, ms);
    }
    overload.step(queues, now);
  }

  /** The endpoint is no longer watched. */
  forget(key: string): void {
    this.#shares.delete(key);
  }

  /** The endpoints that have a reduced share, although nothing speaks against them any more. */
  returning(now: Millis): Caution[] {
    const found: Caution[] = [];
    const add = (key: string, changedAt: Millis, more: Partial<Caution>): void => {
      const name = this.#watched.get(key)?.name;
      if (name && !this.#doubtOf(key)) found.push({ ...name, state: "returning", changedAt, kinds: [], ...more });
    };
    for (const [key, share] of this.#shares) {
      // A doubt can end without a sample, and another hub's verdict can begin without one.
      if (share.isCut !== (this.#doubtOf(key) !== undefined)) this.follow(this.#watched.get(key) as Watched, now);
      if (share.isOver(now) && !this.#doubtOf(key)) this.#shares.delete(key);
      else if (share.at(now, now, now).share < 1) add(key, share.cutAt, {});
    }

    for (const overload of this.#overloads.values())
      for (const [key, { share }] of overload.shares(now))
        add(key, now, { share: rounded(share), spreads: true, isOverloaded: true });
    return found;
  }

  sharesOf(caution: Caution, now: Millis): Pick<Caution, "share" | "trials" | "spreads"> | null {
    const { state, changedAt } = caution;
    if (state === "failing") return null;
    const key = keyOfEndpoint(caution);
    const sampledAt = Math.max(changedAt, this.#watched.get(key)?.sampledAt ?? 0);
    const own = this.#shares.get(key);
    // Trying the peers in turn would move more visitors if all endpoints are slow.
    if (own && state === "suspect" && own.mayBeLoad && !this.#hasPromptPeer(caution, own.cutAt - OVERLOAD.noticedMs)) {
      const isRecheck = now - (this.#excusedAt.get(serviceOf(caution)) ?? -Infinity) < RECHECK.withinMs;
      return { ...(isRecheck ? { share: RECHECK.share } : own.at(now, sampledAt, changedAt)), spreads: true };
    }
    if (own) return own.at(now, sampledAt, changedAt);
    // Another hub has judged the endpoint.
    return state === "returning"
      ? { share: returnedAfter(now - changedAt) }
      : trialsAfter(now - sampledAt, now - changedAt);
  }

  #hasPromptPeer(name: EndpointName, since: Millis): boolean {
    return [...this.#watched.values()].some(
      (each) =>
        each.history.promptAt > since &&
        serviceOf(each.name) === serviceOf(name) &&
        keyOfEndpoint(each.name) !== keyOfEndpoint(name),
    );
  }
}

/** A queue makes requests wait, or refuses some of them while others are served. */
export function mayBeLoad(run: readonly Judged[]): boolean {
  const errors = run.filter(({ result }) => result === "failed" || result === "cut").length;
  return errors < MOSTLY_ERRORS * (run.findLastIndex(({ isBad }) => isBad) + 1);
}
