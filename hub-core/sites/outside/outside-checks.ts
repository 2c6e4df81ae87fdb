/** Runs this hub's checks from outside, and keeps the result of each address (INC-16). */

import type { HubConfig } from "../../base/config/hub-config.ts";
import { cutToBytes } from "../../base/input/cut-to-bytes.ts";
import type { ReplyContext } from "../../base/machine/outbox.ts";
import { Beat } from "../../base/time/beat.ts";
import { expiresSoon } from "../../base/time/certificate-expiry.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { MAX_ADDRESSES, outsideEveryMs } from "../../services/declaration/observed.ts";
import { ADDRESS_BYTES, type OutsideAddress, type OutsideView } from "../../services/incidents/index.ts";
import type { OutsideResult } from "./check.ts";
import type { Target } from "./targets.ts";

interface Watched {
  readonly target: Target;
  view: OutsideView;
  dueAt: Millis;
  /** The number of checks in a row in which an address did not serve, and the time of the first. */
  misses: ReadonlyMap<string, { readonly count: number; readonly since: Millis }>;
}

/** A reload of the front proxy must not count as an outage. */
const MISSES = 3;
const RECHECK_MS: DurationMs = 2_000;
const CERTIFICATE_EVERY_MS: DurationMs = 3_600_000;
/** Health checks need the platform's other connections. */
const MAX_AT_ONCE = 2;

export class OutsideChecks {
  readonly #config: HubConfig;
  readonly #running = new Set<string>();
  #watched = new Map<string, Watched>();
  #targets: unknown;
  #isObserver = false;
  #nextAt: Millis = Number.POSITIVE_INFINITY;

  constructor(config: HubConfig) {
    this.#config = config;
  }

  /** The views with a fault come first, because a record may not have room for all. */
  get views(): OutsideView[] {
    const rank = ({ addresses, hasServed }: OutsideView): number =>
      addresses.some(({ state, expiresAt }) => (hasServed && state !== "served") || expiresAt !== null)
        ? 0
        : 2 - Number(hasServed);
    return Array.from(this.#watched.values(), ({ view }) => view)
      .filter(({ hasServed, addresses }) => hasServed || addresses.length > 0)
      .sort((a, b) => rank(a) - rank(b));
  }

  /** `known` has the published views of this hub. An observer also inherits those of the other hubs of its region. */
  follow(targets: ReadonlyMap<string, Target>, isObserver: boolean, known: () => readonly OutsideView[]): void {
    if (targets === this.#targets && isObserver === this.#isObserver) return;
    this.#targets = targets;
    this.#isObserver = isObserver;
    const published = Map.groupBy(known(), ({ url }) => url);
    const watch = (target: Target): Watched => {
      const { url } = target;
      const own = this.#watched.get(url);
      const views = [...(own ? [own.view] : []), ...(published.get(url) ?? [])];
      const addresses = (isObserver && views.find((each) => each.addresses.length > 0)?.addresses) || [];
      const hasServed = views.some((each) => each.hasServed);
      return { dueAt: 0, misses: new Map(), ...own, target, view: { url, hasServed, addresses } };
    };
    this.#watched = new Map(Array.from(targets, ([url, target]) => [url, watch(target)]));
    this.#plan();
  }

  nextDeadline(): Millis {
    return this.#nextAt;
  }

  tick(ctx: ReplyContext): void {
    // A confirmation must not wait behind the time-outs of all other sites.
    const due = this.#waiting()
      .filter(({ dueAt }) => dueAt <= ctx.now)
      .sort((a, b) => Number(isInDoubt(b)) - Number(isInDoubt(a)) || a.dueAt - b.dueAt);
    for (const { target } of due.slice(0, MAX_AT_ONCE - this.#running.size)) {
      this.#running.add(target.url);
      ctx.emit({ kind: "check-outside", check: target });
    }
    this.#plan();
  }

  /** No results mean that the runner could not check. Returns true if the view has changed. */
  checked(url: string, results: readonly OutsideResult[], now: Millis): boolean {
    this.#running.delete(url);
    const watched = this.#isObserver ? this.#watched.get(url) : undefined;
    const before = JSON.stringify(watched?.view);
    if (watched) {
      if (results.length > 0) update(watched, results.slice(0, MAX_ADDRESSES), now);
      watched.dueAt = results.length > 0 && isInDoubt(watched) ? now + RECHECK_MS : this.#nextFor(watched.target, now);
    }
    this.#plan();
    return JSON.stringify(watched?.view) !== before;
  }

  #nextFor({ certificateOf }: Target, now: Millis): Millis {
    const { registry, network } = this.#config;
    const usualMs = outsideEveryMs(registry.healthCheckIntervalMs);
    const waitMs = certificateOf === undefined ? usualMs : CERTIFICATE_EVERY_MS;
    return new Beat(network.restMs).upTo(now + waitMs, now + waitMs / 2);
  }

  #plan(): void {
    // Plain HTTP is checked only until HTTPS has served, because it usually redirects there.
    for (const { target, view } of this.#watched.values())
      if (view.hasServed && target.url.startsWith("https:")) this.#watched.delete(`http://${target.name}`);
    this.#nextAt = Math.min(...this.#waiting().map(({ dueAt }) => dueAt));
  }

  #waiting(): Watched[] {
    if (!this.#isObserver || this.#running.size >= MAX_AT_ONCE) return [];
    return [...this.#watched.values()].filter(({ target }) => !this.#running.has(target.url));
  }
}

function isInDoubt({ view, misses }: Watched): boolean {
  return view.hasServed && [...misses.values()].some(({ count }) => count < MISSES);
}

function update(watched: Watched, results: readonly OutsideResult[], now: Millis): void {
  const { view, target } = watched;
  const isSite = target.certificateOf === undefined;
  const missed = results.filter(({ state }) => isSite && state !== "served");
  watched.misses = new Map(
    missed.map(({ address }) => {
      const { count = 0, since = now } = watched.misses.get(address) ?? {};
      return [address, { count: count + 1, since }];
    }),
  );
  const hasServed = view.hasServed || (isSite && missed.length < results.length);
  const addresses = results.flatMap(({ address, state, detail, certificate }): OutsideAddress[] => {
    const known = view.addresses.find((each) => each.address === address);
    const misses = watched.misses.get(address);
    const isConfirmed = !hasServed || (misses?.count ?? MISSES) >= MISSES;
    if (!isConfirmed) return known && view.hasServed ? [known] : [];
    const expiring = certificate && expiresSoon(certificate, now) ? certificate.until : null;
    const expiresAt = certificate ? expiring : (known?.expiresAt ?? null);
    // The reason of a lasting failure may vary, and each change would be a billed write. During the set-up, it helps.
    if (known?.state === state && known.expiresAt === expiresAt && (hasServed || known.detail === detail))
      return [known];
    const since = known?.state === "served" ? (misses?.since ?? now) : now;
    const found = { address, state, detail: cutToBytes(detail, ADDRESS_BYTES), since, expiresAt };
    return [{ ...found, hasServed: state === "served" || known?.hasServed === true }];
  });
  if (addresses.length > 0)
    watched.view = { url: view.url, hasServed, addresses: addresses.sort((a, b) => (a.address < b.address ? -1 : 1)) };
}
