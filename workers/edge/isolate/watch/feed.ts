/**
 * Turns the updates of a mirror into changes for all watchers in this isolate, and keeps the mirror current with a single
 * long poll. If the mirror moves to another hub, the feed emits the difference between the catalogs, so clients miss nothing.
 */
import { answered, type Reply, refused } from "../../../../hub-core/base/problem.ts";
import type { DurationMs, HubId, Millis } from "../../../../hub-core/base/types.ts";
import type { ClusterRecord } from "../../../../hub-core/base/wire/catalog.ts";
import type { Mirror, MirrorAnswer, MirrorPosition } from "../../../../hub-core/catalog/mirror/index.ts";
import type { AnswerTo, ReplyTo, RequestOf } from "../../../../hub-core/hub/index.ts";
import type { CatalogEntry } from "../../../../lib/catalog-events.ts";
import { sleep, within } from "../../../../lib/waits.ts";
import { type CatalogObserver, FollowedCatalog } from "../../replica/index.ts";
import { type CatalogEntryChange, Changes } from "./changes.ts";
import { differencesBetween, differencesFrom, entriesOf } from "./differences.ts";

/** Hub access of the current request. Workers cannot share stubs between requests. */
export interface Hubs {
  /** Asks `first`, or else the hub of the highest tier, and fails over to the region's other hubs. */
  ask(first: HubId | null, request: RequestOf<"mirror">, withinMs: DurationMs): Promise<ReplyTo<"mirror">>;
  /** Keeps work running after the client disconnects (`waitUntil`). */
  keep(work: Promise<unknown>): void;
}

/** Duration of a long poll. It also bounds the time to detect a frozen hub. */
export const WAIT_MS: DurationMs = 5_000;
const MARGIN_MS: DurationMs = 1_000;
/** Minimum time between polls. It prevents a busy loop with a hub that replies immediately. */
const PAUSE_MS: DurationMs = 100;
/**
 * Waking a stream costs the runtime far more than one further event in it. With many watchers, polls are therefore further
 * apart, and each brings several changes. A change after a quiet time still finds a waiting poll.
 */
const PAUSE_PER_WATCHER_MS: DurationMs = 1;
const MAX_PAUSE_MS: DurationMs = 2_000;
const BEHIND_PAUSE_MS: DurationMs = 1_000;
/** How long an unused feed keeps its history, so that a reconnecting client can resume from memory. */
const IDLE_MS: DurationMs = 60_000;

/** The callers that wait for one poll. */
type Waiters = Set<PromiseWithResolvers<Reply<null>>>;

export class CatalogFeed implements CatalogObserver {
  readonly #shared: FollowedCatalog;
  /** Differs from `#shared` while this region is cut off, and routes use the mirror of another. */
  #catalog: FollowedCatalog;
  /** The hub that the feed was made for. Null if any hub will do. */
  readonly home: HubId | null;
  /** The mirror that `#changes` leads up to. It lags behind the catalog's while that one is of an unsynced hub. */
  #mirror: Mirror | null = null;
  #changes: Changes | null = null;
  #asking: Waiters | null = null;
  #askedAt: Millis = Number.NEGATIVE_INFINITY;
  #usedAt: Millis = Number.NEGATIVE_INFINITY;
  #isBehind = false;
  /** The number of callers that have waited for the latest poll. */
  #watchers = 0;

  constructor(catalog: FollowedCatalog, home: HubId | null) {
    this.#shared = catalog;
    this.#catalog = catalog;
    this.home = home;
    catalog.observer = this;
  }

  get follows(): HubId | null {
    return this.#catalog.hubId ?? this.home;
  }

  get splits(): FollowedCatalog["splits"] {
    return this.#catalog.splits;
  }

  get revocations(): number {
    return this.#catalog.revocations;
  }

  get cutOffSince(): Millis | null {
    return this.#catalog.cutOffSince;
  }

