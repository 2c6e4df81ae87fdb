/** Decides when one observer reads and changes the records of one host (DNS-7 to DNS-9). */
import { cutToBytes } from "../../base/input/cut-to-bytes.ts";
import { type Backoff, delayOf } from "../../base/time/backoff.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { recordValue, typeOf } from "../../services/declaration/dns-values.ts";
import type { DnsChange, DnsRecord } from "./calls.ts";
import { areSame, reasonOf, type Situation, sorted } from "./decision.ts";
import type { Pace } from "./pace.ts";
import { MAX_VALUES, type Published, REASON_BYTES } from "./records.ts";
import { providerOf } from "./targets.ts";
import type { HostState } from "./view.ts";

/** This hub's place among the observers. */
export interface Turn {
  readonly pace: Pace;
  /** The number of observers that write before it. */
  readonly rank: number;
  readonly readEveryMs: DurationMs;
  readonly mayWrite: boolean;
}

/** A new state at the provider. */
export type Found = Pick<Published, "values" | "ttlMs" | "isForeign"> & { readonly reason: string };

const NEVER: Millis = Number.POSITIVE_INFINITY;
const RETRY: Backoff = { firstMs: 1_000, longestMs: 30_000 };
const RIVAL_SILENT_AFTER: Backoff = { firstMs: 240_000, longestMs: 960_000 };
const FAULT_AFTER = 3;
const PROVE_EVERY_MS: DurationMs = 3_600_000;

const valueIn = ({ value }: DnsRecord): string => recordValue(value) ?? cutToBytes(value, 253);

export class Writer {
  fault: string | null;
  #rival: { readonly writes: number; readonly silentAt: Millis } | null = null;
  /** False while a change at the provider may be from the time before this hub started. */
  #isInformed = false;
  #settings = "";
  /** The provider at which the known values were found. */
  #provider = "";
  #wasPaused = false;
  #probes = "";
  #ready = 0;
  #revision: number | undefined;
  #settledAt: Millis = 0;
  #trustedAt: Millis = 0;
  #differsSince: Millis = NEVER;
  #readAt: Millis = 0;
  #verifyAt: Millis = NEVER;
  #proveAt: Millis = 0;
  #retryAt: Millis = 0;
  #failures = 0;
  /** The last change that was sent. It may have been made although its call failed. */
  #sent: Found | null = null;

  constructor(fault: string | null) {
    this.fault = fault;
  }

  /** Holds changes back until the observers have checked again. */
  settle({ settleMs }: Pace, now: Millis): void {
    this.#settledAt = now + settleMs;
  }

  rivalAt(now: Millis): Situation["rival"] {
    return this.#rival && (now < this.#rival.silentAt ? "active" : "silent");
  }

  /** True if a change would follow a read now. */
  isDue(state: HostState, turn: Turn, now: Millis): boolean {
    return this.#writeAt(state, turn) <= now;
  }

