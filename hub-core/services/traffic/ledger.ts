/**
 * Collects the figures that edges deliver, and decides when they are stored. It sets no timer and writes nothing without
 * traffic, so it costs an idle hub nothing (TRAFFIC-5).
 */

import { BoundedMap } from "../../base/bounded-map.ts";
import type { Context } from "../../base/machine/outbox.ts";
import type { ClusterId, DurationMs, HubId, Millis } from "../../base/types.ts";
import type { Host } from "../../hub/feature.ts";
import type { Declaration } from "../declaration/declaration.ts";
import { sitesByHost } from "../declaration/hosts.ts";
import { MAX_BUSY, MAX_DRAINED, type TrafficBatch, TrafficInbox } from "./batches.ts";
import { STEP_MS, startOf } from "./figures.ts";
import { isOfferOf, type TrafficQuery, type Unstored } from "./parts.ts";
import { RequestList, type RequestQuery, type RequestsPart, selected } from "./request-list.ts";
import type { StoredJournal, TrafficRow } from "./rows.ts";
import type { Sample } from "./samples.ts";
import { MAX_SERIES, TrafficTable } from "./table.ts";

/** Most figures of a minute have arrived this long after its end, so that its rows are written once. */
const GRACE_MS: DurationMs = 5_000;
/** A crash loses at most this much. */
const JOURNAL_EVERY_MS: DurationMs = 2_000;
/** Bounds the duration of a step, and keeps the journal below the platform's limit for one row. */
const ROWS_AT_ONCE = 100;
/** About 1,000 requests. They are stored as one value, so they are saved less often than the figures. */
const REQUESTS_SIZE = 400_000;
const SAVE_REQUESTS_EVERY_MS: DurationMs = 10_000;

type LedgerParts = Pick<Host, "config" | "departure" | "metrics" | "registry" | "storage"> & {
  readonly declarations: {
    readonly rules: { readonly rules: readonly Pick<Declaration, "sites">[] };
    readonly closed: ReadonlySet<string>;
  };
};

export class Ledger {
  /** Everything since the hub's start, for metrics. */
  readonly totals: TrafficTable;
  /** When a request was last reported as under way at each awaited cluster. The oldest comes first. */
  readonly busyAt = new BoundedMap<ClusterId, Millis>(MAX_DRAINED);
  /** Each gets the new rows of every batch, and its samples. A sample that arrives twice replaces itself. */
  readonly listeners: ((rows: readonly TrafficRow[], samples: readonly Sample[], now: Millis) => void)[] = [];
  readonly #hub: LedgerParts;
  readonly #inbox: TrafficInbox;
  readonly #open: TrafficTable;
  /** The rows of past minutes that wait to be stored. */
  #closed: TrafficRow[] = [];
  #minute: Millis = 0;
  #forgetAt: Millis = 0;
  #journalAt: Millis = 0;
  #hasNews = false;
  readonly #requests: RequestList;
  #hasNewRequests = false;
  #requestsSavedAt: Millis = 0;

  constructor(hub: LedgerParts, journal: StoredJournal | null) {
    this.#hub = hub;
    this.totals = new TrafficTable(hub.metrics);
    this.#open = new TrafficTable(hub.metrics);
    this.#inbox = new TrafficInbox(hub.metrics);
    this.#requests = new RequestList(REQUESTS_SIZE, hub.metrics);
    for (const row of journal?.rows ?? []) this.#open.add(row);
    for (const request of journal?.requests ?? []) this.#requests.add(request);
  }

