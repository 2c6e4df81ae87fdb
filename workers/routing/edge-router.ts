/**
 * Makes routing decisions in memory, from a mirror of one hub's catalog. Client requests trigger refreshes, which keep
 * the mirror within one gossip interval. If the hubs are unreachable, it keeps using the mirror and reports the data's
 * age.
 */
import { Metrics } from "../../hub-core/common/metrics.ts";
import { answered, type Reply, refused } from "../../hub-core/common/problem.ts";
import { Random } from "../../hub-core/common/random.ts";
import { type DurationMs, type HubId, invariant, type Millis } from "../../hub-core/common/types.ts";
import type { Settings, Splits } from "../../hub-core/config/index.ts";
import type { AnswerTo, Request as HubRequest, ReplyTo, RequestKind, RequestOf } from "../../hub-core/hub/index.ts";
import { Follower, type Mirror } from "../../hub-core/mirror/index.ts";
import { onItsSide, type RouteAnswer, type RouteQuestion, Router } from "../../hub-core/routing/index.ts";
import { DecodeError } from "../../hub-core/wire/codec.ts";
import { isolateLog } from "../telemetry/index.ts";
import { OwnDecisions } from "./own-decisions.ts";
import { OwnWrites } from "./own-writes.ts";

export interface Decided {
  readonly reply: ReplyTo<"route">;
  /** The hub whose catalog the decision is based on. */
  readonly hubId: HubId;
  /** False if a hub may have a better answer and should be asked. */
  readonly sure: boolean;
}

export interface HubClient {
  /** Asks `first`, failing over to the region's other hubs. */
  ask<K extends RequestKind>(first: HubId | null, request: RequestOf<K>): Promise<ReplyTo<K>>;
  /** Sends to `hub` only, without failover. */
  tell(hub: HubId, request: HubRequest): Promise<unknown>;
  /** Keeps work running after the response is sent (`waitUntil`). */
  keep(work: Promise<unknown>): void;
}

export interface Held {
  /** The follower's mirror. A full resync replaces the object. */
  readonly mirror: Mirror;
  readonly router: Router;
  /** Start time of the last successful refresh. */
  readonly heardAt: Millis;
  readonly synced: boolean;
  readonly splits: Splits;
}

/** Mirror refreshes per gossip interval while there is traffic. */
const REFRESHES = 4;
/** How long a decision waits for a refresh before it uses the stale mirror. */
const PATIENCE_MS: DurationMs = 1_000;
/** Start a new refresh after this long, because the platform may silently cancel background work. */
const GIVE_UP_MS: DurationMs = 10_000;

export class EdgeRouter {
  readonly writes = new OwnWrites();
  readonly made = new OwnDecisions();
  readonly #settings: Pick<Settings, "gossip" | "limits">;
  readonly #follower = new Follower();
  #held: Held | null = null;
  #refreshing: Promise<void> | null = null;
  #askedAt: Millis = 0;

  constructor(settings: Pick<Settings, "gossip" | "limits">) {
    this.#settings = settings;
  }

  /** Returns null until the first mirror has loaded. */
  async decide(asked: RouteQuestion, hubs: HubClient): Promise<Decided | null> {
    const refresh = this.#dueRefresh(hubs, asked.maxAgeMs);
    if (refresh) await refresh;
    const held = this.#held;
    if (held === null) return null;
    const { mirror, router, heardAt, synced, splits } = held;
    const question = onItsSide(asked, splits);
    const at = Date.now();
    const reply = router.route(question, at, heardAt);
    const offered = (id: string) => mirror.cluster(id)?.record.services.some(({ name }) => name === question.service);
    const sure = reply.ok && synced && !this.writes.concern((id) => offered(id) ?? true);
    if (sure && question.decisionId !== null) {
      const made = { question: { ...question, decisionId: question.decisionId }, at, heardAt, synced };
      this.made.add({ ...made, version: mirror.version }, mirror.hubId, hubs);
    }
    return { reply: withSynced(reply, synced), hubId: mirror.hubId, sure };
  }

