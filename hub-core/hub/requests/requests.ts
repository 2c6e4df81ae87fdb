/** Requests from an edge to a hub. Each state machine defines its own requests and answers. */

import type { AuditFilter, AuditPage } from "../../admin/audit/query.ts";
import type { LogRepairAnswers, LogRepairRequest } from "../../admin/group-logs/log-repair.ts";
import type { Caller } from "../../base/caller.ts";
import type { Namespaces } from "../../base/namespaces.ts";
import type { Reply } from "../../base/problem.ts";
import type { LogPage, LogQuery } from "../../base/telemetry/log-events.ts";
import type { MetricsSnapshot } from "../../base/telemetry/metrics.ts";
import type { DurationMs, GroupId, HubId, RegionId } from "../../base/types.ts";
import type { MirrorRequest } from "../../catalog/mirror/index.ts";
import type { RegistryAnswers, RegistryRequest } from "../../catalog/registry/index.ts";
import type { DecisionAnswer, MadeDecision } from "../../catalog/replay/index.ts";
import type { RoutingAnswers, RoutingRequest } from "../../catalog/routing/index.ts";
import type { ConsensusAnswers, ConsensusRequest } from "../../protocols/consensus/index.ts";
import type { GossipAnswers, GossipRequest } from "../../protocols/gossip/index.ts";
import type { StateAnswers, StateRequest } from "../../protocols/state/index.ts";
import type { ActiveAnswers, ActiveRequest } from "../../sites/active/requests.ts";
import type { SitesAnswers, SitesRequest } from "../../sites/apply/requests.ts";
import type { CanaryAnswers, CanaryRequest } from "../../sites/canary/index.ts";
import type { DnsAnswers, DnsRequest } from "../../sites/dns/answers.ts";
import type { IncidentAnswers, IncidentEnd, IncidentRequest } from "../../sites/incidents/index.ts";
import type { NotificationAnswers, NotificationRequest } from "../../sites/notifications/index.ts";
import type { UseView } from "../../sites/traffic/cluster-use.ts";
import type { TrafficPart, TrafficQuery } from "../../sites/traffic/parts.ts";
import type { RequestQuery, RequestsPart } from "../../sites/traffic/request-list.ts";
import type { Departed, Departing } from "../departure.ts";
import type { DrainAnswer } from "../draining.ts";
import type { Circumstances } from "../loss-watch.ts";
import type { ConfigAnswer } from "../reports/config-view.ts";
import type { GroupList } from "../reports/group-list.ts";
import type { Health } from "../reports/health.ts";
import type { HubStatus } from "../reports/status.ts";
import type { CatalogUpdate, SyncAnswer, SyncRequest } from "./edge-sync.ts";

export type Request =
  | ActiveRequest
  | CanaryRequest
  | ConsensusRequest
  | GossipRequest
  | IncidentEnd
  | IncidentRequest
  | LogRepairRequest
  | NotificationRequest
  | DnsRequest
  | RegistryRequest
  | RoutingRequest
  | StateRequest
  | SitesRequest
  | HubRequest;

export type RequestKind = Request["kind"];

interface Answers
  extends ActiveAnswers,
    ConsensusAnswers,
    CanaryAnswers,
    GossipAnswers,
    IncidentAnswers,
    LogRepairAnswers,
    NotificationAnswers,
    DnsAnswers,
    RegistryAnswers,
    RoutingAnswers,
    StateAnswers,
    SitesAnswers,
    HubAnswers {}

/** The value of a successful reply. This line does not compile while a request kind has no answer type. */
export type AnswerTo<Kind extends RequestKind> = Answers[Kind];
export type ReplyTo<Kind extends RequestKind> = Reply<AnswerTo<Kind>>;

/**
 * The request of one kind. It is an intersection, so that the compiler can infer `Kind` from an argument and still
 * reject unknown fields.
 */
export type RequestOf<Kind extends RequestKind> = Request & { readonly kind: Kind };

/** A request as the edge sends it. Edges of older builds omit the caller. */
export type Question = Request & { readonly caller?: Caller };

/** Requests about the hub as a whole. */
export type HubRequest =
  | { readonly kind: "health" }
  | { readonly kind: "status" }
  | { readonly kind: "metrics"; readonly within?: Namespaces }
  /** Reads traffic and uptime. The core returns what is `Unstored`, which the runner completes to a `TrafficPart`. */
  | { readonly kind: "traffic-read"; readonly query: TrafficQuery }
  | { readonly kind: "cluster-use"; readonly clusterId: string }
  | { readonly kind: "requests-read"; readonly query: RequestQuery }
  /** Returns catalog changes for an edge's mirror. With `waitMs` it is a long poll. */
  | ({ readonly kind: "mirror"; readonly waitMs?: DurationMs; readonly forSimulation?: boolean } & MirrorRequest)
  /** Ends a waiting `state-watch` with an empty result, because its client is gone. */
  | { readonly kind: "watch-cancel"; readonly group: GroupId; readonly watchId: string }
  | ({ readonly kind: "edge-sync" } & SyncRequest)
  /** Reports routing decisions that an edge made from its mirror, so that they can be replayed. */
  | { readonly kind: "decisions-made"; readonly decisions: readonly MadeDecision[] }
  | { readonly kind: "decision-get"; readonly decisionId: string }
  | { readonly kind: "decision-replay"; readonly decisionId: string }
  /** Returns the effective configuration. */
  | { readonly kind: "config" }
  /** Makes the hub hand over its duties and accept no new ones. */
  | { readonly kind: "drain"; readonly idempotencyKey?: string | undefined }
  | { readonly kind: "undrain"; readonly idempotencyKey?: string | undefined }
  /** Makes the hub leave the federation within `withinMs`. */
  | {
      readonly kind: "shutdown";
      readonly withinMs?: DurationMs;
      readonly keepsDrain?: boolean;
      readonly keepsQuorum?: boolean;
      readonly idempotencyKey?: string | undefined;
    }
  /** Lists audit records, newest first. The runner adds the hub's own archive to the page. */
  | ({ readonly kind: "audit-list" } & AuditFilter)
  /** Writes one audit record for an edge operation that takes several hub requests, or none. Returns null. */
  | { readonly kind: "audit-note"; readonly action: NotedAction; readonly target: string }
  /**
   * Reads recent log lines. The core only authorizes the caller and returns null. The runner, which stores the lines,
   * replaces that with a `LogPage`.
   */
  | ({ readonly kind: "log-read" } & LogQuery)
  | { readonly kind: "group-list" }
  /** Returns a hub's region and address, or 404 `hub_unknown`. */
  | { readonly kind: "locate"; readonly hubId: HubId };

interface HubAnswers {
  health: Health;
  status: HubStatus;
  metrics: MetricsSnapshot;
  "traffic-read": TrafficPart;
  "cluster-use": UseView;
  "requests-read": RequestsPart;
  mirror: CatalogUpdate & Partial<Circumstances>;
  "watch-cancel": null;
  "edge-sync": SyncAnswer;
  "decisions-made": null;
  "decision-get": DecisionAnswer;
  "decision-replay": RoutingAnswers["route"];
  config: ConfigAnswer;
  drain: DrainAnswer;
  undrain: DrainAnswer;
  shutdown: Departing | Departed;
  "audit-list": AuditPage;
  "audit-note": null;
  "log-read": LogPage;
  locate: HubLocation;
  "group-list": GroupList;
}

export type NotedAction = "backup" | "restore" | "introduce" | "refused";

export interface HubLocation {
  readonly hub_id: HubId;
  readonly region: RegionId;
  /** The hub's advertised base URL. */
  readonly address: string;
}
