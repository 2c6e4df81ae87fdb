/** The replicated state machine of a group: strongly consistent keys, proposals and the results of commands. */

import { parseExactly } from "../../base/json/exact-json.ts";
import { answered, type Reply } from "../../base/problem.ts";
import { hash32 } from "../../base/random.ts";
import type { Drops } from "../../base/telemetry/drops.ts";
import type { Removal } from "../../base/telemetry/removals.ts";
import { type GroupId, type HubId, type Millis, unreachable } from "../../base/types.ts";
import { hashBytes, Reader, Writer } from "../../base/wire/bytes.ts";
import { DecodeError, uint } from "../../base/wire/codec.ts";
import type { KeyValues } from "../../base/wire/key-values.ts";
import {
  type Applied,
  type ApplyContext,
  type Command,
  type Entry,
  encodeEntry,
  type ReplicatedState,
  type SessionName,
  type Verdict,
} from "../../base/wire/log.ts";
import { IdempotencyKeys } from "./idempotency-keys.ts";
import {
  MAX_DECIDED,
  MAX_IDEMPOTENCY_BYTES,
  MAX_IDEMPOTENCY_KEYS,
  MAX_OUTCOME_BYTES,
  MAX_PENDING,
  MAX_SESSIONS,
} from "./limits.ts";
import { type ProposalAnswer, type ProposalWithoutValue, proposalAnswer } from "./proposals/proposal-answers.ts";
import { Proposals, type Validator } from "./proposals/proposals.ts";
import { proposalUnknown } from "./proposals/refusals.ts";
import { SKIPPING_REPLICA } from "./revision-floor.ts";
import { Sessions } from "./sessions.ts";

/** Codec version for snapshots. It is fixed, so that hubs on the previous build decode the same state. */
const CODEC_VERSION = 2;
/** The first byte of a snapshot. Increment it when the snapshot layout or the meaning of an entry changes. */
const STATE_FORMAT = 1;
/** The format of a state that was resized. Its limit follows the first byte. */
const RESIZED_FORMAT = 2;
/** Generous sizes of the numbers and ids around a stored key, and of all that `usage` does not measure. */
const KEY_OVERHEAD_BYTES = 64;
const OTHER_BYTES = 65_536;

export interface GroupStateOptions {
  readonly group: GroupId;
  readonly keyValues: KeyValues;
  readonly validate: Validator;
  readonly drops?: Drops;
}

export class GroupState implements ReplicatedState {
  readonly group: GroupId;
  /** Exposed for reads only. All writes go through the log. */
  readonly keyValues: KeyValues;
  readonly proposals: Proposals;
  readonly #sessions: Sessions;
  readonly #idempotency: IdempotencyKeys;
  #removals: Removal[] = [];
  #hash = 0;

  constructor({ group, keyValues, validate, drops }: GroupStateOptions) {
    this.#sessions = new Sessions(drops);
    this.#idempotency = new IdempotencyKeys(drops);
    this.group = group;
    this.keyValues = keyValues;
    this.proposals = new Proposals(group, keyValues, validate, (removal) => this.#removals.push(removal));
  }

  apply(entry: Entry, context: ApplyContext, bytes: Uint8Array = encodeEntry(entry)): readonly Applied[] {
    this.#chain(hashBytes(bytes, 0, bytes.length));
    if (entry.body.kind === "noop") this.keyValues.refill(context.at);
    this.#removals = [...this.keyValues.lapse(context.at)];
    this.proposals.lapse(context);
    const applied =
      entry.body.kind === "commands" ? entry.body.commands.map((command) => this.#run(command, context)) : [];
    this.#chain(this.keyValues.revision);
    this.#chain(this.pending);
    return applied;
  }

  /** Everything that expired or was evicted when the last entry was applied. */
  get removals(): readonly Removal[] {
    return this.#removals;
  }

  outcome(session: SessionName): Reply | undefined {
    return this.#sessions.outcome(session);
  }

  /** Returns the reply to a retry that `apply` might no longer recognise as one. */
  lateReply({ idempotency }: Command, at: Millis): Reply | undefined {
    return idempotency === null ? undefined : this.#idempotency.recallLate(idempotency, at);
  }

  verdicts(voter: HubId): readonly Verdict[] {
    return this.proposals.verdicts(voter);
  }

  get pending(): number {
    return this.proposals.pending;
  }

  nextLapse(): Millis {
    return Math.min(this.keyValues.nextLapse(), this.proposals.nextLapse());
  }

  get hash(): number {
    return this.#hash;
  }

  // ── Commands ───────────────────────────────────────────────────────────────────────────────────────────────────────

  #run(command: Command, context: ApplyContext): Applied {
    const reply = this.#reply(command, context);
    // Hash the error code but not the message, whose wording may differ between builds.
    this.#chain(reply.ok ? reply.status : hash32(reply.problem.code));
    return { session: command.session, reply };
  }

  #reply(command: Command, context: ApplyContext): Reply {
    const { session, idempotency } = command;
    const ended = this.#sessions.begin(session);
    if (ended) return ended;
    const recalled = idempotency === null ? undefined : this.#idempotency.recall(idempotency, context.at);
    const reply = recalled ?? this.#carryOut(command, context);
    const json = JSON.stringify(reply);
    this.#sessions.settle(session, json);
    if (idempotency !== null && !recalled) this.#idempotency.record(idempotency, reply, json, context.at);
    return reply;
  }

