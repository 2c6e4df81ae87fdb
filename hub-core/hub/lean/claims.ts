/**
 * Gives a lean hub the claims of other regions on single clusters, for one step. It asks a full hub before it answers a
 * request about a cluster that it does not own (LEAN-5). The full hubs tell it when one of its records has lost (LEAN-6).
 */

import { type Refusal, refused } from "../../base/problem.ts";
import { type Backoff, delayOf } from "../../base/time/backoff.ts";
import type { ClusterId, DurationMs, HubId, Millis } from "../../base/types.ts";
import type { MessageOf } from "../../base/wire/messages.ts";
import type { claimMessages } from "../../base/wire/registry-messages.ts";
import type { IncomingRequest } from "../contract.ts";
import type { StepContext } from "../effects.ts";
import type { Hub } from "../hub.ts";

export type ClaimMessage = MessageOf<keyof typeof claimMessages>;

/** The cluster that a request is about. `withServices` is true if the answer depends on its services' other clusters. */
export interface Subject {
  readonly clusterId: ClusterId;
  readonly withServices?: boolean;
}

interface Lookup {
  readonly asked: IncomingRequest;
  readonly subject: Subject;
  /** The hub that was asked last. */
  readonly to?: HubId | undefined;
  tries: number;
  sentAt: Millis;
}

const RETRY_MS: DurationMs = 400;
/** All tries together take less time than an edge waits for a hub. */
const MAX_TRIES = 5;
const MAX_LOOKUPS = 1_024;
const TELL_SPACING_MS: DurationMs = 200;
/** Each turn lists all contested clusters, so many of them need longer pauses. */
const SPACING_PER_CONTEST_MS: DurationMs = 0.25;
/** A lean hub that has not reacted is probably overloaded. */
const TELL_AGAIN: Backoff = { firstMs: 2_000, longestMs: 16_000 };

export class Claims {
  readonly #hub: Pick<Hub, "catchUp" | "config" | "lean" | "registry" | "self">;
  readonly #answer: (asked: IncomingRequest, ctx: StepContext) => void;
  /** Oldest try first. */
  readonly #lookups = new Map<number, Lookup>();
  #number: number;
  #seenDefeats = -1;
  #toldAt: Millis = Number.NEGATIVE_INFINITY;
  #tellAt: Millis = Number.POSITIVE_INFINITY;
  /** For each defeat that lasts, how often it was sent, and when it is sent again. */
  #told = new Map<string, { readonly times: number; readonly againAt: Millis }>();

  /** `first` keeps an answer from before a restart from matching a new lookup. */
  constructor(hub: Hub, first: number, answer: (asked: IncomingRequest, ctx: StepContext) => void) {
    this.#hub = hub;
    this.#number = first;
    this.#answer = answer;
  }

