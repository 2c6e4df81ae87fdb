/** One client's watch on hubs and clusters. */

import { BoundedMap } from "../../../../hub-core/base/bounded-map.ts";
import { OVERLOADED } from "../../../../hub-core/base/load/priorities.ts";
import { answered, type Refusal, type Reply, refused } from "../../../../hub-core/base/problem.ts";
import type { DurationMs, HubId, Millis } from "../../../../hub-core/base/types.ts";
import { NEWEST_VERSION } from "../../../../hub-core/base/wire/versions.ts";
import type { MirrorPosition } from "../../../../hub-core/catalog/mirror/index.ts";
import type { ReplyTo, RequestOf } from "../../../../hub-core/hub/index.ts";
import { type CatalogEntry, deleted, isVisible, put } from "../../../../lib/catalog-events.ts";
import { sleep } from "../../../../lib/waits.ts";
import type { WatchStatus } from "../../../../lib/watch-status.ts";
import type { Call, EdgeBindings } from "../../filters/edge-env.ts";
import type { CatalogEntryChange } from "../../isolate/watch/changes.ts";
import { changesIn } from "../../isolate/watch/differences.ts";
import { type CatalogFeed, type Hubs, WAIT_MS } from "../../isolate/watch/feed.ts";
import {
  Backlog,
  type EventBatch,
  MAX_BATCH_BYTES,
  maxPolls,
  OVERLOAD_PAUSE_MS,
  type Source,
  type WatchEvent,
} from "../../isolate/watch/source.ts";
import type { CatalogPosition, Kind } from "./position.ts";

/** The first poll that ends after this time without an event causes a keep-alive. */
const QUIET_MS: DurationMs = 3_000;
const CHECK_TOKEN_MS: DurationMs = 15_000;
/** The position that requests a full snapshot. */
const BEGINNING = "0";

/** The watchers of an isolate get a change at about the same time, so only the latest events are worth their memory. */
const eventData = new BoundedMap<CatalogEntry, string>(256);

interface Selection {
  readonly kinds: readonly Kind[];
  readonly service: string | undefined;
}

const textOf = ({ hubId, version }: MirrorPosition): string => `${version}@${hubId}`;

/**
 * Starts a watch on hubs and clusters. Fails with 410 `compacted` if the changes after `since` are no longer available.
 */
export async function watchCatalog(
  c: Call,
  selection: Selection,
  since: CatalogPosition | null,
): Promise<Reply<Source>> {
  const { addressed, catalogFeeds, deployment } = c.env;
  const hubs = new CountedHubs(c);
  const revoked = await hubs.revocation();
  if (revoked) return revoked;
  const isWhole = since?.hubId === null && since.version === 0;
  if (since === null || isWhole) {
    const feed = catalogFeeds.of(addressed);
    const heard = await feed.current(hubs);
    if (!heard.ok && heard.problem.code === "region_removed") return heard;
    if (feed.standing === null) return heard.ok ? compacted("no catalog") : heard;
    const from = isWhole ? BEGINNING : textOf(feed.standing);
    const whole = isWhole ? feed.snapshot(selection.service) : null;
    return answered(new CatalogWatch(c, selection, { hubs, feed, from, standing: feed.standing, whole }));
  }
  // A version without a hub id refers to the hub that serves this client's list requests.
  const hubId = since.hubId ?? (await c.env.hubs.ask({ kind: "cluster-list", limit: 1 })).hubId;
  const standing = { hubId, version: since.version };
  const from = textOf(standing);
  const known = catalogFeeds.knowing(standing);
  if (known) return answered(new CatalogWatch(c, selection, { hubs, feed: known, from, standing, whole: null }));
  if (!deployment.hosted.includes(hubId)) return compacted(`${hubId} is not a hub of region ${deployment.region.id}`);
  const feed = catalogFeeds.of(hubId, addressed === null ? c.env.hubs.candidates.at(-1) : undefined);
  const heard = await feed.current(hubs);
  if (!heard.ok) return heard;
  const missed = await missedSince(standing, hubs);
  if (!missed) return compacted(`${hubId} no longer has the changes since version ${since.version}`);
  if (!missed.changes.every((change) => isClear(change, selection, c)))
    return compacted(`this edge cannot tell which changes since version ${since.version} concern this watch`);
  const beginning = { hubs, feed, from, standing: missed.standing, whole: null };
  return answered(new CatalogWatch(c, selection, beginning, missed.changes));
}

function isSelected(entry: CatalogEntry, { kinds, service }: Selection, { env }: Call): boolean {
  if (!kinds.includes(entry.kind) || !isVisible(entry, env.caller.namespaces ?? null)) return false;
  return (
    entry.kind === "hubs" || service === undefined || entry.view.record.services.some(({ name }) => name === service)
  );
}

