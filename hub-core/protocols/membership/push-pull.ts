/**
 * Push/pull of complete membership lists, as in memberlist. Hubs first compare an 8-byte digest, and exchange the lists
 * only if it differs.
 */
import type { Context, Outbox } from "../../base/machine/outbox.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { MAX_UPDATES, type MemberUpdate } from "../../base/wire/membership-messages.ts";
import { announcementOf, type Shared } from "./shared.ts";

const ROUND_MS: DurationMs = 30_000;
/** Push/pull interval while joining. It is short, because the first exchange may have been interrupted. */
const JOINING_ROUND_MS: DurationMs = 1_000;
/** Minimum interval before an unchanged membership list is sent to the same peer again. */
const SAME_VIEW_MS: DurationMs = 1_000;
const NEXT_VIEW_MS: DurationMs = 100;

export class PushPull {
  readonly #shared: Shared;
  #nextRoundAt: Millis = Number.POSITIVE_INFINITY;

  constructor(shared: Shared) {
    this.#shared = shared;
  }

  nextDeadline(): Millis {
    return this.#nextRoundAt;
  }

  begin(peer: HubId, out: Outbox): void {
    out.send(peer, { kind: "view-digest", digest: this.#shared.roster.digest, answer: false });
  }

  /** Returns true if the peer's digest matches ours. Otherwise sends it our membership list. */
  digestReceived(from: HubId, [high, low]: readonly [number, number], isAnswer: boolean, ctx: Context): boolean {
    const { roster } = this.#shared;
    if (roster.digest[0] === high && roster.digest[1] === low) return true;
    if (!isAnswer) ctx.send(from, { kind: "view-digest", digest: roster.digest, answer: true });
    this.#sendView(from, ctx);
    return false;
  }

  tick(joining: boolean, ctx: Context): void {
    const { links, options } = this.#shared;
    if (ctx.now >= this.#nextRoundAt) {
      const peer = options.random.pick([...links.keys()]);
      if (peer !== undefined) this.begin(peer, ctx);
      this.#nextRoundAt = Number.POSITIVE_INFINITY;
    }
    this.schedule(joining, ctx.now);
  }

  schedule(joining: boolean, now: Millis): void {
    const { links, options } = this.#shared;
    if (links.size === 0) this.#nextRoundAt = Number.POSITIVE_INFINITY;
    else if (this.#nextRoundAt === Number.POSITIVE_INFINITY) {
      const { random, beat } = options;
      this.#nextRoundAt =
        joining || this.#isOnlyPeerJoining()
          ? now + random.jitter(JOINING_ROUND_MS, 0.2)
          : beat.from(now + random.jitter(this.#roundMs(), 0.2));
    }
  }

  /** A returning peer counts as joining until it says otherwise, and no other member can repeat that. */
  #isOnlyPeerJoining(): boolean {
    const { links, roster } = this.#shared;
    return links.size === 1 && [...links.keys()].every((peer) => roster.get(peer)?.state === "joining");
  }

  /** The push/pull interval, which is at least ten probe intervals. */
  #roundMs(): DurationMs {
    return Math.max(ROUND_MS, 10 * this.#shared.options.config.probeIntervalMs);
  }

  #sendView(to: HubId, ctx: Context): void {
    const { roster, links, options } = this.#shared;
    const link = links.get(to);
    if (!link) return;
    const elapsed = ctx.now - link.viewSentAt;
    if (elapsed < NEXT_VIEW_MS || (link.viewSentVersion === roster.version && elapsed < SAME_VIEW_MS)) return;
    link.viewSentAt = ctx.now;
    link.viewSentVersion = roster.version;
    options.metrics.count("membership_views_sent_total", 1, { group: options.group });
    const members: MemberUpdate[] = [];
    for (const { identity } of roster.all()) {
      const entry = announcementOf(this.#shared, identity.hubId);
      if (entry) members.push(entry);
    }
    for (let from = 0; from < members.length; from += MAX_UPDATES) {
      const page = members.slice(from, from + MAX_UPDATES);
      ctx.send(to, { kind: "view", members: page, last: from + MAX_UPDATES >= members.length });
    }
  }
}
