/** Fetches the latest changes outside the slots, for reads that must see everything that the hub has. */
import { within } from "../../../lib/waits.ts";
import type { Hubs } from "../hub-client/index.ts";
import type { Replica } from "./replica.ts";
import type { HubClient, Sources } from "./sources.ts";
import { PATIENCE_MS } from "./syncer.ts";

export class MirrorConfirmation {
  readonly #replica: Replica;
  readonly #sources: Sources;
  #latest: Promise<boolean> | null = null;

  constructor(replica: Replica, sources: Sources) {
    this.#replica = replica;
    this.#sources = sources;
  }

  /**
   * Returns whether the mirror and the revocations are now current. Concurrent requests share one call, so that their
   * number does not add to the hub's load.
   */
  async confirm({ hubs, keep }: HubClient): Promise<boolean> {
    // The hub may have answered an earlier call before this request arrived, so only a later one counts.
    const earlier = this.#latest;
    if (earlier) await within(PATIENCE_MS, earlier);
    if (this.#latest === null || this.#latest === earlier) {
      this.#latest = this.#call(hubs);
      keep(this.#latest);
    }
    return (await within(PATIENCE_MS, this.#latest)) ?? false;
  }

  async #call(hubs: Hubs): Promise<boolean> {
    const { catalog } = this.#replica;
    const { hubId, isLoading } = catalog;
    if (hubId === null || isLoading || !this.#sources.isOwn(hubId)) return false;
    const { request, apply } = catalog.beginUpdate();
    const { reply } = await hubs.askAt(hubId, { kind: "mirror", ...request });
    // Leave snapshots to the sync, which prefers a hub that has caught up.
    return (
      reply.ok &&
      reply.value.whole === null &&
      apply(reply.value) &&
      reply.value.revocations === this.#replica.fingerprint
    );
  }
}