/** A hub has only the present records. It cannot say whether a cluster outside the selection was inside it before. */
function isClear({ kind, after }: CatalogEntryChange, selection: Selection, c: Call): boolean {
  const isLimited = selection.service !== undefined || (c.env.caller.namespaces ?? null) !== null;
  if (!isLimited || kind === "hubs" || !selection.kinds.includes(kind)) return true;
  return after !== null && isSelected(after, selection, c);
}

function sharedDataOf(entry: CatalogEntry): string {
  const data = eventData.get(entry) ?? JSON.stringify(put(entry));
  eventData.set(entry, data);
  return data;
}

function compacted(why: string): Refusal {
  return refused(410, "compacted", `${why}: watch with since=${BEGINNING} to get a full snapshot`);
}

interface Beginning {
  readonly hubs: CountedHubs;
  readonly feed: CatalogFeed;
  readonly from: string;
  readonly standing: MirrorPosition;
  /** The initial snapshot, if the client requested one. */
  readonly whole: Iterable<CatalogEntry> | null;
}

class CatalogWatch implements Source {
  readonly first: EventBatch;
  readonly #c: Call;
  readonly #selection: Selection;
  readonly #o: Omit<Beginning, "whole">;
  readonly #cancelled = new AbortController();
  readonly #backlog = new Backlog();
  /** Whether the snapshot may lack entries. */
  readonly #isPartial: boolean;
  #isRefused = false;
  /** The client's position once `#changes` has been sent. */
  #standing: MirrorPosition;
  /** Changes waiting to be sent. */
  #changes: readonly CatalogEntryChange[];
  /** The position up to which all events have been sent. */
  #position: string;
  /** The rest of the snapshot. Null once it is complete, so that the mirror's old bytes can be freed. */
  #unsent: Iterator<CatalogEntry> | null;