  /** False while the hub may lack changes that the majority of the federation has. */
  get isCurrent(): boolean {
    return this.cutOffSince === null && !this.mayLackRecords && !this.#isBehind;
  }

  get mayLackRecords(): boolean {
    return this.#catalog.mayLackRecords;
  }

  get isIdle(): boolean {
    return Date.now() - this.#usedAt >= IDLE_MS;
  }

  /** The current catalog position, or null before the first reply. */
  get standing(): MirrorPosition | null {
    return this.#changes?.standing ?? null;
  }

  /** A snapshot of all hubs, and of all clusters or those of `service`. */
  snapshot(service?: string): Iterable<CatalogEntry> {
    return this.#mirror ? entriesOf(this.#mirror, service) : [];
  }

  /** The changes after the given position, or null if this feed does not cover it. */
  since(standing: MirrorPosition): readonly CatalogEntryChange[] | null {
    return this.#changes?.since(standing) ?? null;
  }

  /**
   * The old and new records of the clusters that changed after the given position, or null if they are unknown. Unlike
   * `since`, it includes registrations that changed only fields which watches omit, such as metadata.
   */
  recordsChangedSince(standing: MirrorPosition): readonly ClusterRecord[] | null {
    const mirror = this.#mirror;
    const changes = this.since(standing);
    const touched = mirror?.hubId === standing.hubId ? mirror.changedSince(standing.version) : null;
    if (!mirror || !changes || !touched) return null;
    const things = changes.flatMap(({ before, after }) => [before, after]);
    // Skip clusters that report a load, because every load update rewrites their record and would look like a new
    // registration. They still count when they are full or in a window, where any update can move clients.
    const rewritten = touched
      .flatMap((id) => mirror.cluster(id)?.record ?? [])
      .filter(
        ({ load, services, state }) =>
          load === 0 || load >= 1 || state === "maintenance" || services.some((each) => each.load >= 1),
      );
    return [
      ...things.flatMap((thing) => (thing !== "unknown" && thing?.kind === "clusters" ? thing.view.record : [])),
      ...rewritten,
    ];
  }

  /** Brings the feed up to date, unless a running long poll already keeps it current. */
  async current(hubs: Hubs): Promise<Reply<null>> {
    return this.#asking && this.#changes ? answered(null) : this.hear(hubs, 0);
  }

  /** Starts or joins a long poll, which ends on a change or after `waitMs`. `signal` ends only this caller's wait. */
  async hear(hubs: Hubs, waitMs: DurationMs, signal?: AbortSignal): Promise<Reply<null>> {
    const now = Date.now();
    this.#usedAt = now;
    const overdue = now - this.#askedAt > WAIT_MS + 3 * MARGIN_MS;
    const joined = overdue ? null : this.#asking;
    const waiters = joined ?? this.#start(hubs, waitMs);
    this.#watchers += 1;
    // The runtime logs a warning if a promise of an ended request is resolved. A caller therefore waits for a promise
    // that it can withdraw, and stays alive after a disconnect until its signal has made it do so.
    const waiter = Promise.withResolvers<Reply<null>>();
    waiters.add(waiter);
    // Use a timeout, because the request that owns the poll may be cancelled silently.
    const waiting = within(WAIT_MS + 2 * MARGIN_MS, waiter.promise, signal).finally(() => waiters.delete(waiter));
    if (joined && signal) hubs.keep(waiting);
    const heard = await waiting;
    if (!heard) return refused(503, "hub_unreachable", "no hub of this region answered in time");
    const isOfAsker = !heard.ok && heard.problem.code === "token_revoked";
    return isOfAsker && joined ? this.hear(hubs, waitMs, signal) : heard;
  }

