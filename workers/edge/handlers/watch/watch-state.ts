/** One client's watch on strong keys. It finds a member of the group, and fails over to the others. */
import { OVERLOADED } from "../../../../hub-core/base/load/priorities.ts";
import { answered, type Refusal, type Reply, refused } from "../../../../hub-core/base/problem.ts";
import type { DurationMs, GroupId, HubId, Millis } from "../../../../hub-core/base/types.ts";
import { sleep } from "../../../../lib/waits.ts";
import type { WatchStatus } from "../../../../lib/watch-status.ts";
import type { Call } from "../../filters/edge-env.ts";
import { delegate, type HubContext, handOn, hostedMembers, redirectOf } from "../../hub-client/index.ts";
import { CONFIRM_WITHIN_MS, isHubAway, MARGIN_MS, type Page, Poller } from "../../isolate/watch/shared-polls.ts";
import { Backlog, type EventBatch, maxPolls, OVERLOAD_PAUSE_MS, type Source } from "../../isolate/watch/source.ts";

/** A stream that needs a quorum outlasts this much time without one. */
const ELECTION_MS: DurationMs = 5_000;

interface Watched {
  readonly group: GroupId;
  readonly prefix: string;
  /** The revision to resume after. Null starts at the present. */
  readonly since: number | null;
  /** Fail with 503 `no_quorum` instead of waiting at a hub that is cut off. */
  readonly needsQuorum?: boolean;
}

/**
 * Returns an event source, or another edge's response if no member of the group is hosted here. Fails with 410
 * `compacted` if the history is gone.
 */
export async function watchState(c: Call, watched: Watched): Promise<Reply<Source> | Response> {
  const { addressed, deployment, handover } = c.env;
  const here = addressed === null ? hostedMembers(watched.group, deployment) : [addressed];
  if (here.length === 0) return elsewhere(c, watched.group);
  const begun = await begin(c, here, watched);
  const target = redirectOf(begun);
  if (target === null) return begun;
  if (deployment.hosted.includes(target)) return begin(c, [target], watched);
  return await handOn(c, target, handover.redirects + 1);
}

/** Forwards the whole watch to the first reachable edge that hosts a member of the group. */
async function elsewhere(c: HubContext, group: GroupId): Promise<Response | Refusal> {
  const there = async (member: HubId): Promise<Reply<Response>> => {
    const answer = await handOn(c, member, c.env.handover.redirects);
    return answer instanceof Response ? answered(answer) : answer;
  };
  const reply = await delegate(c, group, { effect: "read", there });
  return reply.ok ? reply.value : reply;
}

async function begin({ env }: Call, hubs: readonly HubId[], watched: Watched): Promise<Reply<Source>> {
  const { group, prefix } = watched;
  const members = new Members(hubs);
  let { since } = watched;
  if (since === null) {
    const question = { kind: "state-list", group, prefix, limit: 1, consistency: "stale" } as const;
    const latest = await members.ask(async (hub) => (await env.hubs.askAt(hub, question, MARGIN_MS)).reply);
    if (!latest.ok) return latest;
    since = latest.value.revision;
  }
  const from = since;
  const poller = new Poller(env, group, prefix);
  const first = await members.ask((hub) => poller.fetch(hub, from));
  if (!first.ok) return first;
  const source = new StateWatch(members, poller, { ...watched, since: from }, first.value, maxPolls(env.deployment));
  return watched.needsQuorum ? source.confirmed() : answered(source);
}

class StateWatch implements Source {
  readonly from: string;
  first: EventBatch;
  readonly #members: Members;
  readonly #poller: Poller;
  readonly #watched: Watched;
  readonly #backlog = new Backlog();
  #revision = 0;
  #pollsLeft: number;
  /** From this time on the hub counts as cut off. Null while it is confirmed. */
  #cutOffAt: Millis | null = Date.now() + CONFIRM_WITHIN_MS / 2;

  constructor(members: Members, poller: Poller, watched: Watched, first: Page, polls: number) {
    this.#pollsLeft = polls;
    this.#members = members;
    this.#poller = poller;
    this.#watched = watched;
    this.from = String(watched.since);
    this.first = this.#take(first);
  }

  /** Refuses the watch at a hub that is cut off, so that the client's request fails over. */
  async confirmed(): Promise<Reply<Source>> {
    if (this.#cutOffAt === null || this.first.told.length > 0) return answered(this);
    const reply = await this.next();
    if (!reply?.ok) return reply ?? this.#noQuorum();
    this.first = reply.value;
    return this.#cutOffAt === null || this.first.told.length > 0 ? answered(this) : this.#noQuorum();
  }

  lag(): WatchStatus["reason"] {
    if (this.#cutOffAt !== null) return Date.now() >= this.#cutOffAt ? "cut_off" : "behind";
    return this.#backlog.isLasting ? "behind" : undefined;
  }

  async next(): Promise<Reply<EventBatch> | null> {
    if (--this.#pollsLeft < 0) return null;
    const cutOffAt = this.#cutOffAt;
    if (this.#watched.needsQuorum && cutOffAt !== null && Date.now() > cutOffAt + ELECTION_MS) return this.#noQuorum();
    // After a backlog the hub must answer at once, even if the rest of it concerns other keys.
    const isSettled = cutOffAt === null && !this.#backlog.isLasting;
    const reply = await this.#members.ask((hub) => this.#poller.wait(hub, this.#revision, isSettled));
    if (reply?.ok) return answered(this.#take(reply.value));
    if (reply?.problem.code !== OVERLOADED) return reply;
    // The writes of others must not end this watch (WATCH-2).
    this.#backlog.note(true);
    await sleep(OVERLOAD_PAUSE_MS);
    return answered({ told: [], position: String(this.#revision) });
  }

  cancel(): void {
    this.#poller.cancel();
  }

  #take({ batch, revision, confirmed = true, more = false }: Page): EventBatch {
    this.#revision = revision;
    this.#cutOffAt = confirmed ? null : (this.#cutOffAt ?? Date.now());
    if (confirmed) this.#backlog.note(more);
    else this.#backlog.reset();
    return batch;
  }

  #noQuorum(): Refusal {
    const { group } = this.#watched;
    const detail = `This region does not reach a quorum of group ${group}, so the watch would not be current. Resume at another edge, or add status=1 to wait here.`;
    return refused(503, "no_quorum", detail, { group });
  }
}

/** The hubs that a watch can ask, starting with the one that replied last. */
class Members {
  #order: readonly HubId[];

  constructor(order: readonly HubId[]) {
    this.#order = order;
  }

  /** Returns the reply of the first hub that is reachable, has not left, and has the changes. */
  async ask<Result extends Reply | null>(askAt: (hub: HubId) => Promise<Result>): Promise<Result | Refusal> {
    let refusal: Result | null = null;
    for (const hub of this.#order) {
      const reply = await askAt(hub);
      if (reply && isHubAway(reply)) refusal ??= reply;
      // A hub that has caught up from a snapshot knows less of the past than the others.
      else if (reply && !reply.ok && reply.problem.code === "compacted") refusal = reply;
      else {
        if (refusal) this.#order = [hub, ...this.#order.filter((other) => other !== hub)];
        return reply;
      }
    }
    return refusal ?? refused(503, "hub_unreachable", "No hub is available for this request.");
  }
}
