/** One client's watch on strong keys. It finds a member of the group, and fails over to the others. */
import { answered, type Refusal, type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { GroupId, HubId } from "../../../hub-core/base/types.ts";
import { groupUnknown, type HubContext, handOn, hostedMembers, membersOf, redirectOf } from "../../hub-client/index.ts";
import { isHubAway, MARGIN_MS, Poller } from "../../isolate/watch/shared-polls.ts";
import type { Source } from "../../isolate/watch/source.ts";
import type { Call } from "../../pipeline/edge-env.ts";

/** End the stream before the platform's limit of 1,000 subrequests. The client reconnects. */
const MAX_POLLS = 500;
const MAX_EDGES = 2;

interface Watched {
  readonly group: GroupId;
  readonly prefix: string;
  /** The revision to resume after. Null starts at the present. */
  readonly since: number | null;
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
  const { deployment, hubs, handover } = c.env;
  let refusal: Refusal | null = null;
  let tries = 0;
  for await (const member of membersOf(group, deployment, hubs)) {
    const answer = await handOn(c, member, handover.redirects);
    if (answer instanceof Response) return answer;
    refusal ??= answer;
    if (++tries === MAX_EDGES) break;
  }
  return refusal ?? (await groupUnknown(group, deployment, hubs));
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
  let { revision } = first.value;
  let polls = 0;
  return answered({
    from: String(from),
    first: first.value.batch,
    next: async () => {
      if (++polls > MAX_POLLS) return null;
      const reply = await members.ask((hub) => poller.wait(hub, revision));
      if (!reply?.ok) return reply;
      revision = reply.value.revision;
      return answered(reply.value.batch);
    },
    cancel: () => poller.cancel(),
  });
}

/** The hubs that a watch can ask, starting with the one that replied last. */
class Members {
  #order: readonly HubId[];

  constructor(order: readonly HubId[]) {
    this.#order = order;
  }

  /** Returns the reply of the first hub that is reachable and has not left. */
  async ask<Result extends Reply | null>(askAt: (hub: HubId) => Promise<Result>): Promise<Result | Refusal> {
    let refusal: Result | null = null;
    for (const hub of this.#order) {
      const reply = await askAt(hub);
      if (reply && isHubAway(reply)) refusal ??= reply;
      else {
        if (refusal) this.#order = [hub, ...this.#order.filter((other) => other !== hub)];
        return reply;
      }
    }
    return refusal ?? refused(503, "hub_unreachable", "No hub is available for this request.");
  }
}