  /** Takes note of the present state, and returns the time of the next read. */
  follow(state: HostState, turn: Turn, now: Millis): Millis {
    const { kept, targets, report, decision, observers } = state;
    const { pace, rank, readEveryMs } = turn;
    const settings = JSON.stringify(kept.settings);
    const probes = targets.map(({ probe }) => probe.id).join();
    // After a pause, a provider that cannot list records may have any.
    if (settings !== this.#settings || (this.#wasPaused && !report.pause.isOn)) {
      this.#proveAt = now + (this.fault === null ? rank * readEveryMs : 0);
      this.#retryAt = 0;
    }
    const ready = targets.filter(({ probe }) => probe.isReady).length;
    if (probes !== this.#probes || ready > this.#ready) this.settle(pace, now);
    this.#ready = ready;
    if (report.published?.revision !== this.#revision) {
      this.#trustedAt = report.published?.isForeign ? now + pace.doubtMs : 0;
      this.#differsSince = NEVER;
      this.#provider = providerOf(kept);
    }
    this.#wasPaused = report.pause.isOn;
    [this.#settings, this.#probes, this.#revision] = [settings, probes, report.published?.revision];
    if (observers.side === "majority" && observers.mayWrite) [this.#rival, this.#isInformed] = [null, true];
    // A rival that lived would have undone its removal by now.
    if (this.#rival && decision.exception === "" && this.#readAt > this.#rival.silentAt + RIVAL_SILENT_AFTER.longestMs)
      this.#rival = null;
    const differs = !areSame(decision.wanted, report.published?.values ?? []);
    this.#differsSince = differs ? Math.min(this.#differsSince, now) : NEVER;
    if (this.#failures > 0) return this.#retryAt;
    const routineAt =
      rank === 0 || observers.yields || this.fault !== null ? pace.beat.from(this.#readAt + readEveryMs) : NEVER;
    return Math.min(routineAt, this.#verifyAt, this.#writeAt(state, turn));
  }

  /** Returns what a read has revealed, or null if it shows the known values. */
  read(
    records: readonly DnsRecord[],
    { kept, report, decision, observers }: HostState,
    pace: Pace,
    now: Millis,
  ): Found | null {
    const values = sorted(records.map(valueIn)).slice(0, MAX_VALUES);
    const found = { values, ttlMs: Math.ceil(1_000 * Math.max(0, ...records.map(({ ttl }) => ttl))), isForeign: false };
    const wasInformed = this.#isInformed;
    [this.#readAt, this.#verifyAt, this.#isInformed] = [now, NEVER, true];
    // A hub that reached neither its peers nor the provider was itself offline, so its findings are void.
    if (observers.side === "half" && this.#failures > 0 && !this.#sent) this.settle(pace, now);
    const known = report.published?.values;
    const hasMoved = this.#provider !== providerOf(kept);
    this.#provider = providerOf(kept);
    if (!known || (hasMoved && !areSame(values, known))) return { ...found, reason: "found at the provider" };
    if (areSame(values, known)) {
      // Some providers raise a short TTL, and a drain must wait for the real one.
      const isLonger = found.ttlMs > (report.published?.ttlMs ?? 0) && !areSame(values, decision.wanted);
      return isLonger ? { ...found, reason: `found with a TTL of ${found.ttlMs / 1_000} s` } : null;
    }
    if (this.#sent && areSame(values, this.#sent.values)) return this.#sent;
    if (report.pause.isOn) return { ...found, reason: "changed during the pause" };
    // Another observer's report may still be on its way.
    if (areSame(values, decision.wanted)) return { ...found, reason: reasonOf(decision, known) };
    const isOfServers =
      values.length > 0 && values.every((each) => decision.addresses.some(({ value }) => value === each));
    if (wasInformed && isOfServers && (observers.side !== "majority" || !observers.mayWrite)) {
      const writes = this.#rival?.writes ?? 0;
      this.#rival = { writes: writes + 1, silentAt: now + delayOf(RIVAL_SILENT_AFTER, writes) };
    }
    return { ...found, isForeign: true, reason: "changed by hand, by a late write, or by a hub that is out of reach" };
  }

  /** Returns the change that follows a read, if any. */
  change(records: readonly DnsRecord[], state: HostState, turn: Turn, now: Millis): DnsChange | null {
    const { kept, decision } = state;
    const writeAt = this.#writeAt(state, turn);
    if (now < writeAt) {
      // A read does not show that a refused write would succeed now.
      if (writeAt === NEVER || this.#proveAt > now) this.fault = null;
      this.#failures = 0;
      return null;
    }
    const { wanted } = decision;
    const before = records.map(valueIn);
    const ttl = Math.ceil(kept.settings.ttl_ms / 1_000);
    const reason = areSame(sorted(before), wanted) ? "confirms the records and their TTL" : reasonOf(decision, before);
    this.#sent = { values: wanted, ttlMs: 1_000 * ttl, isForeign: false, reason };
    this.#proveAt = now;
    return {
      keep: records.filter((each) => wanted.includes(valueIn(each))).map((each) => ({ ...each, ttl })),
      remove: records.filter((each) => !wanted.includes(valueIn(each))),
      add: wanted.filter((value) => !before.includes(value)).map((value) => ({ type: typeOf(value), value, ttl })),
      reason,
    };
  }

  /** Returns the new state, or null if the change only proved the right to write. */
  changed({ add, remove }: DnsChange, known: Published | null, pace: Pace, now: Millis): Found | null {
    const sent = this.#sent;
    [this.#sent, this.#failures, this.fault] = [null, 0, null];
    this.#proveAt = pace.beat.from(now + PROVE_EVERY_MS);
    const isKnown = sent !== null && areSame(sent.values, known?.values ?? []);
    // Another hub may have written at the same time.
    if (!isKnown || add.length + remove.length > 0) this.#verifyAt = now + pace.doubtMs;
    return isKnown && sent.ttlMs === known?.ttlMs ? null : sent;
  }

  failed(detail: string, isLimited: boolean, now: Millis): void {
    this.#retryAt = now + delayOf(RETRY, this.#failures++);
    if (this.#failures >= FAULT_AFTER || isLimited) this.fault ??= cutToBytes(detail, REASON_BYTES);
  }

  #writeAt({ report, decision }: HostState, { pace, rank, mayWrite }: Turn): Millis {
    if (!mayWrite || report.pause.isOn || decision.wanted.length === 0) return NEVER;
    if (this.#differsSince === NEVER) return Math.max(this.#proveAt, this.#settledAt);
    const harms = decision.addresses.some(
      ({ state, value }) => state === "down" && report.published?.values.includes(value),
    );
    return Math.max(this.#differsSince, this.#settledAt, harms ? 0 : this.#trustedAt) + rank * pace.turnMs;
  }
}
