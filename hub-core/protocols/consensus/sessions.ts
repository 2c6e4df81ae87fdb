/** Client sessions (Raft thesis §6.3). A command is applied once, even if retries put it into the log several times. */
import { type Reply, refused } from "../../base/problem.ts";
import type { Drops } from "../../base/telemetry/drops.ts";
import type { HubId } from "../../base/types.ts";
import type { Reader, Writer } from "../../base/wire/bytes.ts";
import { id } from "../../base/wire/catalog.ts";
import { type Codec, list, struct, text, uint } from "../../base/wire/codec.ts";
import type { Session, SessionName } from "../../base/wire/log.ts";
import { MAX_OUTCOME_BYTES, MAX_OUTSTANDING, MAX_SESSIONS } from "./limits.ts";

/** Size limit of a cached JSON reply. Real replies are far smaller, because they omit user values. */
export const REPLY_BYTES = 262_144;

interface HubSession {
  readonly hubId: HubId;
  readonly replica: number;
  readonly incarnation: number;
  /**
   * The lowest sequence number that the hub still waits for. Lower commands are no longer applied, and their replies
   * are dropped.
   */
  floor: number;
  /** Replies as JSON, by `seq`. */
  readonly outcomes: Map<number, string>;
}

const stored: Codec<readonly StoredSession[]> = list(
  struct({
    hubId: id,
    replica: uint,
    incarnation: uint,
    floor: uint,
    outcomes: list(struct({ seq: uint, reply: text(REPLY_BYTES) }), MAX_OUTSTANDING),
  }),
  MAX_SESSIONS,
);
interface StoredSession extends Pick<HubSession, "hubId" | "replica" | "incarnation" | "floor"> {
  readonly outcomes: readonly { readonly seq: number; readonly reply: string }[];
}

export class Sessions {
  /** Sessions keyed by hub and replica id, least recently used first. */
  #sessions = new Map<string, HubSession>();
  #bytes = 0;
  readonly #drops: Drops | undefined;

  constructor(drops?: Drops) {
    this.#drops = drops;
  }

  get size(): number {
    return this.#sessions.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Returns undefined for a new command, which the caller must apply and then `settle`. Otherwise returns the cached
   * reply of a duplicate, 409 `superseded` if the hub has restarted, 504 `outcome_unknown` if the reply was dropped, or
   * 429 `too_many_commands`.
   */
  begin({ hubId, replica, incarnation, seq, floor }: Session): Reply | undefined {
    const key = keyOf(hubId, replica);
    const known = this.#sessions.get(key);
    if (known && incarnation < known.incarnation) return superseded(hubId);
    const session =
      known?.incarnation === incarnation ? known : { hubId, replica, incarnation, floor, outcomes: new Map() };
    if (known && known !== session) this.#forget(known);
    this.#sessions.delete(key);
    this.#sessions.set(key, session);
    if (this.#sessions.size > MAX_SESSIONS) this.#forgetOldest();
    this.#raise(session, floor);
    if (seq < session.floor) return settled(hubId);
    const first = session.outcomes.get(seq);
    if (first !== undefined) return JSON.parse(first) as Reply;
    // Compare with the command's own floor, not the session's, so that a later duplicate is also rejected.
    return seq - floor >= MAX_OUTSTANDING ? tooMany(hubId) : undefined;
  }

  /** Caches the reply to a newly applied command. */
  settle({ hubId, replica, seq }: Session, reply: string): void {
    const session = this.#sessions.get(keyOf(hubId, replica)) as HubSession;
    session.outcomes.set(seq, reply);
    this.#bytes += reply.length;
    for (const other of this.#sessions.values()) {
      if (this.#bytes <= MAX_OUTCOME_BYTES) return;
      this.#shrink(other);
    }
  }

  outcome({ hubId, replica, incarnation, seq }: SessionName): Reply | undefined {
    const session = this.#sessions.get(keyOf(hubId, replica));
    const reply = session?.incarnation === incarnation ? session.outcomes.get(seq) : undefined;
    return reply === undefined ? undefined : (JSON.parse(reply) as Reply);
  }

  write(writer: Writer): void {
    stored.write(
      writer,
      [...this.#sessions.values()].map((session) => ({
        ...session,
        outcomes: bySeq(session).map(([seq, reply]) => ({ seq, reply })),
      })),
    );
  }

  read(reader: Reader): () => void {
    const sessions = stored.read(reader);
    return () => {
      this.#sessions = new Map(
        sessions.map(({ outcomes, ...session }) => [
          keyOf(session.hubId, session.replica),
          { ...session, outcomes: new Map(outcomes.map(({ seq, reply }) => [seq, reply])) },
        ]),
      );
      this.#bytes = 0;
      for (const { outcomes } of this.#sessions.values())
        for (const reply of outcomes.values()) this.#bytes += reply.length;
    };
  }

  #raise(session: HubSession, floor: number): void {
    if (floor <= session.floor) return;
    session.floor = floor;
    for (const [seq, reply] of session.outcomes) {
      if (seq >= floor) continue;
      session.outcomes.delete(seq);
      this.#bytes -= reply.length;
    }
  }

  /** Evicts the session's replies, lowest sequence number first, until the cache is within its limit. */
  #shrink(session: HubSession): void {
    for (const [seq] of bySeq(session)) {
      if (this.#bytes <= MAX_OUTCOME_BYTES) return;
      this.#raise(session, seq + 1);
      this.#drops?.dropped("consensus_outcomes");
    }
  }

  #forgetOldest(): void {
    const [oldest] = this.#sessions.values();
    if (oldest) this.#forget(oldest);
    this.#drops?.dropped("consensus_sessions");
  }

  #forget(session: HubSession): void {
    for (const reply of session.outcomes.values()) this.#bytes -= reply.length;
    this.#sessions.delete(keyOf(session.hubId, session.replica));
  }
}

/** Sorts replies by sequence number, because commands can reach the log out of order. */
function bySeq({ outcomes }: HubSession): [number, string][] {
  return [...outcomes].sort(([a], [b]) => a - b);
}

function superseded(hubId: HubId): Reply<never> {
  return refused(
    409,
    "superseded",
    `${hubId} restarted after it sent this command, so the command was not applied. Send it again.`,
  );
}

function settled(hubId: HubId): Reply<never> {
  const detail = `${hubId} has already finished this command, and its result is no longer stored. Read the key to check the outcome.`;
  return refused(504, "outcome_unknown", detail);
}

function tooMany(hubId: HubId): Reply<never> {
  const detail = `${hubId} has ${MAX_OUTSTANDING} commands in progress, so this one was not applied. Try again in a moment.`;
  return refused(429, "too_many_commands", detail, { limits: { commands: { max: MAX_OUTSTANDING } } });
}

function keyOf(hubId: HubId, replica: number): string {
  return `${hubId} ${replica}`;
}
