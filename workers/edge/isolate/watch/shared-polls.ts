/**
 * Lets the watchers of one prefix wait for the same long poll, because a call to a hub costs far more than passing its
 * answer on. The watcher that starts a poll makes the call with its own stub and token.
 */
import { answered, type Reply } from "../../../../hub-core/base/problem.ts";
import type { DurationMs, GroupId, HubId, Millis } from "../../../../hub-core/base/types.ts";
import type { AnswerTo, RequestOf } from "../../../../hub-core/hub/index.ts";
import { MAX_NOTIFIED_BYTES, MAX_WATCHERS } from "../../../../hub-core/protocols/consensus/index.ts";
import type { HubClient } from "../../replica/index.ts";
import { type EventBatch, MAX_BATCH_BYTES } from "./source.ts";

/** Duration of a long poll, and thus the interval between keep-alives. */
export const WAIT_MS: DurationMs = 5_000;
/** How long a poll waits for a hub to confirm that it is current. */
export const CONFIRM_WITHIN_MS: DurationMs = 3_000;
export const MARGIN_MS: DurationMs = 2_000;
const CHANGES_AT_ONCE = 100;

/** A hub's answer, encoded once for all its watchers. */
export interface Page extends AnswerTo<"state-watch"> {
  readonly batch: EventBatch;
  readonly length: number;
}

/** Null means that the poll brought no answer for this watcher. */
type Waiter = (reply: Reply<Page> | null) => void;

interface Poll {
  readonly hub: HubId;
  readonly question: RequestOf<"state-watch"> & { readonly watchId: string };
  /** The platform can silently cancel the request that makes the call, so the poll may never end. */
  readonly lostAt: Millis;
  readonly waiters: Set<Waiter>;
}

/** The polls that further watchers may join. An isolate has one such set, and so have the sessions of a hub. */
export class SharedPolls {
  readonly #open = new Set<Poll>();

  /** Returns the poll whose answer will have all changes after `since`, and the fewest others. */
  find(hub: HubId, { group, prefix, since, confirm }: RequestOf<"state-watch">): Poll | null {
    const now = Date.now();
    let best: Poll | null = null;
    let joined = 0;
    for (const poll of this.#open) {
      const { question } = poll;
      const fits =
        question.prefix === prefix && question.group === group && question.confirm === confirm && poll.hub === hub;
      if (poll.lostAt <= now) this.end(poll, null);
      else if (fits && question.since <= since && question.since > (best?.question.since ?? -1)) best = poll;
      joined += poll.waiters.size - 1;
    }
    // Hubs cannot count the watchers that join a poll, so their limit applies here too.
    return joined < MAX_WATCHERS ? best : null;
  }

  open(poll: Poll): void {
    this.#open.add(poll);
  }

  close(poll: Poll): void {
    this.#open.delete(poll);
  }

  end(poll: Poll, reply: Reply<Page> | null): void {
    this.close(poll);
    for (const waiter of poll.waiters) waiter(reply);
  }
}

type PollerEnv = HubClient & { readonly sharedPolls: SharedPolls };

/** One watcher's requests for changes. */
export class Poller {
  readonly #env: PollerEnv;
  readonly #group: GroupId;
  readonly #prefix: string;
  /** The revocations against which a hub last checked this watcher's own token. */
  #revocations: number | undefined;
  #waiting: { readonly poll: Poll; readonly waiter: Waiter } | null = null;
  #stopTimer: (() => void) | null = null;
  #isCancelled = false;

  constructor(env: PollerEnv, group: GroupId, prefix: string) {
    this.#env = env;
    this.#group = group;
    this.#prefix = prefix;
  }

  /** Fetches the changes after `since` without waiting for any. */
  fetch(hub: HubId, since: number): Promise<Reply<Page>> {
    return this.#call(hub, this.#question(since, 0));
  }