  /** The mirror and its router, for answers that a hub cannot give instead. So it also waits for the first mirror. */
  async mirrored(hubs: HubClient): Promise<Held | null> {
    await this.#dueRefresh(hubs, null);
    if (this.#held === null && this.#refreshing) await orLate(this.#refreshing, GIVE_UP_MS);
    return this.#held;
  }

  /** Starts a refresh if one is due. Returns a promise only if the mirror is too old to be used without waiting. */
  #dueRefresh(hubs: HubClient, maxAgeMs: DurationMs | null): Promise<void> | null {
    const { intervalMs } = this.#settings.gossip;
    const now = Date.now();
    if (now - this.#askedAt >= intervalMs / REFRESHES) this.#refresh(hubs, now);
    const isOld = now - (this.#held?.heardAt ?? now) > Math.min(intervalMs, maxAgeMs ?? intervalMs);
    const patienceMs = this.#askedAt + PATIENCE_MS - now;
    return isOld && this.#refreshing && patienceMs > 0 ? orLate(this.#refreshing, patienceMs) : null;
  }

  #refresh(hubs: HubClient, now: Millis): void {
    if (this.#refreshing && now - this.#askedAt < GIVE_UP_MS) return;
    this.#askedAt = now;
    const refreshing = this.#follow(hubs, now).finally(() => {
      if (this.#refreshing === refreshing) this.#refreshing = null;
    });
    this.#refreshing = refreshing;
    hubs.keep(refreshing);
  }

  /** Updates the mirror. It stays unchanged if the hubs are unreachable or too old to support mirrors. */
  async #follow(hubs: HubClient, begunAt: Millis): Promise<void> {
    for (let isCurrent = false; !isCurrent; ) {
      const askedAt = Date.now();
      const request = { kind: "mirror", ...this.#follower.request } as const;
      const reply = await hubs.ask(this.#follower.hubId, request);
      // Stop on an error, or if a newer refresh has started.
      if (!reply.ok || this.#askedAt !== begunAt) return;
      isCurrent = this.#heard(reply.value, askedAt);
    }
  }

  #heard(answer: AnswerTo<"mirror">, askedAt: Millis): boolean {
    // Hubs of older builds do not send splits.
    const told = { heardAt: askedAt, synced: answer.synced, splits: answer.splits ?? {} };
    try {
      if (!this.#follower.hear(answer)) return false;
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      isolateLog()("error", "mirror_unreadable", { hub_id: answer.hub_id, error: error.message });
      this.#follower.forget();
      this.#held = null;
      return true;
    }
    const { mirror } = this.#follower;
    if (mirror === null) return true;
    const router = this.#held?.mirror === mirror ? this.#held.router : this.#routerOver(mirror);
    this.#held = { mirror, router, ...told };
    this.writes.settled(askedAt);
    return true;
  }

  #routerOver(catalog: Mirror): Router {
    const self = catalog.hub(catalog.hubId);
    invariant(self !== undefined, "a hub is in its own catalog");
    const config = this.#settings.limits;
    // These metrics are discarded. The caller counts a decision only if it uses it.
    return new Router({ self, catalog, config, metrics: new Metrics(), random: new Random(0) });
  }
}

function withSynced(reply: Reply<RouteAnswer>, synced: boolean): ReplyTo<"route"> {
  if (reply.ok) return answered({ ...reply.value, synced }, reply.status);
  const { status, code, detail, extra } = reply.problem;
  return refused(status, code, detail, { ...extra, synced });
}

async function orLate(work: Promise<void>, patienceMs: DurationMs): Promise<void> {
  let clock: ReturnType<typeof setTimeout> | undefined;
  const late = new Promise<void>((resolve) => {
    clock = setTimeout(resolve, patienceMs);
  });
  await Promise.race([work, late]);
  clearTimeout(clock);
}
