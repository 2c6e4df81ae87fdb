/** One client of one group: at one hub after the other, one request after the other, and now and then a burst. */
import { isDeepStrictEqual } from "node:util";
import type { Reply } from "../../../../hub-core/base/problem.ts";
import type { Random } from "../../../../hub-core/base/random.ts";
import type { DurationMs, GroupId } from "../../../../hub-core/base/types.ts";
import type { ConsensusRequest } from "../../../../hub-core/protocols/consensus/index.ts";
import type { GroupRecord } from "../../consensus/group-record.ts";
import { Violation } from "../../failure.ts";
import type { SimHub } from "../../sim-hub.ts";
import type { World } from "../../world.ts";
import type { AnswerTimes } from "./answer-times.ts";
import type { Histories } from "./histories.ts";
import { ask } from "./questions.ts";

/** A retry of a write that may have been applied waits about this long. */
const RETRY_MS: DurationMs = 300;
const MAX_RETRIES = 3;

export interface ClientParts {
  readonly world: World;
  readonly random: Random;
  readonly group: GroupRecord;
  readonly histories: Histories;
  readonly times: AnswerTimes;
  readonly name: string;
  /** True once clients must start no more requests. */
  readonly resting: () => boolean;
  /** True during a temporary pause of all clients, which lets the group quiesce. */
  readonly idle: () => boolean;
}

/** Number of recent requests with an Idempotency-Key that are kept for a much later retry. */
const REMEMBERED = 32;

interface Answered {
  readonly request: ConsensusRequest;
  readonly reply: Reply;
}

export class Client {
  readonly #parts: ClientParts;
  readonly #answered: Answered[] = [];
  #keys = 0;

  constructor(parts: ClientParts) {
    this.#parts = parts;
  }

  get world(): World {
    return this.#parts.world;
  }

  get random(): Random {
    return this.#parts.random;
  }

  get groupId(): GroupId {
    return this.#parts.group.id;
  }

  get group(): GroupRecord {
    return this.#parts.group;
  }

  get histories(): Histories {
    return this.#parts.histories;
  }

  get name(): string {
    return this.#parts.name;
  }

  get idle(): boolean {
    return this.#parts.idle();
  }

  get resting(): boolean {
    return this.#parts.resting();
  }

  /** A member of the group that lives, often one that leads it, or thinks so; undefined when none lives. */
  hub(): SimHub | undefined {
    const { group, world } = this.#parts;
    if (this.random.below(3) === 0) {
      const leads = (hub: SimHub): boolean =>
        world.replicas(hub).some((one) => one.group === group.id && one.role === "leader");
      const leader = this.random.pick(group.members.filter(leads));
      if (leader) return leader;
    }
    return this.random.pick(this.group.members.filter(({ alive }) => alive));
  }

  idempotencyKey(): string {
    this.#keys += 1;
    return `${this.groupId}/${this.name}/${this.#keys}`;
  }

  ask(hub: SimHub, request: ConsensusRequest, answered: (reply: Reply | null) => void): void {
    const askedAt = this.world.clock.now;
    ask(this.world, hub, request, (reply) => {
      this.#parts.times.add(request, reply, this.world.clock.now - askedAt);
      answered(reply);
    });
  }

  /** After a time that is exponential around `mean`. */
  later(mean: DurationMs, act: () => void): void {
    this.world.clock.after(1 - mean * Math.log(1 - this.random.float()), act);
  }

  /**
   * Sends a request, and retries at other hubs while its outcome is unknown and it has an Idempotency-Key. `answered`
   * gets the final reply, and whether an earlier attempt may have been applied.
   */
  insist(
    hub: SimHub,
    request: ConsensusRequest,
    answered: (reply: Reply | null, mayHaveBefore: boolean) => void,
  ): void {
    const again = "idempotencyKey" in request && request.idempotencyKey !== undefined && !this.world.livesForMonths;
    const attempt = (at: SimHub, retries: number): void => {
      this.ask(at, request, (reply) => {
        const unknown = reply === null || (!reply.ok && reply.problem.status === 504);
        if (again && reply?.ok) this.#remember({ request, reply });
        if (!again || !unknown || retries === MAX_RETRIES || this.resting) return answered(reply, retries > 0);
        this.later(RETRY_MS, () => {
          const next = this.hub();
          if (!next) return answered(reply, retries > 0);
          this.world.marks.reach("workload:retried-elsewhere");
          attempt(next, retries + 1);
        });
      });
    };
    attempt(hub, 0);
  }

  /** Repeats an old request, which must have no effect and get the same reply from any hub. */
  repeat(done: () => void): void {
    const hub = this.hub();
    const before = this.random.pick(this.#answered);
    if (!hub || !before) return done();
    this.ask(hub, before.request, (reply) => {
      done();
      const known = reply !== null && (reply.ok || reply.problem.status < 429);
      this.world.marks.reach(`workload:repeated-${known ? "known" : "unknown"}`);
      if (!known || isDeepStrictEqual(withoutTimes(reply), withoutTimes(before.reply))) return;
      throw new Violation(
        "same-key-same-answer",
        `${hub.id} answered ${JSON.stringify(reply)} to what was answered with ${JSON.stringify(before.reply)}`,
      );
    });
  }

  #remember(answered: Answered): void {
    // The reply for a proposal reflects its current state, which can change.
    if (answered.request.kind === "proposal-create") return;
    this.#answered.push(answered);
    if (this.#answered.length > REMEMBERED) this.#answered.splice(this.random.below(REMEMBERED), 1);
  }
}

/** Each hub states the times of a lease by its own clock (STRONG-17). */
function withoutTimes(reply: Reply): Reply {
  return reply.ok ? { ...reply, value: { ...(reply.value as object), granted_at: null, expires_at: null } } : reply;
}
