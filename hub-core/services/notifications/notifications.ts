/** Publishes announced notifications, sends those for which it is this hub's turn, and publishes the results. */

import type { Announcement } from "../../base/machine/announcement.ts";
import type { Context, ReplyContext } from "../../base/machine/outbox.ts";
import { answered, type Reply, refused } from "../../base/problem.ts";
import { DEFAULT_NAMESPACE, type DurationMs, type HubId, type Millis } from "../../base/types.ts";
import type { Host } from "../../hub/feature.ts";
import type { Receiver } from "../declaration/declaration.ts";
import { isListed, type NamespaceFilter } from "../namespace-filter.ts";
import { announced, eventsFor } from "./announce.ts";
import type { NotificationList, NotificationTest } from "./answers.ts";
import { Copies, type Copy, queueOf } from "./copies.ts";
import { FORMATS, postOf } from "./formats.ts";
import { BUDGET, sendersOf, turnOf } from "./queue.ts";
import { deferredFor, recipientIn, recipientsOf } from "./recipients.ts";
import type { Notification, NotificationRecord } from "./records.ts";
import type { TestRequest } from "./requests.ts";
import { deliveryOf, receiverOf } from "./requests.ts";
import { afterAttempt, type PostOutcome } from "./responses.ts";
import { TokenWatch } from "./token-watch.ts";

/** The receivers of one namespace, and the stamp of their declaration. */
export interface Audience {
  readonly namespace: string;
  readonly stamp: number;
  readonly receivers: readonly Receiver[];
}

export type NotifyingHub = Pick<Host, "announce" | "catchUp" | "metrics" | "registry" | "self"> & {
  /** `audiences` is the same array until a declaration changes. */
  readonly declarations: { readonly audiences: readonly Audience[] };
};

/** The time that a hub waits for a declaration that it lacks, before it passes the turn to another region. */
const DECLARATION_WITHIN_MS: DurationMs = 2_000;
/** For each `poolOf`. The platform lets six connections wait for a response. */
const MAX_POSTS_AT_ONCE = 5;
const MAX_LISTED = 500;
/** A sentence of a notification is short. */
const MAX_NAMED = 10;
/** The failure of a region is announced to the receivers of all namespaces in one step. */
const MAX_UNPUBLISHED = 16_384;
const NEVER: Millis = Number.POSITIVE_INFINITY;

export class Notifications {
  readonly #hub: NotifyingHub;
  readonly #tokens: TokenWatch;
  readonly #held = new Map<string, Copy>();
  /** New notifications that wait for a slot, by id and oldest first. */
  readonly #unpublished = new Map<string, Notification>();
  /** Null after a change of `#held`. */
  #merged: Copies | null = null;
  /** When this hub first saw the current revision of each pending notification. */
  #seen = new Map<string, { readonly revision: number; readonly at: Millis }>();
  /** The unanswered posts, by notification id. A restart forgets them, so they are sent again. */
  readonly #posts = new Map<string, Readonly<{ sent: Notification; receiver: Receiver; behind: readonly string[] }>>();
  /** The earliest time for the next post to each receiver that was used recently. */
  readonly #freeAt = new Map<string, Millis>();
  #reviewed: { readonly copies: Copies; readonly catalog: number; readonly audiences: unknown } | null = null;
  #nextAt: Millis = NEVER;

  constructor(hub: NotifyingHub) {
    this.#hub = hub;
    this.#tokens = new TokenWatch(hub, () => this.#copies.newest.values());
  }

  /** Follows the record store. `body` is null if the record was dropped. */
  changed(origin: HubId, key: string, body: NotificationRecord | null): void {
    this.#merged = null;
    if (body) this.#held.set(`${origin} ${key}`, { origin, ...body });
    else this.#held.delete(`${origin} ${key}`);
  }

