/** Reads and writes the shared and the stored copy of an edge's replica (ROUTE-85). An edge works without them. */
import { hash32 } from "../../../hub-core/base/random.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { needsParts } from "../../../hub-core/catalog/mirror/index.ts";
import { sleep, within } from "../../../lib/waits.ts";
import {
  type CacheEntry,
  OUTAGE_KEPT_MS,
  type Outage,
  READ_TIMEOUT_MS,
  SharedCopy,
  type Store,
  StoredCopy,
} from "../../base/following/copies.ts";
import { isolateLog } from "../../base/telemetry/index.ts";
import { callPeer, type Peer } from "../hub-client/peer-call.ts";
import { MAX_SERVICES } from "./followed-catalog.ts";
import type { Copy, Replica } from "./replica.ts";
import { EMPTY_SYNC, type HubClient, type Sources } from "./sources.ts";

const PURPOSE = "edge copy";
const SPREAD_MS: DurationMs = 30_000;
/** Comparing takes time for each cluster, and a busy isolate may sync four times a second. */
const COMPARE_EVERY_MS: DurationMs = 2_000;
/** KV keeps a value in a data centre for a minute, so more frequent reads would find nothing new. */
const RESTORE_EVERY_MS: DurationMs = 30_000;
/** A write may fail, or lose to that of another isolate. */
const OFFER_EVERY_MS: DurationMs = 300_000;
/** KV refuses a second write within a second. */
const RETRY_AFTER_MS: DurationMs = 1_100;

export interface CopyOptions extends Peer {
  readonly kv: Store["kv"] | undefined;
  /** Elsewhere an edge is one isolate beside its hubs, and has no cache. */
  readonly isOnCloudflare: boolean;
}

export class EdgeCopies {
  /** Whether the deployment has a KV namespace for the stored copy. */
  readonly hasKv: boolean;
  readonly #peer: Peer;
  readonly #replica: Replica;
  readonly #sources: Sources;
  readonly #newReplica: () => Replica;
  readonly #store: Store | null;
  readonly #entry: CacheEntry;
  readonly #stored = new StoredCopy<Copy>();
  readonly #shared = new SharedCopy<Copy>();
  /** When this isolate has last looked for each service of a large catalog in the stored copy. */
  readonly #offered = new Map<string, Millis>();
  #comparedAt: Millis = -Infinity;
  #tooLargeAt: Millis = -Infinity;
  #restoring: { readonly at: Millis; readonly done: Promise<unknown> } | null = null;

  constructor(options: CopyOptions, replica: Replica, sources: Sources, newReplica: () => Replica) {
    const { deployment, peerKeys: keys, kv, isOnCloudflare } = options;
    const { federation, region, regionUrls } = deployment;
    this.hasKv = Boolean(kv);
    this.#peer = options;
    this.#replica = replica;
    this.#sources = sources;
    this.#newReplica = newReplica;
    const sealing = { purpose: `${PURPOSE} ${federation.name}`, keys };
    this.#store = kv && keys.length > 0 ? { ...sealing, kv, spreadMs: isOnCloudflare ? SPREAD_MS : 0 } : null;
    // Behind a binding, the cache may be that of the caller's zone, which other federations use too.
    const url = `${regionUrls.get(region.id) ?? "https://catalog.invalid"}/mpreg-catalog/${hash32(federation.name)}`;
    this.#entry = { ...sealing, cache: "mpreg-edges", url };
  }