  /** Returns true if the request is answered later. Without a full hub, this one decides alone, as in a partition. */
  defers(asked: IncomingRequest, subject: Subject, ctx: StepContext): boolean {
    const { lean, registry } = this.#hub;
    if ((registry.owns(subject.clusterId) && !subject.withServices) || lean.fullHubs().length === 0) return false;
    if (this.#lookups.size >= MAX_LOOKUPS) ctx.reply(asked.id, this.#refusal());
    else this.#send(++this.#number, { asked, subject, tries: 0, sentAt: ctx.now }, ctx);
    return true;
  }

  receive(from: HubId, message: ClaimMessage, ctx: StepContext): void {
    const { catchUp, lean, registry } = this.#hub;
    if (message.kind === "claims-wanted") {
      const hasAll = !registry.outlines.lacksDetails && catchUp.done(ctx.now);
      const claims = hasAll ? registry.lend([message.clusterId], message.withServices) : null;
      return void lean.relay(from, { kind: "claims", lookup: message.lookup, claims }, ctx);
    }
    const lookup = this.#lookups.get(message.lookup);
    if (message.claims === null) {
      if (lookup?.to === from) this.#retry(message.lookup, lookup, Math.min(MAX_TRIES, lean.fullHubs().length), ctx);
      return;
    }
    if (!lookup && message.lookup !== 0) return;
    this.#lookups.delete(message.lookup);
    registry.borrow(message.claims, ctx, () => lookup && this.#answer(lookup.asked, ctx));
  }

  /** Call in every step. */
  review(ctx: StepContext): void {
    const { now } = ctx;
    for (const [number, lookup] of this.#lookups) {
      if (lookup.sentAt + RETRY_MS > now) break;
      this.#retry(number, lookup, MAX_TRIES, ctx);
    }
    if (this.#hub.config.hasLeanHubs) this.#tellLosers(ctx);
  }

  get unanswered(): number {
    return this.#lookups.size;
  }

  /** Refuses the requests that still wait, because this hub leaves. */
  dismiss(ctx: StepContext): void {
    for (const { asked } of this.#lookups.values()) ctx.reply(asked.id, this.#refusal());
    this.#lookups.clear();
  }

  nextDeadline(): Millis {
    const [oldest] = this.#lookups.values();
    return Math.min(this.#tellAt, (oldest?.sentAt ?? Number.POSITIVE_INFINITY) + RETRY_MS);
  }

  #retry(number: number, lookup: Lookup, maxTries: number, ctx: StepContext): void {
    this.#lookups.delete(number);
    if (lookup.tries < maxTries) this.#send(number, lookup, ctx);
    else ctx.reply(lookup.asked.id, this.#refusal());
  }

  /** The first try goes to a linked hub if there is one, and the others to each full hub in turn. */
  #send(number: number, lookup: Lookup, ctx: StepContext): void {
    const { lean } = this.#hub;
    const full = lean.fullHubs().sort((a, b) => Number(ctx.connected(b)) - Number(ctx.connected(a)));
    const to = full[lookup.tries % full.length];
    this.#lookups.set(number, { ...lookup, to, tries: lookup.tries + 1, sentAt: ctx.now });
    const { clusterId, withServices = false } = lookup.subject;
    if (to) lean.relay(to, { kind: "claims-wanted", lookup: number, clusterId, withServices }, ctx);
  }

  /** Every full hub tells them, because a region may have no coordinator. It goes on until their records have changed. */
  #tellLosers(ctx: StepContext): void {
    const { now } = ctx;
    const { lean, registry } = this.#hub;
    const { changes, contested } = registry.catalog;
    const spacingMs = Math.max(TELL_SPACING_MS, Math.floor(contested.size * SPACING_PER_CONTEST_MS));
    if (changes.contests + changes.hubs !== this.#seenDefeats) {
      this.#seenDefeats = changes.contests + changes.hubs;
      if (contested.size > 0) this.#tellAt = Math.min(this.#tellAt, Math.max(now, this.#toldAt + spacingMs));
    }
    if (this.#tellAt > now) return;
    const before = this.#told;
    this.#told = new Map();
    this.#toldAt = now;
    this.#tellAt = Number.POSITIVE_INFINITY;
    const due = [];
    for (const defeat of registry.unseenDefeats()) {
      let { times, againAt } = before.get(defeat.key) ?? { times: 0, againAt: now };
      if (againAt <= now) {
        due.push(defeat);
        againAt = now + delayOf(TELL_AGAIN, times++);
      }
      this.#told.set(defeat.key, { times, againAt });
      this.#tellAt = Math.min(this.#tellAt, Math.max(againAt, now + spacingMs));
    }
    for (const [hub, lost] of Map.groupBy(due, (defeat) => defeat.hub))
      lean.relay(hub, { kind: "claims", lookup: 0, claims: registry.lend(lost.map(({ id }) => id)) }, ctx);
  }

  #refusal(): Refusal {
    const { hubId } = this.#hub.self;
    const detail = `Hub ${hubId} could not ask its region whether another one has this cluster. Nothing was changed. Try again in a moment.`;
    return refused(503, "hub_starting", detail, { hub_id: hubId, synced: false });
  }
}
