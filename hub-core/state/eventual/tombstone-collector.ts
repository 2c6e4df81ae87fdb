/**
 * Decides when a deleted key's tombstone can be collected. Each hub reports the deleted keys for which it holds only
 * the tombstone. Once all hubs report the same tombstone, no contribution is left that could resurrect the key.
 *
 * A hub that just started may not know all hubs yet. Reports therefore include a hash of the known hubs, and each hub
 * waits for the peers that it knew before its start. An absent hub blocks collection until the federation forgets it.
 * It discards its own contributions when it returns (STATE-21).
 */
import type { Context } from "../../common/outbox.ts";
import { hash32 } from "../../common/random.ts";
import type { DurationMs, HubId, Millis } from "../../common/types.ts";
import { recordKeys } from "../../wire/catalog.ts";
import { MAX_TOMBSTONES_PUBLISHED } from "../../wire/state-records.ts";
import { covers } from "../types/key-state.ts";
import { type EventualKey, joinSources } from "./eventual-key.ts";
import type { KeyTable } from "./key-table.ts";
import type { EventualOptions } from "./options.ts";

/** Minimum interval between tombstone reports. Deletions in between are batched. */
const REPORT_INTERVAL_MS: DurationMs = 10_000;

interface Report {
  readonly graves: ReadonlySet<number>;
  readonly census: number;
}

const NOTHING: Report = { graves: new Set(), census: 0 };

export class TombstoneCollector {
  readonly #options: EventualOptions;
  readonly #table: KeyTable;
  readonly #reports = new Map<HubId, Report>();
  #own: Report = NOTHING;
  #reportAt: Millis = Number.POSITIVE_INFINITY;
  #reportedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(options: EventualOptions, table: KeyTable) {
    this.#options = options;
    this.#table = table;
  }

  nextDeadline(): Millis {
    return this.#reportAt;
  }

  receive(origin: HubId, received: { readonly graves: readonly number[]; readonly census: number } | null): void {
    const report = received ? { graves: new Set(received.graves), census: received.census } : NOTHING;
    if (origin === this.#options.self) this.#own = report;
    else if (report.graves.size === 0) this.#reports.delete(origin);
    else this.#reports.set(origin, report);
  }

  /** Schedules a report, because the set of tombstones or of known hubs may have changed. */
  changed(now: Millis): void {
    this.#reportAt = Math.min(this.#reportAt, Math.max(now, this.#reportedAt + REPORT_INTERVAL_MS));
  }

  /** True if the key is deleted and every contribution held here contains the full tombstone. */
  isSettled(key: EventualKey): boolean {
    if (!key.isDead) return false;
    for (const source of key.sources) if (!covers(joinSources([source]), key.state)) return false;
    return true;
  }

  /** True if every hub that has not left reports this tombstone and the same set of known hubs. */
  isKnownToAll(key: EventualKey): boolean {
    const { self, catalog, expected } = this.#options;
    if (expected.some((hub) => catalog.hub(hub) === undefined)) return false;
    const census = this.#census();
    const confirms = (report: Report | undefined): boolean =>
      report?.census === census && report.graves.has(key.fingerprint);
    if (!confirms(this.#own)) return false;
    for (const { hubId, state } of catalog.hubs()) {
      if (hubId !== self && state !== "left" && !confirms(this.#reports.get(hubId))) return false;
    }
    return true;
  }

  #census(): number {
    const { self, catalog } = this.#options;
    const others = [...catalog.hubs()].filter(({ hubId, state }) => hubId !== self && state !== "left");
    const ids = [self, ...others.map(({ hubId }) => hubId)].sort().join("\n");
    return hash32(ids, 1) * 0x10_0000 + (hash32(ids, 2) & 0xf_ffff);
  }

  tick(ctx: Context): void {
    if (this.#reportAt > ctx.now) return;
    this.#reportAt = Number.POSITIVE_INFINITY;
    this.#reportedAt = ctx.now;
    const graves: number[] = [];
    for (const key of this.#table.all()) {
      if (graves.length < MAX_TOMBSTONES_PUBLISHED && this.isSettled(key)) graves.push(key.fingerprint);
    }
    graves.sort((a, b) => a - b);
    const own = this.#own;
    const census = graves.length === 0 ? own.census : this.#census();
    if (graves.length === own.graves.size && graves.every((grave) => own.graves.has(grave)) && census === own.census)
      return;
    this.#options.publish(recordKeys.stateGraves, { kind: "state-graves", graves, census }, "bulk", null, ctx);
  }
}
