/** Periodically measures the round-trip time and utilisation of all links, and checks whether the hub is cut off. */
import { Beat } from "../base/time/beat.ts";
import type { Millis } from "../base/types.ts";
import { LinkLoad, measureEvery } from "../protocols/links/index.ts";
import { cutOffSince } from "./cut-off.ts";
import type { StepContext } from "./effects.ts";
import type { Hub } from "./hub.ts";

type LinkMonitorParts = Pick<Hub, "config" | "find" | "groupFor" | "groupLookup" | "groups" | "links" | "registry">;

/** A tick that is this late indicates that the hub was paused. */
const LATE_MS = 1_000;

export class LinkMonitor {
  readonly #hub: LinkMonitorParts;
  readonly #load = new LinkLoad();
  readonly #beat: Beat;
  #nextAt: Millis;

  constructor(hub: LinkMonitorParts, now: Millis) {
    const { membership, network } = hub.config;
    this.#hub = hub;
    this.#beat = new Beat(network.restMs);
    this.#nextAt = this.#beat.from(now + measureEvery(membership));
  }

  nextDeadline(): Millis {
    return this.#nextAt;
  }

  tick(ctx: StepContext): void {
    const { now } = ctx;
    const { membership, gossip } = this.#hub.config;
    const since = cutOffSince(this.#hub.groups, membership, now);
    // After a pause, silence proves nothing, because messages may still be waiting to be read.
    if (now - this.#nextAt <= LATE_MS) this.#hub.registry.selfRecords.setCutOff(since, ctx);
    // Check more often while cut off, so that the recovery is published quickly.
    this.#nextAt = this.#beat.from(now + (since === null ? measureEvery(membership) : membership.probeIntervalMs));
    const quality = (peer: string) => this.#hub.groupLookup.groupOfPeer(peer)?.membership.linkQuality(peer);
    const links = this.#hub.links.greeted();
    const measured = this.#load.measure(links, gossip.maxInFlightBytes, quality, now);
    for (const { peer, rttMs } of measured) {
      const other = this.#hub.find(peer);
      if (other) this.#hub.groupFor(other)?.gossip.peerUpdated({ hubId: peer, region: other.region, rttMs });
    }
    // The record has its own window of samples, and a second one would delay the news of a slow link.
    const latest = measured.map((link) => ({ ...link, rttMs: quality(link.peer)?.latestMs ?? link.rttMs }));
    this.#hub.registry.selfRecords.setLinks(latest, ctx, measured.length < links.length);
    excuseFormer(this.#hub, ctx);
  }
}

/** Stops redialling failed acting coordinators whose records no longer claim that role. */
function excuseFormer({ groups, registry }: Pick<Hub, "groups" | "registry">, ctx: StepContext): void {
  for (const { membership } of groups) {
    for (const { identity, state, standsIn } of membership.members()) {
      if (state !== "failed" || !standsIn) continue;
      const leads = registry.catalog.hub(identity.hubId)?.record?.leads ?? [];
      if (!leads.some(({ parent }) => parent === standsIn.parent)) membership.excuse(identity.hubId, ctx);
    }
  }
}
