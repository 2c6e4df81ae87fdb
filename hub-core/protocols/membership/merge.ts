/**
 * Applies membership updates. Each is merged by incarnation and state precedence, then reported to the hub, persisted
 * and rebroadcast.
 */
import type { Context, Outbox } from "../../base/machine/outbox.ts";
import { type HubId, type HubIdentity, type Millis, unreachable } from "../../base/types.ts";
import type { Leadership, MemberState } from "../../base/wire/catalog.ts";
import type { Evidence, MemberUpdate } from "../../base/wire/membership-messages.ts";
import { subjectOf } from "./broadcast-queue.ts";
import { MAX_ACCUSERS_NEEDED } from "./confirmers.ts";
import { isLive, type Member, supersedes } from "./member.ts";
import type { MemberFields } from "./roster.ts";
import type { Shared } from "./shared.ts";
import { isPlausible } from "./vivaldi.ts";

type UpdateOf<K extends MemberUpdate["kind"]> = Extract<MemberUpdate, { kind: K }>;

export interface MergeHooks {
  /** Called for an update about this hub itself. */
  readonly aboutSelf: (update: MemberUpdate, via: HubId | null, ctx: Context) => void;
  readonly suspected: (now: Millis) => void;
  /** Called when a member fails, leaves or is cleared of suspicion. */
  readonly settled: (hub: HubId) => void;
}

export class Merge {
  readonly #shared: Shared;
  readonly #hooks: MergeHooks;

  constructor(shared: Shared, hooks: MergeHooks) {
    this.#shared = shared;
    this.#hooks = hooks;
  }

