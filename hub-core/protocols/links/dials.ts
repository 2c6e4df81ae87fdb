import type { Random } from "../../base/random.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import type { LinkContext, LinksOptions } from "./link-types.ts";
import { Redials } from "./redials.ts";

/** How long the hub with the higher id waits for the other hub to dial. */
const DIAL_GRACE_MS = 1_500;
/** A dial counts as failed if the runner has not reported its result this long after the timeout. */
const LOST_AFTER_MS = 1_000;
/**
 * A dial stuck in a partition may be replaced after this delay. The delay doubles each time, so that a slow peer is
 * eventually reached.
 */
const REPEAT_AFTER_MS = 1_000;
const MAX_DIALS = 16;
/** A live peer sends its hello within a round trip. After this time without one, the peer may be dialled again. */
const GREETED_WITHIN_MS = 1_000;
/** TCP, TLS and the WebSocket upgrade take this many round trips, and each of them waits for a hub that lags. */
const ROUND_TRIPS = 4;

interface Dial {
  readonly repeatAt: Millis;
  readonly lostAt: Millis;
  readonly repeats: number;
}

/** An open link on which the peer's hello has not arrived yet. */
interface Ungreeted {
  readonly repeatAt: Millis;
  readonly until: Millis;
}

/** Tracks dials in progress and decides when this hub may dial a peer. */
export class Dials {
  readonly #self: HubId;
  readonly #underWay = new Map<HubId, Dial>();
  readonly #ungreeted = new Map<HubId, Ungreeted>();
  readonly #redials: Redials;

  constructor(self: HubId, random: Random) {
    this.#self = self;
    this.#redials = new Redials(random);
  }

  get full(): boolean {
    return this.#underWay.size >= MAX_DIALS;
  }

  underWay(peer: HubId): boolean {
    return this.#underWay.has(peer) || this.#ungreeted.has(peer);
  }

  /** Suppresses dials to peers whose sockets survived hibernation. */
  keep(peers: readonly HubId[], now: Millis): void {
    const repeatAt = now + GREETED_WITHIN_MS;
    for (const peer of peers) this.#ungreeted.set(peer, { repeatAt, until: repeatAt });
  }

  /** True if the dial in progress has taken long enough to be replaced by a new one. */
  mayRepeat(peer: HubId, now: Millis): boolean {
    return now >= (this.#underWay.get(peer)?.repeatAt ?? this.#ungreeted.get(peer)?.repeatAt ?? now);
  }

  /** Records a new dial, which supersedes any dial in progress to the same peer. */
  begin(peer: HubId, timeoutMs: DurationMs, now: Millis): void {
    const repeats = (this.#underWay.get(peer)?.repeats ?? -1) + 1;
    const repeatAt = now + REPEAT_AFTER_MS * 2 ** repeats;
    this.#underWay.set(peer, { repeatAt, lostAt: now + timeoutMs + LOST_AFTER_MS, repeats });
  }

  /** Records that the link has opened. The peer's hello is expected by `until`. */
  connected(peer: HubId, until: Millis, now: Millis): void {
    this.#underWay.delete(peer);
    this.#ungreeted.set(peer, { repeatAt: now + GREETED_WITHIN_MS, until });
  }

  greeted(peer: HubId): void {
    this.#ungreeted.delete(peer);
  }

  failed(peer: HubId, now: Millis): void {
    this.#underWay.delete(peer);
    this.#ungreeted.delete(peer);
    this.#redials.failed(peer, now);
  }

  succeeded(peer: HubId): void {
    this.#redials.succeeded(peer);
  }

  /** Records that a healthy peer refused the link. */
  refused(peer: HubId, now: Millis): void {
    this.#ungreeted.delete(peer);
    this.#redials.refused(peer, now);
  }

  stillWanted(isWanted: (peer: HubId) => boolean): void {
    this.#redials.stillWanted(isWanted);
  }

  cleanUp(now: Millis): number {
    return this.#redials.cleanUp(now);
  }

  readyAt(peer: HubId): Millis {
    return this.#redials.readyAt(peer);
  }

  /** Returns when this hub may dial. The lower id dials first, and the higher one after a grace period. */
  turnAt(peer: HubId, wantedSince: Millis): Millis {
    const turn = this.#self < peer ? wantedSince : wantedSince + DIAL_GRACE_MS;
    return Math.max(turn, this.#redials.readyAt(peer));
  }

  lost(now: Millis): HubId[] {
    for (const [peer, { until }] of this.#ungreeted) if (now >= until) this.#ungreeted.delete(peer);
    return [...this.#underWay].filter(([, { lostAt }]) => now >= lostAt).map(([peer]) => peer);
  }

  nextDeadline(): Millis {
    let next = Number.POSITIVE_INFINITY;
    for (const { until } of this.#ungreeted.values()) next = Math.min(next, until);
    for (const { lostAt } of this.#underWay.values()) next = Math.min(next, lostAt);
    return next;
  }
}

/** Dials `peer` if the dial limit allows it and its address is known. Returns true if a dial is now in progress. */
export function dial(dials: Dials, o: LinksOptions, peer: HubId, ctx: LinkContext): boolean {
  const { now } = ctx;
  if (peer === o.self.hubId) return false;
  const underWay = dials.underWay(peer);
  if (underWay && !dials.mayRepeat(peer, now - slackOf(ctx))) return true;
  if (!underWay && dials.full) {
    // Our own limit is not the peer's fault, so do not back off.
    o.metrics.count("federation_link_dials_dropped_total", 1, { reason: "limit" });
    return false;
  }
  const hub = o.find(peer);
  if (!hub) {
    dials.failed(peer, now);
    o.metrics.count("federation_link_dials_dropped_total", 1, { reason: "address-unknown" });
    return false;
  }
  const timeoutMs = Math.min(o.network.connectionTimeoutMs, o.dialTimeoutMs + slackOf(ctx));
  dials.begin(peer, timeoutMs, now);
  o.metrics.count("federation_link_dials_total");
  ctx.openLink(hub, timeoutMs);
  return true;
}

/** The time that this hub's own delay adds to the opening of a link (LOAD-7). */
function slackOf({ health, now }: LinkContext): DurationMs {
  return ROUND_TRIPS * health.lagMs(now);
}
