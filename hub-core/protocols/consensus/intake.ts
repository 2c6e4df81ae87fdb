/**
 * The leader's queue of forwarded commands. Within a term, a rejected command is never accepted later and an accepted
 * one is never rejected, even if a duplicate arrives. The forwarding hub relies on this when it reports the outcome to
 * its client.
 */
import type { HubId } from "../../base/types.ts";
import type { Command, SessionName } from "../../base/wire/log.ts";
import type { Batch } from "./batch.ts";

/** Maximum number of forwarded commands, from all hubs, that wait to be appended. */
export const MAX_QUEUED = 4_096;
/** Maximum number of individually remembered rejections. Older ones are folded into a high-water mark per hub. */
export const MAX_REFUSED = 1_024;

export class Intake {
  #term = 0;
  #queue: Command[] = [];
  /** Commands that are queued, or appended but not yet applied. */
  readonly #taken = new Set<string>();
  readonly #refused = new Set<string>();
  /** High-water marks of rejected commands, keyed by hub and replica id. */
  readonly #refusedUpTo = new Map<string, { incarnation: number; seq: number }>();

  get queued(): number {
    return this.#queue.length;
  }

  begin(term: number): void {
    if (term === this.#term) return;
    this.#term = term;
    this.clear();
    this.#refused.clear();
    this.#refusedUpTo.clear();
  }

  /**
   * Queues a command unless it is a duplicate. Returns false if the queue is full or the command was rejected in this
   * term.
   */
  offer(command: Command): boolean {
    if (this.hasTaken(command.session)) return true;
    if (this.#wasRefused(command.session) || this.#queue.length >= MAX_QUEUED) return false;
    this.#taken.add(nameOf(command.session));
    this.#queue.push(command);
    return true;
  }

  hasTaken(session: SessionName): boolean {
    return this.#taken.has(nameOf(session));
  }

  /** Marks a command as rejected for the rest of the term. */
  refuse(session: SessionName): void {
    this.#refused.add(nameOf(session));
    if (this.#refused.size <= MAX_REFUSED) return;
    const oldest = this.#refused.values().next().value as string;
    this.#refused.delete(oldest);
    const [hubId, replica, run, number] = JSON.parse(oldest) as [HubId, number, number, number];
    const who = `${hubId} ${replica}`;
    const before = this.#refusedUpTo.get(who);
    const seqUpTo = before?.incarnation === run ? Math.max(before.seq, number) : number;
    if (!before || before.incarnation <= run) this.#refusedUpTo.set(who, { incarnation: run, seq: seqUpTo });
  }

  fill(batch: Batch): void {
    const end = this.#queue.findIndex((command) => !batch.add(command));
    this.#queue.splice(0, end === -1 ? this.#queue.length : end);
  }

  /** Forgets an applied command. The session table detects its duplicates from now on. */
  applied(session: SessionName): void {
    if (this.#taken.size > 0) this.#taken.delete(nameOf(session));
  }

  /** Drops the queue when leadership ends. Followers forward their commands to the next leader. */
  clear(): void {
    if (this.#taken.size + this.#queue.length === 0) return;
    this.#queue = [];
    this.#taken.clear();
  }

  #wasRefused(session: SessionName): boolean {
    if (this.#refused.has(nameOf(session))) return true;
    const upTo = this.#refusedUpTo.get(`${session.hubId} ${session.replica}`);
    return upTo !== undefined && upTo.incarnation === session.incarnation && session.seq <= upTo.seq;
  }
}

function nameOf({ hubId, replica, incarnation, seq }: SessionName): string {
  return JSON.stringify([hubId, replica, incarnation, seq]);
}