  beforeChanges(mirror: Mirror, answer: MirrorAnswer): void {
    if (mirror !== this.#mirror || this.isIdle) return;
    this.#changes?.add(differencesFrom(mirror, answer), { hubId: answer.hub_id, version: answer.version });
  }

  afterUpdate(): void {
    const { mirror, synced } = this.#catalog;
    if (this.isIdle) {
      // Syncs go on without watchers, and should not pay for a history.
      this.#mirror = null;
      this.#changes = null;
      this.#catalog = this.#shared;
      return;
    }
    // Wait for an unsynced hub, whose missing entries would look like deletions.
    if (!mirror?.isWhole || mirror === this.#mirror || (this.#mirror && !synced)) return;
    const differences = this.#mirror && differencesBetween(this.#mirror, mirror);
    // A new history makes the watchers ask for a snapshot, which can say that it is partial.
    const isMisleading = this.mayLackRecords && differences?.some(({ after }) => after === null);
    // The history is ordered by version, and a hub with new or rewound storage may have a lower one.
    const goesBack = mirror.hubId === this.#mirror?.hubId && mirror.version < this.#mirror.version;
    if (differences && !isMisleading && !goesBack) this.#changes?.add(differences, mirror.standing);
    else this.#changes = new Changes(mirror.standing);
    this.#mirror = mirror;
  }

  #start(hubs: Hubs, waitMs: DurationMs): Waiters {
    const waiters: Waiters = new Set();
    this.#asking = waiters;
    const asking = this.#ask(hubs, waitMs).finally(() => {
      if (this.#asking === waiters) this.#asking = null;
    });
    hubs.keep(
      asking.then(
        (reply) => {
          for (const { resolve } of waiters) resolve(reply);
        },
        (error: unknown) => {
          for (const { reject } of waiters) reject(error);
        },
      ),
    );
    return waiters;
  }

  #catalogFor({ hub_id, cut_off_since }: AnswerTo<"mirror">): FollowedCatalog {
    if (cut_off_since === undefined) return this.#shared;
    const { mirror } = this.#shared;
    const isElsewhere = mirror && mirror.hub(mirror.hubId)?.region !== mirror.hub(hub_id)?.region;
    if (this.#catalog !== this.#shared || !isElsewhere) return this.#catalog;
    const own = new FollowedCatalog();
    own.observer = this;
    own.need();
    return own;
  }

  async #ask(hubs: Hubs, waitMs: DurationMs): Promise<Reply<null>> {
    let catalog = this.#catalog;
    catalog.need();
    // Begin before the pause, so that the poll also ends for a change that a sync brings during it.
    let update = catalog.beginUpdate();
    const spacingMs = Math.min(MAX_PAUSE_MS, this.#watchers * PAUSE_PER_WATCHER_MS);
    this.#watchers = 0;
    const pauseMs = this.#askedAt + Math.max(spacingMs, this.#isBehind ? BEHIND_PAUSE_MS : PAUSE_MS) - Date.now();
    if (pauseMs > 0 && waitMs > 0) await sleep(pauseMs);
    this.#askedAt = Date.now();
    // The callers' timeouts have run during the pause.
    const restMs = Math.max(0, waitMs - Math.max(0, pauseMs - PAUSE_MS));
    // A large snapshot takes several calls, of which none may wait.
    for (let wait = catalog.isLoading ? 0 : restMs; ; wait = 0) {
      const question = { kind: "mirror", ...update.request, ...(wait > 0 && { waitMs: wait }) } as const;
      const reply = await hubs.ask(this.follows, question, wait + MARGIN_MS);
      if (!reply.ok) return reply;
      this.#catalog = this.#catalogFor(reply.value);
      if (this.#catalog !== catalog) {
        catalog = this.#catalog;
        update = catalog.beginUpdate();
        continue;
      }
      this.#isBehind = reply.value.whole !== null && !reply.value.synced && catalog.mirror?.isWhole === true;
      if (this.#isBehind || update.apply(reply.value)) break;
      update = catalog.beginUpdate();
    }
    // The first watcher adopts the mirror even if this answer changed nothing.
    this.afterUpdate();
    return answered(null);
  }
}
