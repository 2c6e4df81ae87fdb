/**
 * Decides without a hub. An isolate mirrors the catalog of one hub of its region and asks what has changed while clients come: a
 * decision is a look into memory, at most a gossip interval behind. While the hubs are away it goes on with what it last heard, and
 * every answer tells how old that is.
 */
import { Metrics } from "../../hub-core/common/metrics.ts";
import { answered, type Reply, refused } from "../../hub-core/common/problem.ts";
import { Random } from "../../hub-core/common/random.ts";
import { type DurationMs, type HubId, invariant, type Millis } from "../../hub-core/common/types.ts";
import type { Settings, Splits } from "../../hub-core/config/index.ts";
import type { Request as HubRequest } from "../../hub-core/hub/index.ts";
import { Follower, type Mirror, type MirrorAnswer } from "../../hub-core/mirror/index.ts";
import { onItsSide, type RouteQuestion, Router } from "../../hub-core/routing/index.ts";
import { DecodeError } from "../../hub-core/wire/codec.ts";
import { isolateLog } from "../telemetry/index.ts";
import { OwnDecisions } from "./own-decisions.ts";
import { OwnWrites } from "./own-writes.ts";

export interface Decided {
  readonly reply: Reply;
  /** Of the hub whose catalog it was read from. */
  readonly hubId: HubId;
  /** False: a hub that can be reached may know better. */
  readonly sure: boolean;
}

export interface HubClient {
  /** The hub that is named, when it answers; else another of the region. */
  ask(first: HubId | null, request: HubRequest): Promise<Reply>;
  /** This hub and no other; if it does not hear it, nobody does. */
  tell(hub: HubId, request: HubRequest): Promise<unknown>;
  /** Lets what was begun end after the client has been answered. */
  keep(work: Promise<unknown>): void;
}

interface Held {
  /** Of the follower's: another when all was told anew. */
  readonly mirror: Mirror;
  readonly router: Router;
  /** When the hub was asked that last answered. */
  readonly heardAt: Millis;
  readonly synced: boolean;
  readonly splits: Splits;
}

interface Told extends MirrorAnswer {
  readonly synced: boolean;
  readonly splits?: Splits;
}

/** In a gossip interval, while clients come. */
const REFRESHES = 4;
/** A hub of the region answers in milliseconds; past this the mirror is as good as it gets. */
const PATIENCE_MS: DurationMs = 1_000;
/** The platform ends what outlives its request by 30 s, and tells nobody: then another one asks. */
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

  /** Null while nothing is mirrored. */
  async decide(asked: RouteQuestion, hubs: HubClient): Promise<Decided | null> {
    const { intervalMs } = this.#settings.gossip;
    const now = Date.now();
    if (now - this.#askedAt >= intervalMs / REFRESHES) this.#refresh(hubs, now);
    const isOld = now - (this.#held?.heardAt ?? now) > Math.min(intervalMs, asked.maxAgeMs ?? intervalMs);
    const patienceMs = this.#askedAt + PATIENCE_MS - now;
    if (isOld && this.#refreshing && patienceMs > 0) await orLate(this.#refreshing, patienceMs);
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

  #refresh(hubs: HubClient, now: Millis): void {
    if (this.#refreshing && now - this.#askedAt < GIVE_UP_MS) return;
    this.#askedAt = now;
    const refreshing = this.#follow(hubs, now).finally(() => {
      if (this.#refreshing === refreshing) this.#refreshing = null;
    });
    this.#refreshing = refreshing;
    hubs.keep(refreshing);
  }

  /** A refusal leaves all as it is: the hubs are away, or of a build of before there were mirrors. */
  async #follow(hubs: HubClient, begunAt: Millis): Promise<void> {
    for (let isCurrent = false; !isCurrent; ) {
      const askedAt = Date.now();
      const request = { kind: "mirror", ...this.#follower.request } as const;
      const reply = await hubs.ask(this.#follower.hubId, request);
      // Another one has begun since.
      if (!reply.ok || this.#askedAt !== begunAt) return;
      isCurrent = this.#heard(reply.value as Told, askedAt);
    }
  }

  #heard(answer: Told, askedAt: Millis): boolean {
    // A hub of an older build knows of no splits.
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
    // Who uses a decision counts it: a hub may be asked in its stead.
    return new Router({ self, catalog, config, metrics: new Metrics(), random: new Random(0) });
  }
}

function withSynced(reply: Reply, synced: boolean): Reply {
  if (reply.ok) return answered({ ...(reply.value as object), synced }, reply.status);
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
