/** The one periodic call of an edge isolate. It delivers the isolate's reports, and returns catalog changes and the next slot. */
import type { Splits } from "../../base/config/index.ts";
import type { Counts } from "../../base/telemetry/metrics.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import type { MirrorAnswer, MirrorRequest } from "../../catalog/mirror/index.ts";
import type { MadeDecision } from "../../catalog/replay/index.ts";
import type { RevokedKeys } from "../../protocols/reserved-keys/revocations.ts";
import type { AllRules } from "../../sites/store/declarations.ts";
import type { TrafficBatch } from "../../sites/traffic/batches.ts";
import type { Caution } from "../../sites/traffic/samples.ts";
import type { Hub } from "../hub.ts";
import { countedOf } from "../incidents.ts";

export interface SyncRequest {
  readonly counts: Counts;
  readonly decisions: readonly MadeDecision[];
  readonly traffic?: TrafficBatch | undefined;
  /** Null if the isolate makes no routing decisions. */
  readonly mirror: MirrorRequest | null;
  readonly revokedDigest: RevokedKeys["digest"] | null;
  /** Edges of older builds omit it, and get no rules. */
  readonly rulesDigest?: AllRules["digest"] | null;
}

export interface CatalogUpdate extends MirrorAnswer {
  readonly synced: boolean;
  readonly splits?: Splits;
  /** The fingerprint of the token revocations. Older hubs send it only in a long poll. */
  readonly revocations?: number;
  /** The digest of the sites' rules, and whether this catalog has their clusters. Older hubs omit it. */
  readonly sites?: { readonly digest: AllRules["digest"]; readonly isComplete: boolean };
}

export interface SyncAnswer {
  readonly catalog: CatalogUpdate | null;
  /** Null if the isolate already has the current list. */
  readonly revoked: RevokedKeys | null;
  /** The rules of all sites, which contain secrets. Absent if the isolate has them. */
  readonly rules?: AllRules;
  /** Absent if there are none. */
  readonly cautions?: readonly Caution[];
  /** The isolate must not call again before this time has passed. */
  readonly wait_ms: DurationMs;
}

export type CatalogParts = Pick<Hub, "canaries" | "catchUp" | "decided" | "decisions" | "declarations" | "registry">;

export function syncEdge(
  hub: CatalogParts &
    Pick<Hub, "incidents" | "lossWatch" | "metrics" | "mirror" | "pacer" | "passiveHealth" | "traffic">,
  request: SyncRequest,
  now: Millis,
): SyncAnswer {
  hub.metrics.absorb(request.counts);
  hub.decided.add(request.decisions);
  const rows = hub.traffic.receive(request.traffic, now);
  hub.incidents.counted(countedOf(rows, now), now);
  // A sample that arrives twice replaces itself.
  const samples = request.traffic?.samples ?? [];
  hub.passiveHealth.sampled(samples, now);
  const cautions = hub.passiveHealth.cautions(now);
  hub.canaries.sampled(samples, now);
  hub.canaries.counted(rows, now);
  hub.lossWatch.counted(rows, now);
  const listed = hub.decisions.revocations.listed(now);
  const catalog = request.mirror && catalogUpdate(hub, hub.mirror.since(request.mirror), now);
  const { rules } = hub.declarations;
  const lacksRules = catalog !== null && request.rulesDigest !== undefined && request.rulesDigest !== rules.digest;
  return {
    catalog,
    ...(cautions.length > 0 && { cautions }),
    ...(lacksRules && { rules }),
    revoked: request.mirror === null || request.revokedDigest === listed.digest ? null : listed,
    wait_ms: hub.pacer.reserveSync(now, catalog !== null && beginsSnapshot(catalog)),
  };
}

function beginsSnapshot({ whole, part }: MirrorAnswer): boolean {
  return whole !== null && (part?.number ?? 0) === 0;
}

export function catalogUpdate(hub: CatalogParts, answer: MirrorAnswer, now: Millis): CatalogUpdate {
  // Retain this catalog version for replay, because the edge will route with it.
  hub.decided.mark();
  const { fingerprint: revocations } = hub.decisions.revocations;
  const sites = { digest: hub.declarations.rules.digest, isComplete: hub.registry.declared.isComplete(now) };
  return { ...answer, synced: hub.catchUp.done(now), splits: hub.canaries.splits, revocations, sites };
}
