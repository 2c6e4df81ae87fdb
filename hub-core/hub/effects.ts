/** Gathers what one step wants done and puts it in the order that the contract promises. */
import type { LevelOf, LogEvent, LogFields } from "../common/log-events.ts";
import type { Metrics } from "../common/metrics.ts";
import type { Check, Context, Notice, StoredWrite } from "../common/outbox.ts";
import type { Reply } from "../common/problem.ts";
import { traceOf } from "../common/trace.ts";
import type { DurationMs, HubId, HubIdentity, Millis } from "../common/types.ts";
import type { LinkContext, Links } from "../links/index.ts";
import type { Message } from "../wire/messages.ts";
import type { AuditTrail } from "./audit/trail.ts";
import type { Effect, LinkId, TimerName } from "./contract.ts";
import type { Caller } from "./requests/requests.ts";

export class StepContext implements Context, LinkContext {
  readonly now: Millis;
  readonly notices: Notice[] = [];
  readonly #persists: Effect[] = [];
  readonly #rest: Effect[] = [];
  readonly #links: Links;
  readonly #metrics: Metrics;
  readonly #audit: AuditTrail | null;
  #caller: Caller | null = null;
  #about: LogFields = {};

  constructor(links: Links, metrics: Metrics, now: Millis, audit: AuditTrail | null = null) {
    this.#links = links;
    this.#metrics = metrics;
    this.now = now;
    this.#audit = audit;
  }

  /** Persist first, then everything else in the order it was asked for. */
  finish(): Effect[] {
    this.#audit?.store(this);
    if (this.#persists.length === 0) return this.#rest;
    this.#metrics.count("storage_transactions_total");
    return [...this.#persists, ...this.#rest];
  }

  // ── Outbox, for the machines ───────────────────────────────────────────────────────────────────────────────────────

  send(to: HubId, message: Message): boolean {
    const queued = this.#links.queue(to, message, this.now);
    if (!queued) this.#metrics.count("federation_messages_unsent_total", 1, { kind: message.kind });
    return queued;
  }

  connected(to: HubId): boolean {
    return this.#links.connected(to);
  }

  /** There is a link to it, and nothing is heard on it though something was asked. */
  silent(to: HubId): boolean {
    return this.#links.silent(to, this.now);
  }

  /** The protocol version that the link to it speaks; null without one. */
  versionOf(to: HubId): number | null {
    return this.#links.greeted().find(({ peer }) => peer === to)?.greeting?.version ?? null;
  }

  dial(to: HubId): boolean {
    return this.#links.request(to, this);
  }

  persist(write: StoredWrite): void {
    this.#persists.push({ kind: "persist", write });
  }

  check(check: Check): void {
    this.#rest.push({ kind: "check", check });
  }

  notify(notice: Notice): void {
    this.notices.push(notice);
  }

  log<E extends LogEvent>(level: LevelOf<E>, event: E, fields: LogFields = {}): void {
    this.#rest.push({ kind: "log", level, event, fields: { ...fields, ...this.#about } });
  }

  // ── LinkOutbox, for the links ──────────────────────────────────────────────────────────────────────────────────────

  openLink(peer: HubIdentity, timeoutMs: DurationMs): void {
    this.#rest.push({ kind: "open-link", peer, timeoutMs });
  }

  closeLink(link: LinkId, code: number, reason: string): void {
    this.#rest.push({ kind: "close-link", link, code, reason });
  }

  sendFrame(link: LinkId, bytes: Uint8Array<ArrayBuffer>): void {
    this.#rest.push({ kind: "send", link, bytes });
  }

  /** For whom the next is done, as lines of the log say; null: for nobody in particular. */
  actFor(caller: Caller | null): void {
    this.#caller = caller;
    const traceId = traceOf(caller?.trace)?.traceId;
    this.#about = caller ? { request_id: caller.requestId, ...(traceId && { trace_id: traceId }) } : {};
  }

  get trace(): string | null {
    return this.#caller?.trace ?? null;
  }

  // ── For the Hub ────────────────────────────────────────────────────────────────────────────────────────────────────

  reply(id: string, reply: Reply): void {
    this.#audit?.answered(id, reply, this);
    this.#rest.push({ kind: "reply", id, reply });
  }

  setTimer(timer: TimerName, at: Millis, token: number): void {
    this.#rest.push({ kind: "set-timer", timer, at, token });
  }
}
