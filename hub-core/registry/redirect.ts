/** A write that another hub has to answer: the edge sends it on. */

import type { HubView } from "../common/catalog-view.ts";
import type { Reply } from "../common/problem.ts";
import { refused } from "../common/problem.ts";
import type { ClusterId, DurationMs, HubId, Millis } from "../common/types.ts";

export function redirect(hub: HubView): Reply {
  const detail = `Ask ${hub.hubId}, which owns the cluster or is the nearest hub with room.`;
  return refused(421, "redirect", detail, { hub_id: hub.hubId, region: hub.region });
}

/** The hub that the reply leads to; null when it is no redirect. */
export function redirectedTo(reply: Reply): HubId | null {
  if (reply.ok || reply.problem.code !== "redirect") return null;
  const to = reply.problem.extra?.hub_id;
  return typeof to === "string" ? to : null;
}

// Clusters whose registration this hub has just sent on to another: until gossip brings their record, who asks here for them is
// sent after it. An answer to the registration may overtake the news of it.

/** News from anywhere is here by then, or its hub is in trouble. */
const REMEMBERED_MS: DurationMs = 10_000;
const MAX_SENT_ON = 1_000;

export class RecentRedirects {
  /** Oldest first. */
  readonly #redirects = new Map<ClusterId, { readonly reply: Reply; readonly at: Millis }>();

  note(clusterId: ClusterId, reply: Reply, now: Millis): void {
    this.#redirects.delete(clusterId);
    this.#redirects.set(clusterId, { reply, at: now });
    for (const [oldest, { at }] of this.#redirects) {
      if (this.#redirects.size <= MAX_SENT_ON && now - at < REMEMBERED_MS) break;
      this.#redirects.delete(oldest);
    }
  }

  find(clusterId: ClusterId, now: Millis): Reply | undefined {
    const sent = this.#redirects.get(clusterId);
    return sent && now - sent.at < REMEMBERED_MS ? sent.reply : undefined;
  }
}