  /** `missed` holds the changes between the client's position and the point at which the feed takes over. */
  constructor(
    c: Call,
    selection: Selection,
    { whole, ...beginning }: Beginning,
    missed: readonly CatalogEntryChange[] = [],
  ) {
    this.#c = c;
    this.#selection = selection;
    this.#o = beginning;
    this.#isPartial = beginning.feed.mayLackRecords;
    this.#standing = beginning.standing;
    this.#position = beginning.from;
    this.#unsent = whole?.[Symbol.iterator]() ?? null;
    this.#changes = missed;
    this.first = missed.length > 0 ? this.#nextChanges() : { told: [], position: beginning.from };
    this.#backlog.note(
      whole !== null || this.#changes.length > 0 || beginning.feed.since(this.#standing)?.length !== 0,
    );
  }

  get from(): string {
    return this.#o.from;
  }

  lag(): WatchStatus["reason"] {
    if (!this.#o.feed.isCurrent) return "cut_off";
    return this.#backlog.isLasting ? "behind" : undefined;
  }

  async next(): Promise<Reply<EventBatch> | null> {
    if (this.#unsent) return answered(this.#nextOfWhole(this.#unsent));
    const { feed, hubs } = this.#o;
    const { signal } = this.#cancelled;
    const until = Date.now() + QUIET_MS;
    const lag = this.lag();
    for (;;) {
      if (this.#changes.length === 0) {
        const changes = feed.since(this.#standing);
        if (changes === null) return compacted("this client fell too far behind");
        this.#changes = changes;
        this.#standing = feed.standing ?? this.#standing;
      }
      const batch = this.#nextChanges();
      if (feed.isCurrent) this.#backlog.note(this.#changes.length > 0 || this.#isRefused);
      else this.#backlog.reset();
      const revoked = await hubs.revocation(feed);
      if (revoked) return revoked;
      if (batch.told.length > 0 || Date.now() >= until || this.lag() !== lag) return answered(batch);
      if (hubs.isUsedUp || signal.aborted) return null;
      // The feed may have advanced during the check.
      if (feed.since(this.#standing)?.length !== 0) continue;
      const heard = await feed.hear(hubs, WAIT_MS, signal);
      this.#isRefused = !heard.ok;
      if (heard.ok) continue;
      if (heard.problem.code !== OVERLOADED) return heard;
      await sleep(OVERLOAD_PAUSE_MS);
    }
  }

  cancel(): void {
    this.#cancelled.abort();
  }

  /** Returns the next chunk of the snapshot, which can have 100,000 entries. A `complete` event ends the last chunk. */
  #nextOfWhole(unsent: Iterator<CatalogEntry>): EventBatch {
    const told: WatchEvent[] = [];
    let bytes = 0;
    for (let next = unsent.next(); !next.done; next = unsent.next()) {
      const thing = next.value;
      if (!isSelected(thing, this.#selection, this.#c)) continue;
      const data = JSON.stringify(put(thing));
      bytes += data.length;
      told.push({ event: thing.kind, data, position: null });
      if (bytes >= MAX_BATCH_BYTES) return { told, position: BEGINNING };
    }
    this.#unsent = null;
    this.#position = textOf(this.#o.standing);
    const complete = {
      event: "complete",
      data: JSON.stringify({ position: this.#position, ...(this.#isPartial && { synced: false }) }),
      position: this.#position,
    };
    return { told: [...told, complete], position: this.#position };
  }

  /**
   * Returns the next batch of changes. Only the last change of a catalog version gets an event id, so that a resuming
   * client cannot skip part of that version.
   */
  #nextChanges(): EventBatch {
    const changes = this.#changes;
    const found: { readonly event: string; readonly data: string; readonly standing: MirrorPosition }[] = [];
    let bytes = 0;
    let end = 0;
    for (; end < changes.length && bytes < MAX_BATCH_BYTES; end++) {
      const change = changes[end] as CatalogEntryChange;
      const data = this.#dataOf(change);
      if (data === null) continue;
      bytes += data.length;
      found.push({ event: change.kind, data, standing: change.standing });
    }
    const next = changes[end]?.standing;
    const told = found.map(({ event, data, standing }, i) => {
      const isLast = standing !== (found[i + 1]?.standing ?? next);
      return { event, data, position: isLast ? textOf(standing) : null };
    });
    this.#changes = changes.slice(end);
    this.#position = next
      ? (told.findLast(({ position }) => position !== null)?.position ?? this.#position)
      : textOf(this.#standing);
    return { told, position: this.#position };
  }

  /**
   * The event data, or null if the client should not see the change. An entry that leaves the selection appears as
   * deleted.
   */
  #dataOf({ kind, name, before, after }: CatalogEntryChange): string | null {
    if (!this.#selection.kinds.includes(kind)) return null;
    if (after && isSelected(after, this.#selection, this.#c)) return sharedDataOf(after);
    const wasVisible = before === "unknown" || (before !== null && isSelected(before, this.#selection, this.#c));
    return wasVisible ? JSON.stringify(deleted(kind, name)) : null;
  }
}

/** Hub access for one watch. It counts subrequests against the platform's limit. */
export class CountedHubs implements Hubs {
  readonly #c: Call;
  #lookedAt: Millis = Number.NEGATIVE_INFINITY;
  #checkedRevocations = 0;
  /** True if the hub that reported those revocations has accepted the token, or has reported none. */
  #isConfirmed = false;
  #asked = 0;

  constructor(c: Call) {
    this.#c = c;
  }

  get isUsedUp(): boolean {
    return this.#asked > maxPolls(this.#c.env.deployment);
  }

  /**
   * Checks the token whenever the feed's hub reports different revocations, and periodically while that is not enough.
   * The shared poll may use another client's token, so hubs never see this one.
   */
  async revocation(feed?: CatalogFeed): Promise<Refusal | null> {
    const now = Date.now();
    const revocations = feed?.revocations ?? 0;
    const isChanged = revocations !== this.#checkedRevocations;
    if (!isChanged && ((this.#isConfirmed && feed?.isCurrent) || now - this.#lookedAt < CHECK_TOKEN_MS)) return null;
    this.#checkedRevocations = revocations;
    this.#lookedAt = now;
    this.#asked += 1;
    // Other hubs may not have applied the change yet.
    const { hubId, reply } = await (feed ? this.#startingWith(feed.follows) : this.#c.env.hubs).ask({ kind: "health" });
    this.#isConfirmed = reply.ok && (revocations === 0 || hubId === feed?.follows);
    return !reply.ok && reply.problem.code === "token_revoked" ? reply : null;
  }

  async ask(first: HubId | null, request: RequestOf<"mirror">, withinMs: DurationMs): Promise<ReplyTo<"mirror">> {
    this.#asked += 1;
    return (await this.#startingWith(first).ask(request, withinMs)).reply;
  }

  #startingWith(first: HubId | null): EdgeBindings["hubs"] {
    const { hubs, deployment } = this.#c.env;
    // The last candidate has the highest tier, and so the fullest catalog.
    const others = hubs.candidates.filter((id) => id !== first).toReversed();
    // The mirror may be that of another region.
    return hubs.among(first !== null && deployment.hosted.includes(first) ? [first, ...others] : others);
  }

  keep(work: Promise<unknown>): void {
    this.#c.env.keep(work);
  }
}

interface Missed {
  readonly changes: readonly CatalogEntryChange[];
  readonly standing: MirrorPosition;
}

const ANSWER_WITHIN_MS: DurationMs = 3_000;

/** Returns null if the hub no longer has the changes. */
async function missedSince(since: MirrorPosition, hubs: Hubs): Promise<Missed | null> {
  const question = { kind: "mirror", standing: since, protocolVersion: NEWEST_VERSION } as const;
  const reply = await hubs.ask(since.hubId, question, ANSWER_WITHIN_MS);
  if (!reply.ok) return null;
  const { hub_id: hubId, version, whole } = reply.value;
  if (whole !== null || hubId !== since.hubId) return null;
  const standing = { hubId, version };
  const missed = changesIn(reply.value).map((named): CatalogEntryChange => ({ ...named, before: "unknown", standing }));
  return { changes: missed, standing };
}
