/** Reads and writes the decisions in the global group's log. A local hub reads the copies in the log of its region. */
import type { ReplyContext } from "../../base/machine/outbox.ts";
import type { Reply } from "../../base/problem.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { GLOBAL_GROUP } from "../../base/wire/log.ts";
import type { Host } from "../../hub/feature.ts";
import { type Consensus, followsClock } from "../../protocols/consensus/index.ts";
import { type Decided, DecidedKeys } from "../../protocols/reserved-keys/decided-keys.ts";
import { ACTIVE_PREFIX, type ActiveDecision, UNDECIDED, withEpochByClock } from "./decision.ts";
import { type ServiceName, serviceKey } from "./lease.ts";

export interface Stored {
  readonly decision: ActiveDecision;
  /** The version of the key, or 0 if there is none. */
  readonly version: number;
}

/** Runs in the step in which the group has answered. */
export type Continuation = (reply: Reply, ctx: ReplyContext) => void;

export class DecisionStore {
  readonly #hub: Pick<Host, "agreement" | "config">;
  readonly #keys = new DecidedKeys();
  #read: { readonly keys: readonly Decided[]; readonly all: ReadonlyMap<string, Stored> } | null = null;
  #isAsking = false;
  /** Consensus answers in the middle of its own step, when it cannot take another request. */
  readonly #answers: ((ctx: ReplyContext) => void)[] = [];

  constructor(hub: Pick<Host, "agreement" | "config">) {
    this.#hub = hub;
  }

  get isMember(): boolean {
    return this.#group !== undefined;
  }

  get isLeader(): boolean {
    return this.#group?.raft.leadership?.settled === true;
  }

  /** By `serviceKey`. It is the same map until a reserved key changes. */
  get all(): ReadonlyMap<string, Stored> {
    const source = this.#group ?? this.#hub.agreement.all()[0];
    const keys = source ? this.#keys.of(source) : [];
    if (this.#read?.keys !== keys) {
      const entries = keys
        .filter(({ key }) => key.startsWith(ACTIVE_PREFIX))
        .map(({ key, value, version }) => [key.slice(ACTIVE_PREFIX.length), { decision: value as unknown, version }]);
      this.#read = { keys, all: new Map(entries as [string, Stored][]) };
    }
    return this.#read.all;
  }

  of(name: ServiceName): Stored {
    return this.all.get(serviceKey(name)) ?? { decision: UNDECIDED, version: 0 };
  }

  /** Continues once this hub has every decision that was committed before the call. */
  confirm(withinMs: DurationMs, now: Millis, then: Continuation): void {
    this.#group?.awaitCommitted(now + withinMs, this.#later(then));
  }

  /** Fails with 412 unless the key still has `version`, so a leader that was replaced or paused changes nothing. */
  write(name: ServiceName, wanted: ActiveDecision, version: number, now: Millis, then: Continuation): void {
    const decision = followsClock(this.#group?.state.keyValues.revision ?? 0) ? withEpochByClock(wanted, now) : wanted;
    const key = `${ACTIVE_PREFIX}${serviceKey(name)}`;
    const value = JSON.stringify(decision);
    const put = { kind: "put", key, value, lease: null, expect: { version }, fence: null } as const;
    const logged: Continuation = (reply, ctx) => {
      if (reply.ok) log(name, decision, ctx);
      then(reply, ctx);
    };
    this.#group?.propose(put, now + this.#hub.config.consensus.proposalTimeoutMs, this.#later(logged));
  }

  delete(key: string, version: number, now: Millis): void {
    const deadline = now + this.#hub.config.consensus.proposalTimeoutMs;
    const ignore = this.#later(() => undefined);
    this.#group?.propose({ kind: "delete", key, expect: { version }, fence: null }, deadline, ignore);
  }

  /** True if a request waits for `settle` to send it. */
  get isAsking(): boolean {
    return this.#isAsking;
  }

  get hasAnswers(): boolean {
    return this.#answers.length > 0;
  }

  /** Sends the requests, and runs the continuations of those that have ended. Returns false if there was neither. */
  settle(ctx: ReplyContext): boolean {
    const isAsking = this.#isAsking;
    this.#isAsking = false;
    if (isAsking) this.#hub.agreement.settle(GLOBAL_GROUP, ctx);
    const answers = this.#answers.splice(0);
    for (const answer of answers) answer(ctx);
    return isAsking || answers.length > 0;
  }

  get #group(): Consensus | undefined {
    return this.#hub.agreement.of(GLOBAL_GROUP);
  }

  #later(then: Continuation): (reply: Reply) => void {
    this.#isAsking = true;
    return (reply) => this.#answers.push((ctx) => then(reply, ctx));
  }
}

function log(
  { namespace, service }: ServiceName,
  { cluster_id, epoch, reason, change }: ActiveDecision,
  ctx: ReplyContext,
) {
  const about = { namespace, service, epoch, cluster_id: change?.to ?? cluster_id, reason: change?.reason ?? reason };
  if (change?.phase === "retrying") ctx.log("warn", "promotion_failed", { ...about, detail: change.error });
  else ctx.log("info", "active_cluster_decided", { ...about, phase: change?.phase ?? "active" });
}