  /** Returns the rows that are new. */
  receive(batch: TrafficBatch | undefined, now: Millis): readonly TrafficRow[] {
    const rows = this.#inbox.accept(batch);
    this.#forgetDeparted(now);
    for (const cluster of batch?.busy ?? []) {
      this.busyAt.delete(cluster);
      if (this.#isAwaited(cluster)) this.busyAt.set(cluster, now);
    }
    // A request that arrives twice is listed once.
    for (const request of batch?.requests ?? []) this.#requests.add(request);
    this.#hasNewRequests ||= batch?.requests !== undefined;
    for (const { isSteered: _, isVisit: __, cohort: ___, ...row } of rows) {
      // The sender's clock may be ahead.
      this.#open.add(row, startOf("minute", Math.min(row.at, now)));
      this.totals.add(row, 0);
      this.#hasNews = true;
    }
    for (const listener of this.listeners) listener(rows, batch?.samples ?? [], now);
    return rows;
  }

  /** Ids come and go, so clusters that have left would otherwise fill these tables for as long as the hub runs. */
  #forgetDeparted(now: Millis): void {
    if (now < this.#forgetAt || (this.totals.size < MAX_SERIES && this.busyAt.size < MAX_BUSY)) return;
    this.#forgetAt = now + STEP_MS.minute;
    const { catalog } = this.#hub.registry;
    this.totals.take(({ cluster }) => cluster !== "" && !catalog.cluster(cluster));
    for (const cluster of this.busyAt.keys()) if (!this.#isAwaited(cluster)) this.busyAt.delete(cluster);
  }

  /** Commands wait for the requests of a drained cluster, and of a service whose sites are all in maintenance. */
  #isAwaited(cluster: ClusterId): boolean {
    const record = this.#hub.registry.catalog.cluster(cluster)?.record;
    if (!record) return false;
    const { closed } = this.#hub.declarations;
    return record.draining || record.services.some(({ name }) => closed.has(`${record.namespace}/${name}`));
  }

  tick(ctx: Context): void {
    const { now } = ctx;
    const { config, departure, storage } = this.#hub;
    if (storage.shortage !== null) return;
    const isLast = departure.state === "leaving";
    if (this.#hasNewRequests && (isLast || now - this.#requestsSavedAt >= SAVE_REQUESTS_EVERY_MS)) {
      this.#hasNewRequests = false;
      this.#requestsSavedAt = now;
      this.#writeJournal(ctx, { requests: this.#requests.all() });
    }
    if (this.#open.size + this.#closed.length === 0) return;
    const minute = startOf("minute", now - GRACE_MS);
    if (isLast || (minute !== this.#minute && this.#closed.length === 0)) {
      this.#minute = minute;
      this.#closed = this.#closed.concat(this.#open.take(({ at }) => isLast || at !== startOf("minute", now)));
    }
    const rows = this.#closed.splice(0, isLast ? this.#closed.length : ROWS_AT_ONCE);
    if (rows.length > 0) ctx.persist({ table: "traffic", rows, now });
    // A hub that rests saves the cost of frequent writes, and accepts the loss of a minute instead.
    const isDue = this.#hasNews && config.network.restMs === 0 && now - this.#journalAt >= JOURNAL_EVERY_MS;
    if (rows.length > 0 || isDue) this.#writeJournal(ctx);
  }

  unstored(query: TrafficQuery): Unstored {
    const hosts = query.site === undefined ? null : this.#hostsOf(query.site);
    const rows = this.#unstored().filter(
      (row) =>
        row.at >= query.since && row.at < query.until && isOfferOf(query, row) && (hosts?.includes(row.site) ?? true),
    );
    return { query, hosts, rows, departed: this.#leftBefore(query.since) };
  }

  requests(query: RequestQuery, now: Millis): RequestsPart {
    const requests = selected(this.#requests.all(), query);
    return {
      hubs: [this.#hub.config.hub.hubId],
      departed: this.#leftBefore(query.since ?? now - STEP_MS.day),
      requests,
    };
  }

  #leftBefore(since: Millis): HubId[] {
    const { catalog } = this.#hub.registry;
    return [...catalog.hubs()]
      .filter(({ hubId, state }) => state === "left" && catalog.hubSince(hubId) < since)
      .map(({ hubId }) => hubId);
  }

  #unstored(): TrafficRow[] {
    return [...this.#closed, ...this.#open.all()];
  }

  #writeJournal(ctx: Context, more: Pick<StoredJournal, "requests"> = {}): void {
    this.#journalAt = ctx.now;
    this.#hasNews = false;
    ctx.persist({
      table: "traffic-journal",
      value: { at: ctx.now, rows: this.#unstored().slice(0, ROWS_AT_ONCE), ...more },
    });
  }

  /** A site that has been removed is still found by its first host. */
  #hostsOf(host: string): readonly string[] {
    const sites = this.#hub.declarations.rules.rules.flatMap((rules) => rules.sites);
    return [host, ...(sitesByHost(sites).find(host)?.hosts ?? [])];
  }
}