  #carryOut({ operation, session }: Command, context: ApplyContext): Reply {
    switch (operation.kind) {
      case "advance":
        if (session.replica === SKIPPING_REPLICA) this.keyValues.skipTo(operation.revision);
        return this.keyValues.apply(operation, context.at);
      case "put":
      case "delete":
      case "transaction":
      case "resize":
      case "lease-grant":
      case "lease-renew":
      case "lease-revoke":
        return this.keyValues.apply(operation, context.at);
      case "lapse":
        return answered({ revision: this.keyValues.revision, group: this.group });
      case "propose":
        return this.proposals.propose(operation, session.hubId, context);
      case "vote":
        return this.proposals.vote(operation, session.hubId, context);
      case "withdraw":
        return this.proposals.withdraw(operation.proposalId, context);
      default:
        return unreachable(operation);
    }
  }

  #chain(word: number): void {
    this.#hash = Math.imul(this.#hash ^ (this.#hash >>> 15) ^ word, 0x01000193) >>> 0;
  }

  // ── Snapshots ──────────────────────────────────────────────────────────────────────────────────────────────────────

  encode(): Uint8Array<ArrayBuffer> {
    return this.write().finish();
  }

  /** Returns a writer that holds the encoded state. */
  write(): Writer {
    const { resizedTo } = this.keyValues;
    const writer = new Writer(CODEC_VERSION, this.#estimatedBytes());
    writer.u8(resizedTo === null ? STATE_FORMAT : RESIZED_FORMAT);
    if (resizedTo !== null) uint.write(writer, resizedTo);
    uint.write(writer, this.#hash);
    this.keyValues.write(writer);
    this.proposals.write(writer);
    this.#sessions.write(writer);
    this.#idempotency.write(writer);
    return writer;
  }

  /** A writer that has to grow needs three times its size for a moment. */
  #estimatedBytes(): number {
    const { keys, bytes, leases, change_bytes } = this.keyValues.usage();
    const replies = this.#sessions.bytes + this.#idempotency.bytes;
    const overhead = (keys.used + leases.used + this.#idempotency.size) * KEY_OVERHEAD_BYTES + OTHER_BYTES;
    // Proposals are rarely large, so they only get a share of the rest.
    return Math.ceil(1.05 * (bytes.used + change_bytes.used + replies + overhead));
  }

  /** Restores a snapshot atomically. If decoding throws, the state is unchanged. */
  restore(data: Uint8Array): void {
    const reader = new Reader(data, CODEC_VERSION);
    const format = reader.u8();
    if (format !== STATE_FORMAT && format !== RESIZED_FORMAT)
      throw new DecodeError(`a state of format ${format}, known are ${STATE_FORMAT} and ${RESIZED_FORMAT}`);
    const resizedTo = format === RESIZED_FORMAT ? uint.read(reader) : null;
    const hash = uint.read(reader);
    const keys = this.keyValues.read(reader, resizedTo);
    const parts = [keys, ...[this.proposals, this.#sessions, this.#idempotency].map((part) => part.read(reader))];
    if (reader.remaining > 0) throw new DecodeError(`${reader.remaining} bytes left over`);
    for (const put of parts) put();
    this.#hash = hash;
  }

  // ── Queries ────────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Returns the proposal, or 404 `proposal_unknown`. */
  proposal(proposalId: string): Reply<ProposalAnswer> {
    const found = this.proposals.get(proposalId);
    return found ? answered(proposalAnswer(found, this.group)) : proposalUnknown(proposalId);
  }

  /**
   * Stored replies to `propose`, `vote` and `withdraw` omit the proposal's value. This adds it back if the proposal is
   * still retained.
   */
  withValue(reply: Reply): Reply {
    if (!reply.ok) return reply;
    const { proposal_id: proposalId } = reply.value as Partial<ProposalWithoutValue>;
    const found = proposalId === undefined ? undefined : this.proposals.get(proposalId);
    return found ? { ...reply, value: { ...(reply.value as object), value: parseExactly(found.value) } } : reply;
  }

  /** Current usage and limit of each bounded resource. */
  usage() {
    return {
      ...this.keyValues.usage(),
      pending_proposals: { used: this.pending, max: MAX_PENDING },
      decided_proposals: { used: this.proposals.decided, max: MAX_DECIDED },
      sessions: { used: this.#sessions.size, max: MAX_SESSIONS },
      outcome_bytes: { used: this.#sessions.bytes, max: MAX_OUTCOME_BYTES },
      idempotency_keys: { used: this.#idempotency.size, max: MAX_IDEMPOTENCY_KEYS },
      idempotency_bytes: { used: this.#idempotency.bytes, max: MAX_IDEMPOTENCY_BYTES },
    };
  }
}