  /** Applies an update. `via` is the peer that sent it, or null for a local observation. */
  apply(update: MemberUpdate, via: HubId | null, ctx: Context): void {
    if (subjectOf(update) === this.#shared.selfId) return this.#hooks.aboutSelf(update, via, ctx);
    switch (update.kind) {
      case "alive":
        return this.#alive(update, via, ctx);
      case "suspect":
        return this.#suspect(update, via, ctx);
      case "failed":
        return this.#failed(update, via, ctx);
      case "left":
      case "refused":
        return this.#gone(update, via, ctx);
      default:
        return unreachable(update);
    }
  }

  /**
   * Applies an entry from a push/pull. The list may be stale or from across a partition, so `failed` is downgraded to
   * `suspect` for members that we consider live.
   */
  applyFromView(update: MemberUpdate, via: HubId, ctx: Context): void {
    const known = this.#shared.roster.get(subjectOf(update));
    if (update.kind === "failed" && known && isLive(known.state)) {
      const { hubId, incarnation } = update;
      this.apply({ kind: "suspect", hubId, incarnation, from: via, evidence: "silence", silentMs: 0 }, via, ctx);
    } else this.apply(update, via, ctx);
  }

  accuse(suspect: HubId, evidence: Evidence, silentSince: Millis, ctx: Context): void {
    const { roster, selfId, isolation } = this.#shared;
    const member = roster.get(suspect);
    if (!member || !isLive(member.state)) return;
    const { incarnation } = member;
    const silentMs = Math.max(0, ctx.now - silentSince);
    const credible = isolation.isolated ? "silence" : evidence;
    this.apply({ kind: "suspect", hubId: suspect, incarnation, from: selfId, evidence: credible, silentMs }, null, ctx);
  }

  /** Marks a suspect as failed after its suspicion has timed out. */
  fail(suspect: HubId, ctx: Context): void {
    const member = this.#shared.roster.get(suspect);
    if (member?.state !== "suspect") return;
    this.#change(member, { ...fieldsOf(member), state: "failed" }, ctx);
    this.#announce({ kind: "failed", hubId: suspect, incarnation: member.incarnation }, ctx.now, null, ctx.now);
  }

  /** Withdraws a suspicion that only this hub held. No broadcast is needed. */
  withdraw(suspect: HubId, ctx: Context): void {
    const member = this.#shared.roster.get(suspect);
    if (member?.state === "suspect") this.#change(member, { ...fieldsOf(member), state: "alive" }, ctx);
  }

  /** Marks a member as `left` without a broadcast, because every hub reaches this conclusion itself. */
  excuse(id: HubId, ctx: Context): void {
    const member = this.#shared.roster.get(id);
    if (member) this.#change(member, { ...fieldsOf(member), state: "left" }, ctx);
  }

  /**
   * Removes expired tombstones. Pinned contacts keep theirs, because a hub that left would otherwise look unreached and
   * be redialled forever.
   */
  reclaim(before: Millis, ctx: Context): void {
    const { roster, contacts, options } = this.#shared;
    for (const { identity, state, since } of [...roster.all()]) {
      if (isLive(state) || since >= before || contacts.isPinned(identity.hubId)) continue;
      roster.forget(identity.hubId);
      // A dead region has data, so its hub must be listed as failed after a restart too.
      if (identity.tier !== "regional" && !options.isNeeded?.(identity.hubId))
        ctx.persist({ table: "peer", hubId: identity.hubId, value: null });
      ctx.log("info", "member_forgotten", { group: options.group, hub_id: identity.hubId, age_ms: ctx.now - since });
    }
  }

  #alive(update: UpdateOf<"alive">, via: HubId | null, ctx: Context): void {
    const { roster } = this.#shared;
    const { hub, incarnation, instance, joining, coordinate, standsIn } = update;
    if (via !== null && this.#contradicts(update, via, ctx)) return;
    const known = roster.get(hub.hubId);
    const state: MemberState = joining ? "joining" : "alive";
    if (known && !supersedes({ incarnation, state }, known)) return this.#learnRole(known, update, via, ctx);
    if (!(known && isLive(known.state)) && this.isFull(hub)) return this.#refuse(known, update, ctx);
    const identity = known && isSameIdentity(known.identity, hub) ? known.identity : hub;
    if (!this.#change(known, { identity, incarnation, instance, state, standsIn }, ctx)) return;
    if (coordinate && isPlausible(coordinate)) roster.locate(hub.hubId, coordinate);
    this.#announce(update, ctx.now, via, ctx.now);
  }

  /**
   * True if gossip about a linked hub contradicts the identity from that hub's authenticated hello. Such gossip is
   * ignored.
   */
  #contradicts({ hub, instance }: UpdateOf<"alive">, via: HubId, out: Outbox): boolean {
    const { links, options } = this.#shared;
    const linked = links.get(hub.hubId);
    if (linked?.instance !== instance || isSameIdentity(linked.identity, hub)) return false;
    options.metrics.count("membership_contradictions_total", 1, { group: options.group });
    const sender = links.get(via);
    if (sender && !sender.contradicted) {
      sender.contradicted = true;
      out.log("warn", "member_contradicted", { group: options.group, hub_id: hub.hubId, told_by: via });
    }
    return true;
  }

  /**
   * Fills in `standsIn` for a known member. An earlier update of the same incarnation may have lacked it.
   */
  #learnRole(known: Member, update: UpdateOf<"alive">, via: HubId | null, ctx: Context): void {
    const { incarnation, standsIn } = update;
    if (!standsIn || incarnation !== known.incarnation || termOf(standsIn) <= termOf(known.standsIn)) return;
    if (this.#change(known, { ...fieldsOf(known), standsIn }, ctx)) this.#announce(update, ctx.now, via, ctx.now);
  }

  /** Refuses a join and records the hub as `left`, so that it can only return with a higher incarnation. */
  #refuse(known: Member | undefined, { hub, incarnation, instance }: UpdateOf<"alive">, ctx: Context): void {
    const { group, capacity } = this.#shared.options;
    this.#shared.options.metrics.count("membership_joins_refused_total", 1, { group });
    ctx.log("warn", "join_refused", { group, hub_id: hub.hubId, limit: capacity });
    const fields = { identity: hub, incarnation, instance, state: "left", standsIn: null } as const;
    if (!this.#change(known, fields, ctx)) return;
    this.#announce({ kind: "refused", hubId: hub.hubId, incarnation, limit: capacity }, ctx.now, null, ctx.now);
  }

  #suspect(update: UpdateOf<"suspect">, via: HubId | null, ctx: Context): void {
    const { now } = ctx;
    const { roster, options } = this.#shared;
    const { hubId, incarnation, from, evidence } = update;
    const known = roster.get(hubId);
    if (!known || incarnation < known.incarnation || from === hubId) return;
    if (!isLive(known.state) && incarnation === known.incarnation) return;
    const silentSince = now - update.silentMs;
    if (supersedes({ incarnation, state: "suspect" }, known)) {
      this.#change(known, { ...fieldsOf(known), incarnation, state: "suspect" }, ctx);
    }
    const suspicion = roster.get(hubId)?.suspicion;
    if (!suspicion?.accuse(from, evidence, silentSince, now)) return;
    options.metrics.count("membership_suspicions_total", 1, { group: options.group, evidence });
    const heardOf = evidence === "closed" ? suspicion.closedCount() : suspicion.accusers.length;
    // As in Lifeguard, rebroadcast only the first few accusations. Further ones would not shorten the timeout.
    if (heardOf <= MAX_ACCUSERS_NEEDED) this.#announce(update, silentSince, via, now);
    this.#hooks.suspected(now);
  }