  /** Waits for changes after `since`, or for a missing confirmation. Returns null if the watch is cancelled. */
  wait(hub: HubId, since: number, isConfirmed = true): Promise<Reply<Page> | null> {
    const question = isConfirmed ? this.#question(since, WAIT_MS) : this.#question(since, CONFIRM_WITHIN_MS, "wait");
    // A slow session waits for room first, so that it cannot delay a poll that others have joined.
    return this.#env.hubs.paced(question, async () => {
      if (this.#isCancelled) return null;
      const other = this.#revocations === undefined ? null : this.#env.sharedPolls.find(hub, question);
      const reply = await this.#endOf(other ?? this.#start(hub, question));
      if (this.#isCancelled) return null;
      return (other && reply ? this.#adopted(reply, other, since) : reply) ?? this.fetch(hub, since);
    });
  }

  /**
   * The last watcher of a poll ends it at the hub, and waits for that. If this request is lost, the poll
   * ends at its deadline.
   */
  cancel(): void {
    this.#isCancelled = true;
    if (this.#waiting === null) return this.#stopTimer?.();
    const { poll, waiter } = this.#waiting;
    if (poll.waiters.size > 1) {
      poll.waiters.delete(waiter);
      return waiter(null);
    }
    this.#env.sharedPolls.close(poll);
    void this.#env.hubs.askAt(poll.hub, { kind: "watch-cancel", group: this.#group, watchId: poll.question.watchId });
  }

  #question(since: number, waitMs: DurationMs, confirm: "report" | "wait" = "report"): RequestOf<"state-watch"> {
    const group = this.#group;
    const prefix = this.#prefix;
    return {
      kind: "state-watch",
      group,
      prefix,
      since,
      waitMs,
      confirm,
      limit: CHANGES_AT_ONCE,
      maxBytes: MAX_BATCH_BYTES,
    };
  }

  async #call(hub: HubId, question: RequestOf<"state-watch">): Promise<Reply<Page>> {
    const { reply } = await this.#env.hubs.askAt(hub, question, question.waitMs + MARGIN_MS);
    if (!reply.ok) return reply;
    this.#revocations = reply.value.revocations;
    return answered(pageOf(reply.value));
  }

  #start(hub: HubId, asked: RequestOf<"state-watch">): Poll {
    const { keep, sharedPolls } = this.#env;
    const question = { ...asked, watchId: crypto.randomUUID() };
    const poll: Poll = { hub, question, lostAt: Date.now() + WAIT_MS + 2 * MARGIN_MS, waiters: new Set() };
    sharedPolls.open(poll);
    // The others still need the answer if this watcher's client disconnects.
    keep(this.#call(hub, question).then((reply) => sharedPolls.end(poll, reply)));
    return poll;
  }

  /** The promise is this request's own, so the runtime continues it here, whichever request resolves it. */
  async #endOf(poll: Poll): Promise<Reply<Page> | null> {
    const { promise, resolve: waiter } = Promise.withResolvers<Reply<Page> | null>();
    poll.waiters.add(waiter);
    this.#waiting = { poll, waiter };
    if (this.#stopTimer === null) this.#startTimer(poll);
    const reply = await promise;
    this.#waiting = null;
    if (this.#isCancelled) this.#stopTimer?.();
    return reply;
  }

  /**
   * The timer detects a lost poll. It also keeps the request alive after a disconnect, because the runtime logs a warning
   * if a promise of an ended request is resolved. One timer serves many polls, because timers are expensive.
   */
  #startTimer({ lostAt }: Poll): void {
    const stopped = Promise.withResolvers<void>();
    const timer = setTimeout(() => this.#checkLost(), Math.max(0, lostAt - Date.now()));
    this.#env.keep(stopped.promise);
    this.#stopTimer = () => {
      this.#stopTimer = null;
      clearTimeout(timer);
      stopped.resolve();
    };
  }

  #checkLost(): void {
    this.#stopTimer?.();
    const poll = this.#waiting?.poll;
    if (!poll) return;
    if (poll.lostAt > Date.now()) this.#startTimer(poll);
    else this.#env.sharedPolls.end(poll, null);
  }

  /** Returns this watcher's part of the reply to another one's poll, or null if it has to ask for itself. */
  #adopted(reply: Reply<Page>, poll: Poll, since: number): Reply<Page> | null {
    // Other refusals may concern the token or the revision of the watcher that asked.
    if (!reply.ok) return isHubAway(reply) ? reply : null;
    const page = reply.value;
    // The hub paces large answers if each watcher fetches its own.
    const isTooLarge = page.length * poll.waiters.size > MAX_NOTIFIED_BYTES;
    if (isTooLarge || page.revocations !== this.#revocations || page.revision < since) return null;
    if (poll.question.since === since) return reply;
    return answered(pageOf({ ...page, changes: page.changes.filter(({ revision }) => revision > since) }));
  }
}

export function isHubAway(reply: Reply): boolean {
  return !reply.ok && ["hub_left", "hub_unreachable"].includes(reply.problem.code);
}

/** Only the last change of a revision gets a position, so that a resuming client cannot skip the others. */
function pageOf(answer: AnswerTo<"state-watch">): Page {
  const { changes, revision } = answer;
  const told = changes.map((change, i) => ({
    event: "state",
    data: JSON.stringify(change),
    key: change.key,
    position: changes[i + 1]?.revision === change.revision ? null : String(change.revision),
  }));
  const length = told.reduce((sum, { data }) => sum + data.length, 0);
  return { ...answer, batch: { told, position: String(revision) }, length };
}
