/** Collects the effects of one step and orders them as contract.ts requires. */

import type { AuditTrail } from "../admin/audit/trail.ts";
import { type Caller, flowOf } from "../base/caller.ts";
import { LocalHealth } from "../base/load/local-health.ts";
import { isShed, type Priority } from "../base/load/priorities.ts";
import type { Added } from "../base/machine/feature-types.ts";
import type { Check, Notice, ReplyContext, StoredWrite } from "../base/machine/outbox.ts";
import type { Reply } from "../base/problem.ts";
import type { LevelOf, LogEvent, LogFields } from "../base/telemetry/log-events.ts";
import type { Metrics } from "../base/telemetry/metrics.ts";
import { traceOf } from "../base/telemetry/trace.ts";
import type { DurationMs, HubId, HubIdentity, Millis } from "../base/types.ts";
import type { Message } from "../base/wire/messages.ts";
import type { LinkContext, Links } from "../protocols/links/index.ts";
import type { Effect, LinkId, TimerName } from "./contract.ts";

export class StepContext implements ReplyContext, LinkContext {
  readonly now: Millis;
  readonly health: LocalHealth;
  readonly notices: Notice[] = [];
  /** The class of each request that a group has refused because too many wait for it. */
  readonly shed: Priority[] = [];
  readonly #persists: Effect[] = [];
  readonly #rest: Effect[] = [];
  readonly #links: Links;
  readonly #metrics: Metrics;
  readonly #audit: AuditTrail | null;
  readonly #address: (check: Check) => Check;
  #caller: Caller | null = null;

  constructor(
    links: Links,
    metrics: Metrics,
    now: Millis,
    health = new LocalHealth(),
    audit: AuditTrail | null = null,
    address = (check: Check): Check => check,
  ) {
    this.#address = address;
    this.#links = links;
    this.#metrics = metrics;
    this.health = health;
    this.now = now;
    this.#audit = audit;
  }

  /**
   * Returns the `persist` effects, followed by all others in their original order. A Raft leader could save about 14 %
   * by sending an entry before it is stored, as etcd does. But followers could then not commit on receipt (RAFT-68),
   * and a crash could lose the write's audit record.
   */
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

  /** True if the link to the peer is open but a reply on it is overdue. */
  silent(to: HubId): boolean {
    return this.#links.silent(to, this.now);
  }

  /** Returns the protocol version of the link to the peer, or null if there is no link. */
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
    this.#rest.push({ kind: "check", check: this.#address(check) });
  }

  notify(notice: Notice): void {
    this.notices.push(notice);
  }

  log<E extends LogEvent>(level: LevelOf<E>, event: E, fields: LogFields = {}): void {
    const caller = this.#caller;
    const traceId = traceOf(caller?.trace)?.traceId;
    const all = caller ? { ...fields, request_id: caller.requestId, ...(traceId && { trace_id: traceId }) } : fields;
    this.#rest.push({ kind: "log", level, event, fields: all });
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

  /** Sets the caller whose request id and trace id are added to the following log lines. */
  actFor(caller: Caller | null): void {
    this.#caller = caller;
  }

  get trace(): string | null {
    return this.#caller?.trace ?? null;
  }

  get sender(): string {
    return flowOf(this.#caller).join("/");
  }

  // ── For the Hub ────────────────────────────────────────────────────────────────────────────────────────────────────

  reply(id: string, reply: Reply): void {
    this.#audit?.answered(id, reply, this);
    if (!reply.ok && isShed(reply)) this.shed.push(reply.problem.code === "too_many_reads" ? "read" : "write");
    this.#rest.push({ kind: "reply", id, reply });
  }

  emit(effect: Added<"effect">): void {
    this.#rest.push(effect);
  }

  recallAgent(clusterId: string): void {
    this.#rest.push({ kind: "recall-agent", clusterId });
  }

  setTimer(timer: TimerName, at: Millis, token: number): void {
    this.#rest.push({ kind: "set-timer", timer, at, token });
  }
}