  /** Any number of hubs may announce the same event, also repeatedly. */
  announce(event: Announcement, ctx: Context): void {
    const waiting = Map.groupBy(this.#unpublished.values(), ({ namespace }) => namespace);
    for (const audience of this.#hub.declarations.audiences)
      if (audience.namespace === (event.namespace ?? audience.namespace))
        this.#announceTo(audience, event, ctx, waiting.get(audience.namespace));
  }

  get hasRecords(): boolean {
    return this.#held.size > 0;
  }

  nextDeadline(): Millis {
    return this.#nextAt;
  }

  /** Runs in every step, and costs a few comparisons while nothing is pending. */
  review(ctx: ReplyContext): void {
    const { catalog } = this.#hub.registry;
    const { audiences } = this.#hub.declarations;
    this.#tokens.review(ctx);
    const last = this.#reviewed;
    const isSame = last?.catalog === catalog.version && last.audiences === audiences && ctx.now < this.#nextAt;
    if (last?.copies === this.#merged && (isSame || this.#seen.size === 0)) return;
    this.#nextAt = NEVER;
    // A hub that has just started may not know yet that another has delivered a notification.
    if (!this.#hub.catchUp.done(ctx.now)) return;
    this.#settleOwnCopies(ctx);
    for (const waiting of this.#unpublished.values()) {
      if (!this.#hasSlotFor(waiting)) break;
      this.#unpublished.delete(waiting.id);
      // Another hub may have announced the same event.
      if (!this.#copies.newest.has(waiting.id)) this.#publish(waiting, ctx);
    }
    const senders = sendersOf(catalog.hubs());
    this.#noteArrivals(ctx.now);
    for (const [queue, at] of this.#freeAt) if (at <= ctx.now) this.#freeAt.delete(queue);
    const waiting = new Set([...this.#copies.newest.values()].filter(({ id }) => this.#seen.has(id)).map(queueOf));
    // A change that serving publishes leads to another review.
    this.#reviewed = { copies: this.#copies, catalog: catalog.version, audiences };
    for (const queue of waiting) this.#nextAt = Math.min(this.#nextAt, this.#serve(queue, senders, ctx));
  }

  posted(id: string, outcome: PostOutcome, ctx: Context): void {
    const post = this.#posts.get(id);
    if (!post) return;
    this.#posts.delete(id);
    this.#reviewed = null;
    const { sent, behind } = post;
    const { type } = post.receiver;
    const result = afterAttempt(sent, type, outcome);
    this.#freeAt.set(queueOf(sent), ctx.now + FORMATS[type].gapMs);
    this.#publish(result, ctx);
    const { namespace, receiver, state, detail } = result;
    if (state !== "pending" && sent.phase !== "test" && outcome.kind === "answered")
      for (const each of [...behind, ...(outcome.deferred ?? [])]) this.#publish(deferredFor(each, result), ctx);
    if (type === "pagerduty" && sent.phase === "test" && state === "delivered") {
      const end = { ...sent, id: sent.eventId, phase: "ended" } as const;
      for (const each of announced(end, { namespace, receiver, stamp: sent.stamp }, [], ctx.now))
        this.#publish(each, ctx);
    }
    this.#hub.metrics.count("notifications_attempts_total", 1, { result: state === "pending" ? "retried" : state });
    if (state === "delivered") ctx.log("info", "notification_delivered", { id, namespace, receiver });
    else ctx.log("warn", "notification_failed", { id, namespace, receiver, detail, is_retried: state === "pending" });
  }

  list(filter: NamespaceFilter): NotificationList {
    const visible = this.#hub.declarations.audiences.filter(({ namespace }) => isListed(namespace, filter));
    const names = new Set(visible.map(({ namespace }) => namespace));
    const deliveries = [...this.#copies.newest.values()].filter(({ namespace }) => names.has(namespace));
    return {
      receivers: visible.flatMap(({ namespace, receivers }) =>
        receivers.map((each) => receiverOf(namespace, each, this.#allFor(namespace, each.name))),
      ),
      deliveries: deliveries
        .sort((a, b) => b.at - a.at)
        .slice(0, MAX_LISTED)
        .map(deliveryOf),
      namespaces_without_receivers: this.#withoutReceivers(this.#withClusters(), filter).slice(0, MAX_LISTED),
    };
  }

  test({ namespace, name, eventId, within }: TestRequest, ctx: Context): Reply<NotificationTest> {
    const audience = this.#hub.declarations.audiences.find((each) => each.namespace === namespace);
    const declared = audience?.receivers ?? [];
    const receivers = declared.filter((each) => each.name === (name ?? each.name));
    if (!audience || receivers.length === 0) {
      const known = declared.map((each) => each.name).join(", ");
      const detail = known
        ? `The namespace ${namespace} has no receiver ${name}. Its receivers are ${known}.`
        : `The namespace ${namespace} has no receivers. Apply a file with "namespace: ${namespace}" and notifications.`;
      return refused(404, "receiver_unknown", detail);
    }
    const event = { id: eventId, namespace, phase: "test", subject: "test", severity: "warning" } as const;
    const summary = `This is a test of the notifications for the namespace ${namespace}.`;
    const text = {
      summary,
      impact: `Nothing has failed, and visitors notice nothing. ${this.#reachOf(namespace, within)}`,
      path: "/console/",
    };
    this.#announceTo({ ...audience, receivers }, { ...event, ...text }, ctx);
    const all = receivers.flatMap((each) => this.#queue(namespace, each));
    return answered({
      event_id: eventId,
      deliveries: all.filter((each) => each.eventId === eventId && each.phase === "test").map(deliveryOf),
    });
  }

  /**
   * A team's receiver must not learn the names of other teams. A receiver in a default namespace without clusters
   * serves no team, and most likely comes from a file that lacks its `namespace`.
   */
  #reachOf(namespace: string, within: TestRequest["within"]): string {
    const used = this.#withClusters();
    if (used.has(namespace)) return "Clusters in other namespaces need receivers of their own.";
    const advice =
      "This namespace has no clusters. To get alerts, apply a file with notifications and the namespace of your clusters.";
    const missed = namespace === DEFAULT_NAMESPACE ? this.#withoutReceivers(used, { within }) : [];
    if (missed.length === 0) return advice;
    const more = missed.length > MAX_NAMED ? ` and ${missed.length - MAX_NAMED} more` : "";
    return `${advice} Namespaces with clusters but no receiver: ${missed.slice(0, MAX_NAMED).join(", ")}${more}.`;
  }

  #withClusters(): ReadonlySet<string> {
    const namespaces = new Set<string>();
    for (const { record } of this.#hub.registry.catalog.clusters()) namespaces.add(record.namespace);
    return namespaces;
  }

  #withoutReceivers(namespaces: ReadonlySet<string>, filter: NamespaceFilter): string[] {
    const { audiences } = this.#hub.declarations;
    const notified = new Set(audiences.flatMap(({ namespace, receivers }) => (receivers.length > 0 ? namespace : [])));
    return [...namespaces].filter((namespace) => !notified.has(namespace) && isListed(namespace, filter)).sort();
  }

  get #copies(): Copies {
    this.#merged ??= new Copies(this.#held.values(), this.#hub.self.hubId);
    return this.#merged;
  }

  #queue(namespace: string, { name }: Receiver): readonly Notification[] {
    return this.#copies.queues.get(queueOf({ namespace, receiver: name, id: "" })) ?? [];
  }

  /** Includes the queues of single recipients. */
  #allFor(namespace: string, receiver: string): Notification[] {
    return [...this.#copies.newest.values()].filter(
      (each) => each.namespace === namespace && each.receiver === receiver,
    );
  }

  #announceTo(
    { namespace, stamp, receivers }: Audience,
    event: Announcement,
    ctx: Context,
    waiting: readonly Notification[] = [],
  ): void {
    for (const receiver of receivers) {
      const to = { namespace, receiver: receiver.name, stamp };
      const earlier = [
        ...this.#queue(namespace, receiver),
        ...waiting.filter((each) => each.receiver === receiver.name),
      ];
      const changed = eventsFor(receiver, event, earlier).flatMap((each) => announced(each, to, earlier, ctx.now));
      for (const each of changed) {
        if (this.#mustWait(each)) this.#unpublished.set(each.id, each);
        else this.#publish(each, ctx);
      }
    }
  }

  #mustWait(notification: Notification): boolean {
    const { size } = this.#unpublished;
    if (this.#unpublished.has(notification.id)) return true;
    // The caller of a test waits for its record.
    if (notification.revision > 0 || notification.phase === "test" || size >= MAX_UNPUBLISHED) return false;
    return size > 0 || !this.#hasSlotFor(notification);
  }

  /** Only a receiver that fails or is flooded may lose a notification. The others soon free their slots. */
  #hasSlotFor({ id }: Notification): boolean {
    const { displaced } = this.#copies.slotFor(id);
    if (displaced?.state !== "pending") return true;
    const queue = this.#copies.queues.get(queueOf(displaced)) ?? [];
    return queue.length > BUDGET || queue.some(({ state, attempts }) => state === "pending" && attempts > 0);
  }

  #publish(changed: Notification, ctx: Context): void {
    const { slot, displaced } = this.#copies.slotFor(changed.id);
    if (displaced?.state === "pending") this.#hub.metrics.count("notifications_dropped_total");
    this.#hub.registry.publishRecord(
      { kind: "notification", slot, notification: { ...changed, revision: changed.revision + 1, updatedAt: ctx.now } },
      ctx,
    );
  }

  /** Copies the result of another hub, so that this hub sends nothing again if it restarts alone. */
  #settleOwnCopies(ctx: Context): void {
    const { own, newest } = this.#copies;
    for (const { slot, notification } of own) {
      const result = newest.get(notification.id) ?? notification;
      if (notification.state === "pending" && result.state !== "pending")
        this.#hub.registry.publishRecord({ kind: "notification", slot, notification: result }, ctx);
    }
  }

  #noteArrivals(now: Millis): void {
    const pending = [...this.#copies.newest.values()].filter(({ state }) => state === "pending");
    this.#seen = new Map(
      pending.map(({ id, revision }) => {
        const known = this.#seen.get(id);
        return [id, known?.revision === revision ? known : { revision, at: now }];
      }),
    );
  }

  /** Takes one step for a receiver if it is this hub's turn. Returns when to look again. */
  #serve(queue: string, senders: readonly HubId[], ctx: ReplyContext): Millis {
    const { now } = ctx;
    const { self, declarations, metrics } = this.#hub;
    const isBusy = [...this.#posts.values()].some(({ sent }) => queueOf(sent) === queue);
    if (isBusy || !senders.includes(self.hubId)) return NEVER;
    const seenAt = ({ id }: Notification): Millis => this.#seen.get(id)?.at ?? now;
    const turn = turnOf(this.#copies.queues.get(queue) ?? [], (each) => seenAt(each) + each.waitMs, now);
    if (turn.kind === "wait") return turn.until;
    const next = turn.notification;
    if (senders[next.unanswered % senders.length] !== self.hubId) return NEVER;
    const audience = declarations.audiences.find(({ namespace }) => namespace === next.namespace);
    const receiver = audience?.receivers.find(({ name }) => name === next.receiver);
    const { to, behind } = recipientsOf(next, receiver?.to ?? [], this.#allFor(next.namespace, next.receiver));
    if (turn.kind === "close") {
      if (next.state === "failed") metrics.count("notifications_dropped_total");
      this.#publish(next, ctx);
    } else if ((audience?.stamp ?? 0) < next.stamp) {
      if (now < seenAt(next) + DECLARATION_WITHIN_MS) return seenAt(next) + DECLARATION_WITHIN_MS;
      this.#publish(afterAttempt(next, "webhook", { kind: "outdated" }), ctx);
    } else if (!receiver || (recipientIn(next.id) && to.length === 0)) {
      this.#publish({ ...next, state: "skipped", detail: "the receiver was removed" }, ctx);
    } else {
      const freeAt = this.#freeAt.get(queue);
      if (freeAt !== undefined) return freeAt;
      const open = [...this.#posts].flatMap(([id, post]) => (poolOf(post.receiver) === poolOf(receiver) ? id : []));
      // Deferred recipients must not take all connections.
      if (open.length >= MAX_POSTS_AT_ONCE || (recipientIn(next.id) && open.some(recipientIn))) return NEVER;
      this.#posts.set(next.id, { sent: next, receiver, behind });
      ctx.emit({ kind: "post", post: postOf(next, { ...receiver, to }, self.address) });
      return NEVER;
    }
    return now;
  }
}

/** A mail can take ten minutes, so it competes only with those for the same server. */
function poolOf({ type, url = "" }: Receiver): string {
  return type === "email" ? url : "";
}
