/** Reads and writes the shared and the stored copy of an edge's replica (ROUTE-85). An edge works without them. */
import { hash32 } from "../../../hub-core/base/random.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { type Mirror, needsParts } from "../../../hub-core/catalog/mirror/index.ts";
import { sleep, within } from "../../../lib/waits.ts";
import {
  type CacheEntry,
  OUTAGE_KEPT_MS,
  type Outage,
  READ_TIMEOUT_MS,
  SharedCopy,
  type Store,
  StoredCopy,
  type Update,
} from "../../base/following/copies.ts";
import { digestOf } from "../../base/following/essence.ts";
import { isOfOtherLog, timeBetween } from "../../base/following/order.ts";
import { isolateLog } from "../../base/telemetry/index.ts";
import { callPeer, type Peer } from "../hub-client/peer-call.ts";
import { type Copy, type ListedService, migrateCopy, redated, stampOf } from "./copy.ts";
import { type CopyStatus, describeCopy } from "./copy-status.ts";
import { REGULAR_READS } from "./flag-places.ts";
import type { Replica } from "./replica.ts";
import { EMPTY_SYNC, type HubClient, type Sources } from "./sources.ts";
import {
  essenceOfService,
  lacksChange,
  lacksUse,
  listServices,
  rankServices,
  withContents,
} from "./stored-services.ts";