  #failed(update: UpdateOf<"failed">, via: HubId | null, ctx: Context): void {
    const { now } = ctx;
    const { roster, links, options } = this.#shared;
    const { hubId, incarnation } = update;
    const known = roster.get(hubId);
    if (!known || !supersedes({ incarnation, state: "failed" }, known)) return;
    const heardLately = now - known.lastHeardAt < options.config.pauseToleranceMs;
    if (via !== null && links.has(hubId) && heardLately && isLive(known.state)) {
      // We recently received a frame from this member, so count the failure report as just one more accusation.
      return this.#suspect(
        { kind: "suspect", hubId, incarnation, from: via, evidence: "silence", silentMs: 0 },
        via,
        ctx,
      );
    }
    this.#change(known, { ...fieldsOf(known), incarnation, state: "failed" }, ctx);
    this.#announce(update, now, via, now);
  }

  #gone(update: UpdateOf<"left" | "refused">, via: HubId | null, ctx: Context): void {
    const { roster } = this.#shared;
    const { hubId, incarnation } = update;
    const known = roster.get(hubId);
    if (!known || !supersedes({ incarnation, state: "left" }, known)) return;
    this.#change(known, { ...fieldsOf(known), incarnation, state: "left" }, ctx);
    this.#announce(update, ctx.now, via, ctx.now);
  }

  /** True if this hub is the candidate's parent, or acts for that parent, and the group is at capacity. */
  isFull(candidate: HubIdentity): boolean {
    const { roster, options, leads } = this.#shared;
    if (candidate.parent !== leads.parent) return false;
    let children = 0;
    for (const { identity, state } of roster.all())
      if (identity.parent === leads.parent && isLive(state)) children += 1;
    return children >= options.capacity;
  }

  #change(known: Member | undefined, fields: MemberFields, ctx: Context): boolean {
    const { roster, options } = this.#shared;
    const { identity, incarnation, state } = fields;
    const from = known?.state ?? null;
    const knewIdentity = known?.identity;
    // A member can restart while its socket stays open. Its state is then unchanged, but its incarnation is new.
    const isNew = known?.incarnation !== incarnation || knewIdentity !== identity;
    if (!roster.put(fields, ctx.now)) {
      options.metrics.count("membership_table_full_total", 1, { group: options.group });
      return false;
    }
    this.#remember(identity, knewIdentity, from, state, ctx);
    if (!isLive(state) || from === "suspect") this.#hooks.settled(identity.hubId);
    if (from !== state || isNew) {
      ctx.notify({ kind: "member-changed", group: options.group, hub: identity, incarnation, from, to: state });
    }
    if (from === state) return true;
    if (state === "failed") options.metrics.count("membership_failures_total", 1, { group: options.group });
    const about = { group: options.group, hub_id: identity.hubId, from, to: state, incarnation };
    if (state === "failed") ctx.log("warn", "member_failed", about);
    else ctx.log("info", "member_changed", about);
    return true;
  }

  /** Persists the members to redial after a restart, which are all except those that left and are not needed. */
  #remember(
    identity: HubIdentity,
    knewIdentity: HubIdentity | undefined,
    from: MemberState | null,
    state: MemberState,
    out: Outbox,
  ): void {
    const { hubId } = identity;
    if (state === "left" && !this.#shared.options.isNeeded?.(hubId)) {
      if (from !== "left") out.persist({ table: "peer", hubId, value: null });
    } else if (knewIdentity !== identity || from === "left") out.persist({ table: "peer", hubId, value: identity });
  }

  #announce(update: MemberUpdate, silentSince: Millis, via: HubId | null, now: Millis): void {
    this.#shared.broadcasts.announce(update, silentSince, via, now);
  }
}

function fieldsOf({ identity, incarnation, instance, state, standsIn }: Member): MemberFields {
  return { identity, incarnation, instance, state, standsIn };
}

function termOf(leadership: Leadership | null): number {
  return leadership?.term ?? Number.NEGATIVE_INFINITY;
}

function isSameIdentity(a: HubIdentity, b: HubIdentity): boolean {
  return (
    a.tier === b.tier &&
    a.region === b.region &&
    a.parent === b.parent &&
    a.address === b.address &&
    a.coordinates.latitude === b.coordinates.latitude &&
    a.coordinates.longitude === b.coordinates.longitude
  );
}
