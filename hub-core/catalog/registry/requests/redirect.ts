/** Replies that make the edge forward a write to another hub. */
import type { HubView } from "../../../base/machine/catalog-view.ts";
import { type Refusal, type Reply, refused } from "../../../base/problem.ts";
import type { Drops } from "../../../base/telemetry/drops.ts";
import type { ClusterId, DurationMs, HubId, Millis } from "../../../base/types.ts";

export function redirect(hub: HubView): Refusal {
  const detail = `Ask ${hub.hubId}, which owns the cluster or is the nearest hub with room.`;
  return refused(421, "redirect", detail, { hub_id: hub.hubId, region: hub.region });
}

/** Returns the redirect's target hub, or null if the reply is not a redirect. */
export function redirectedTo(reply: Reply): HubId | null {
  if (reply.ok || reply.problem.code !== "redirect") return null;
  const to = reply.problem.extra?.hub_id;
  return typeof to === "string" ? to : null;
}

// Remembers where registrations were redirected. A client's next request can arrive before gossip delivers the
// cluster's record, and is then redirected to the same hub.

/** Gossip normally delivers the cluster's record within this time. */
const NEEDED_MS: DurationMs = 10_000;
/** Slow hubs may need longer, both to answer the registration and to spread it. */
const REMEMBERED_MS: DurationMs = 30_000;
const MAX_REDIRECTS = 1_000;

export class RecentRedirects {
  /** Redirects in insertion order, oldest first. */
  readonly #redirects = new Map<ClusterId, { readonly to: HubId; readonly at: Millis }>();

  note(clusterId: ClusterId, to: HubId, now: Millis, drops: Drops): void {
    this.#redirects.delete(clusterId);
    this.#redirects.set(clusterId, { to, at: now });
    for (const [oldest, { at }] of this.#redirects) {
      if (this.#redirects.size <= MAX_REDIRECTS && now - at < REMEMBERED_MS) break;
      if (now - at < NEEDED_MS) drops.dropped("redirects");
      this.#redirects.delete(oldest);
    }
  }

  forget(clusterId: ClusterId): void {
    this.#redirects.delete(clusterId);
  }

  find(clusterId: ClusterId, now: Millis): HubId | undefined {
    const sent = this.#redirects.get(clusterId);
    return sent && now - sent.at < REMEMBERED_MS ? sent.to : undefined;
  }
}