const PURPOSE = "edge copy";
const SPREAD_MS: DurationMs = 30_000;
/** Comparing takes time for each cluster, and a busy isolate may sync four times a second. */
const COMPARE_EVERY_MS: DurationMs = 2_000;
/** KV keeps a value in a data centre for a minute, so more frequent reads would find nothing new. */
const RESTORE_EVERY_MS: DurationMs = 30_000;
/** A console asks for the status all the time, and a large copy takes long to decrypt. */
const DESCRIBE_EVERY_MS: DurationMs = 3_000;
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
  readonly #stored = new StoredCopy<Copy>(migrateCopy);
  readonly #shared = new SharedCopy<Copy>(migrateCopy);
  /** The flags and services that were in use at the last comparison with the stored copy. */
  #compared: ReadonlySet<string> = new Set();
  /** It lies in the future while a comparison waits for its turn. */
  #comparedAt: Millis = -Infinity;
  /** The size of the catalog at the last comparison. Measuring it takes time for each cluster. */
  #isLarge = false;
  #tooLargeAt: Millis = -Infinity;
  #status: { readonly at: Millis; readonly value: CopyStatus | null } = { at: -Infinity, value: null };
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
    const { held } = this.#replica;
    const now = Date.now();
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
      const taking = this.#readStored().then((copy) => copy && this.#replica.take(copy, isLastResort));
      this.#restoring = { at: now, done: logged(taking) };
    }
    await within(READ_TIMEOUT_MS, this.#restoring.done);
  }

  /** Brings the stored copy up to date if the replica differs from it. */
  async keep(client: HubClient, isCrowded: boolean): Promise<void> {
    const store = this.#store;
    const replica = this.#replica;
    if (!store || !(await this.#mayCompare())) return;
    const { held, catalog } = replica;
    if (!held?.synced || catalog.cutOffSince !== null) return;
    this.#isLarge = !held.mirror.isWhole || needsParts(held.mirror);
    const spreadMs = this.#hasNewUse ? 0 : store.spreadMs;
    this.#compared = new Set(this.#inUse);
    const update = this.#isLarge ? this.#updateOfPart(held.mirror, store, client, isCrowded) : updateOf(replica);
    await logged(this.#stored.keep(update, { ...store, spreadMs }, Date.now()));
  }

  /** Takes the next turn, and waits for it after a new use. */
  async #mayCompare(): Promise<boolean> {
    const sinceMs = Date.now() - this.#comparedAt;
    const waitMs = Math.abs(sinceMs) > COMPARE_EVERY_MS ? 0 : COMPARE_EVERY_MS - sinceMs;
    if (waitMs > 0 && (sinceMs < 0 || !this.#hasNewUse)) return false;
    this.#comparedAt = Date.now() + waitMs;
    if (waitMs > 0) await sleep(waitMs);
    return true;
  }

  /** The flags, and the services of a large catalog, that this isolate's clients use. */
  get #inUse(): string[] {
    const { flags, catalog } = this.#replica;
    return [...flags.inUse, ...(this.#isLarge ? catalog.used.keys() : [])];
  }

  /** Few isolates see the first use of a flag or service, and a quiet one would not be back after a pause. */
  get #hasNewUse(): boolean {
    return this.#inUse.some((name) => !this.#compared.has(name));
  }

  /** The isolates of a large catalog hold different parts of it. One that finds its part outdated has a hub send them all. */
  #updateOfPart(mirror: Mirror, store: Store, client: HubClient, isCrowded: boolean): Update<Copy> {
    const replica = this.#replica;
    const { used } = replica.catalog;
    const hasRest = (stored: Copy | null): boolean =>
      stored?.contents?.essence === replica.essenceOfRest() && !lacksUse(stored.contents.services, used, Date.now());
    return {
      learn: (stored) => replica.takeKeys(redated(stored)),
      essence: () =>
        digestOf([
          replica.essenceOfRest(),
          ...Array.from(used, ([name, { reads = 0 }]) => `${reads >= REGULAR_READS} ${essenceOfService(mirror, name)}`),
        ]),
      // Many isolates see each change of a cluster, and each attempt costs a hub a snapshot.
      mayWait: (stored) => hasRest(stored) && Math.abs(Date.now() - stored.asked_at) < store.spreadMs,
      replace: async (stored) => {
        // A crowded hub leaves the changes of clusters to the scheduled run.
        const isDue = !hasRest(stored) || (!isCrowded && lacksChange(stored?.contents?.services ?? [], mirror));
        if (isDue && !(await this.#renew(store, client))) throw new Error("no hub has sent the services to store");
        return null;
      },
    };
  }

  /** Brings the stored copy up to date now, whatever this isolate holds. It repeats a write that KV has refused. */
  async renew(client: HubClient): Promise<void> {
    const store = this.#store;
    if (!store || (await logged(this.#renew(store, client))) !== null) return;
    await sleep(RETRY_AFTER_MS);
    await logged(this.#renew(store, client));
  }

  /** Each region has a store of its own. One that cannot be reached catches up with its next scheduled run. */
  async renewEverywhere(client: HubClient): Promise<void> {
    if (!this.#store) return;
    const calls = this.#sources.others.map(({ url, hubs: [hub = ""] }) =>
      callPeer({ url, hub }, "copy", {}, this.#peer),
    );
    await Promise.all([this.renew(client), ...calls.map(logged)]);
  }

  /** Returns null if the region has no stored copy, or if that cannot be read now. */
  async status(): Promise<CopyStatus | null> {
    const now = Date.now();
    if (Math.abs(now - this.#status.at) < DESCRIBE_EVERY_MS) return this.#status.value;
    const copy = await within(READ_TIMEOUT_MS, logged(this.#readStored()));
    this.#status = { at: now, value: copy && describeCopy(copy) };
    return this.#status.value;
  }

  async #readStored(): Promise<Copy | null> {
    const copy = this.#store && (await this.#stored.read(this.#store));
    return copy && redated(copy);
  }

  /** Returns false if no hub has answered. */
  async #renew(store: Store, client: HubClient): Promise<boolean> {
    const stored = await logged(this.#readStored());
    const replica = this.#newReplica();
    replica.flags.take(this.#replica.flags.all, false);
    if (stored) {
      // The hub that answers may lag.
      replica.takeKeys(stored);
      replica.takeRules(stored);
    }
    const ranked = rankServices(stored, this.#replica.catalog.used, Date.now());
    const services = ranked.map(({ name }) => name);
    const only = { services, added: services, standing: null, ranks: ranked.map(({ rank }) => rank) };
    const heard = await this.#sources.ask(client, { start: "home", isUrgent: true }, async (hub, send) => {
      const { wanted, apply } = replica.beginUpdate(hub, true, Date.now());
      const mirror = wanted.mirror && { ...wanted.mirror, only };
      const reply = await send({ ...EMPTY_SYNC, ...replica.feature?.outgoing(false), ...wanted, mirror });
      return reply.ok ? { answer: reply.value, apply } : null;
    });
    const catalog = heard?.answer.catalog;
    if (!heard || !catalog?.synced) return false;
    const former = stored && !isOfOtherLog(stampOf(stored).progress, heard.answer.progress) ? stored : null;
    // The revocations count even if the catalog is that of a minority, or comes in parts.
    const isUsable = !catalog.part && (catalog.cut_off_since === undefined || !former);
    if (isUsable && catalog.lacks && former) replica.take(former);
    heard.apply(isUsable ? heard.answer : { ...heard.answer, catalog: null });
    if (!isUsable && former) replica.take(former);
    const mirror = replica.held?.mirror;
    await new StoredCopy<Copy>(migrateCopy).keepNow(
      updateOf(replica, mirror?.isWhole === false ? listServices(ranked, mirror) : null),
      store,
    );
    return true;
  }
}

/** `services` lists those of a large catalog. */
function updateOf(replica: Replica, services: readonly ListedService[] | null = null): Update<Copy> {
  return {
    learn: (stored) => replica.takeKeys(redated(stored)),
    essence: () => replica.essence() + (services ? digestOf([JSON.stringify(services)]) : ""),
    replace: (stored) => {
      if (stored && timeBetween(replica.stamp, stampOf(redated(stored)), Date.now()) > 0) return null;
      const copy = replica.export();
      return copy && services ? withContents(copy, { essence: replica.essenceOfRest(), services }) : copy;
    },
  };
}

function logged<T>(work: Promise<T>): Promise<T | null> {
  return work.catch((error: unknown) => {
    isolateLog()("warn", "edge_copy_failed", { error: String(error) });
    return null;
  });
}