  readShared(): Promise<(Copy & Outage) | null> {
    return within(READ_TIMEOUT_MS, logged(this.#shared.read(this.#entry)));
  }

  /** The cache keeps an expired copy too. It names the flags, shortens the next answer, and serves in an outage. */
  async share(freshnessMs: DurationMs, unansweredAt: Millis | null): Promise<void> {
    const [{ held }, now] = [this.#replica, Date.now()];
    if (!held || !this.#shared.isDue(unansweredAt !== null, freshnessMs, now)) return;
    // A large catalog is never written, so it is due after every sync, and measuring it takes time for each cluster.
    if (Math.abs(now - this.#tooLargeAt) < COMPARE_EVERY_MS) return;
    if (needsParts(held.mirror)) {
      this.#tooLargeAt = now;
      return;
    }
    const copy = this.#replica.export();
    const outage = { unanswered_at: unansweredAt ?? undefined };
    if (copy) await logged(this.#shared.keep({ ...copy, ...outage }, this.#entry, OUTAGE_KEPT_MS, now));
  }

  /** Takes the stored copy if it is newer than the replica. */
  async restore(isLastResort: boolean): Promise<void> {
    const now = Date.now();
    if (!this.#store) return;
    const everyMs = this.#replica.held && !this.#replica.catalog.isNarrow ? RESTORE_EVERY_MS : READ_TIMEOUT_MS;
    if (!this.#restoring || Math.abs(now - this.#restoring.at) >= everyMs) {
      const taking = this.#stored.read(this.#store).then((copy) => copy && this.#replica.take(copy, isLastResort));
      this.#restoring = { at: now, done: logged(taking) };
    }
    await within(READ_TIMEOUT_MS, this.#restoring.done);
  }

  /** Writes the stored copy if the replica differs from it. */
  async keep(client: HubClient): Promise<void> {
    const [store, { held, catalog }, now] = [this.#store, this.#replica, Date.now()];
    if (!store || !held?.synced || catalog.cutOffSince !== null) return;
    if (Math.abs(now - this.#comparedAt) < COMPARE_EVERY_MS) return;
    this.#comparedAt = now;
    const { mirror } = held;
    if (mirror.isWhole && !needsParts(mirror)) {
      await logged(this.#stored.keep(updateOf(this.#replica), store, now));
      return;
    }
    // The isolates of a large catalog hold different parts, so each only makes sure that its own is included.
    const known = new Set(mirror.services());
    for (const [service, at] of this.#offered) if (Math.abs(now - at) >= OFFER_EVERY_MS) this.#offered.delete(service);
    const added = catalog.routed.filter((service) => known.has(service) && !this.#offered.has(service));
    if (added.length === 0) return;
    for (const service of added) this.#offered.set(service, now);
    const included = (await logged(this.#stored.read(store)))?.answer.catalog.only?.services ?? [];
    if (included.length < MAX_SERVICES && added.some((service) => !included.includes(service)))
      await this.renew(client, added);
  }

  /** Brings the stored copy up to date now, whatever this isolate holds. It repeats a write that KV has refused. */
  async renew(client: HubClient, added: readonly string[] = []): Promise<void> {
    const store = this.#store;
    if (!store || (await logged(this.#renew(store, client, added))) !== null) return;
    await sleep(RETRY_AFTER_MS);
    await logged(this.#renew(store, client, added));
  }

  /** Each region has a store of its own. One that cannot be reached catches up with its next scheduled run. */
  async renewEverywhere(client: HubClient): Promise<void> {
    if (!this.#store) return;
    const calls = this.#sources.others.map(({ url, hubs: [hub = ""] }) =>
      callPeer({ url, hub }, "copy", {}, this.#peer),
    );
    await Promise.all([this.renew(client), ...calls.map(logged)]);
  }

  async #renew(store: Store, client: HubClient, added: readonly string[]): Promise<void> {
    const stored = await logged(this.#stored.read(store));
    const replica = this.#newReplica();
    if (stored) replica.takeKeys(stored);
    replica.flags.take(this.#replica.flags.all, true);
    const services = new Set([...(stored?.answer.catalog.only?.services ?? []), ...added, ...this.#offered.keys()]);
    for (const service of [...services].slice(0, MAX_SERVICES)) replica.catalog.need(service);
    const heard = await this.#sources.ask(client, { start: "home", isUrgent: true }, async (hub, send) => {
      const { wanted, apply } = replica.beginUpdate(hub, true, Date.now());
      const reply = await send({ ...EMPTY_SYNC, ...replica.feature?.outgoing(false), ...wanted });
      return reply.ok ? { answer: reply.value, apply } : null;
    });
    const catalog = heard?.answer.catalog;
    if (!heard || !catalog?.synced) return;
    // The revocations count even if the catalog is too large, or is that of a minority.
    const isUsable = !catalog.part && (catalog.cut_off_since === undefined || !stored);
    if (isUsable && catalog.lacks && stored) replica.take(stored);
    heard.apply(isUsable ? heard.answer : { ...heard.answer, catalog: null });
    if (!isUsable && stored) replica.take(stored);
    await new StoredCopy<Copy>().keepNow(updateOf(replica), store);
  }
}

function updateOf(replica: Replica): Parameters<StoredCopy<Copy>["keepNow"]>[0] {
  return {
    learn: (stored) => replica.takeKeys(stored),
    essence: () => replica.essence(),
    replace: (stored) => {
      const isNewer = stored && stored.asked_at > (replica.held?.heardAt ?? 0) && stored.asked_at <= Date.now();
      return isNewer ? null : replica.export();
    },
  };
}

function logged<T>(work: Promise<T>): Promise<T | null> {
  return work.catch((error: unknown) => {
    isolateLog()("warn", "edge_copy_failed", { error: String(error) });
    return null;
  });
}
