/** What an edge may ask of a hub. Each area's requests and answers are defined by the machine that answers them. */
import type { LogQuery } from "../../common/log-events.ts";
import type { Namespaces } from "../../common/namespaces.ts";
import type { DurationMs, HubId, Millis, RegionId } from "../../common/types.ts";
import type { ConsensusRequest } from "../../consensus/index.ts";
import type { GossipRequest } from "../../gossip/index.ts";
import type { MirrorRequest } from "../../mirror/index.ts";
import type { RegistryRequest } from "../../registry/index.ts";
import type { MadeDecision } from "../../replay/index.ts";
import type { RoutingRequest } from "../../routing/index.ts";
import type { StateRequest } from "../../state/index.ts";

export type Request = ConsensusRequest | GossipRequest | RegistryRequest | RoutingRequest | StateRequest | HubRequest;

/** Who asks, as the edge found out. */
export interface Caller {
  /** Empty: anyone. */
  readonly subject: string;
  readonly role: "viewer" | "operator" | "admin" | null;
  /** Of their token: `jti` and `iat`, where it says them. */
  readonly tokenId: string | null;
  readonly issuedAt: Millis | null;
  /** Whose clusters and keys it may read and change. An edge of an older build does not say. */
  readonly namespaces?: Namespaces;
  readonly requestId: string;
  /** W3C `traceparent`. */
  readonly trace: string | null;
}

/** As an edge sends it. One of an older build does not say who asks. */
export type Question = Request & { readonly caller?: Caller };

/** Answered by the hub itself, from all its machines. */
export type HubRequest =
  | { readonly kind: "health" }
  | { readonly kind: "status" }
  | { readonly kind: "metrics" }
  /** For an edge that decides itself, at once; or, `waitMs`, for one that is watched through, when there is news: `MirrorAnswer`. */
  | ({ readonly kind: "mirror"; readonly waitMs?: DurationMs } & MirrorRequest)
  /** By an edge, from the catalog that it mirrors. */
  | { readonly kind: "decisions-made"; readonly decisions: readonly MadeDecision[] }
  | { readonly kind: "decision-get"; readonly decisionId: string }
  | { readonly kind: "decision-replay"; readonly decisionId: string }
  /** As it is in force: `ConfigAnswer`. */
  | { readonly kind: "config" }
  /** Hand over all duties, and take none: `DrainAnswer`. */
  | { readonly kind: "drain"; readonly idempotencyKey?: string | undefined }
  | { readonly kind: "undrain"; readonly idempotencyKey?: string | undefined }
  /** Leave the federation, within that time: `Departing`, then `Departed`. */
  | {
      readonly kind: "shutdown";
      readonly withinMs?: DurationMs;
      readonly keepsDrain?: boolean;
      readonly idempotencyKey?: string | undefined;
    }
  /** Who changed what, newest first: `AuditPage`. */
  | ({ readonly kind: "audit-list" } & AuditFilter)
  /** What the edge does by way of several questions, or of none, is one change: `null`. */
  | { readonly kind: "audit-note"; readonly action: NotedAction; readonly target: string }
  /** The hub only checks the caller, and answers `null`. The runner keeps the lines, and answers with a `LogPage`. */
  | ({ readonly kind: "log-read" } & LogQuery)
  /** Where a hub is, as far as anyone here knows: `HubLocation`, or 404 `hub_unknown`. */
  | { readonly kind: "locate"; readonly hubId: HubId };

export type NotedAction = "backup" | "restore" | "introduce" | "refused";

export interface AuditFilter {
  readonly subject?: string | undefined;
  /** Or what it begins with, up to a dot. */
  readonly action?: string | undefined;
  readonly target?: string | undefined;
  readonly hub?: HubId | undefined;
  readonly since?: Millis | undefined;
  readonly cursor?: string | undefined;
  readonly limit?: number | undefined;
}

export interface HubLocation {
  readonly hub_id: HubId;
  readonly region: RegionId;
  /** Base URL of the edge in front of it, as it says itself. */
  readonly address: string;
}
