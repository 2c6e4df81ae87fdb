/** Per-request dependencies of the route handlers. */
import type { Deployment, Env } from "../durable-objects/deployment/index.ts";
import type { ClusterId, HubId } from "../hub-core/common/types.ts";
import type { Caller, Request as HubRequest } from "../hub-core/hub/index.ts";
import type { Position, RouteQuestion } from "../hub-core/routing/index.ts";
import type { TokenKeys } from "./auth/index.ts";
import type { BodyVariables } from "./http/index.ts";
import type { Handover, Handovers, Hubs, OtherRegions } from "./hubs/index.ts";
import type { PlaceFinder } from "./position/index.ts";
import type { Decided, Held } from "./routing/edge-router.ts";
import type { Telemetry } from "./telemetry/index.ts";
import type { CatalogFeeds } from "./watch/catalog/feeds.ts";

export interface EdgeBindings {
  readonly deployment: Deployment;
  /** Anonymous until the route's middleware has verified a token. */
  caller: Caller;
  /** Id of the routing decision made for this request. */
  decisionId?: string | null;
  readonly hubs: Hubs;
  readonly telemetry: Telemetry;
  /** Flushes this isolate's metrics to a hub of this region. */
  readonly handInCounts: () => Promise<void>;
  /** The hub named by a `/hubs/{id}` path prefix, if any. */
  readonly addressed: HubId | null;
  /** Forwarding metadata from the previous edge. `FROM_CLIENT` if the request was not forwarded. */
  readonly handover: Handover;
  readonly handovers: Handovers;
  /** Fallback for requests while this region's hubs are still starting. */
  readonly otherRegions: OtherRegions;
  /** Makes routing decisions from this isolate's catalog mirror. If null, every decision is made by a hub. */
  readonly decider: ((question: RouteQuestion) => Promise<Decided | null>) | null;
  /** The mirror that `decider` uses, for DNS. Null if no hub has sent one. */
  readonly mirrored: () => Promise<Held | null>;
  /** Catalog change feeds, shared by all watchers in this isolate. */
  readonly catalogFeeds: CatalogFeeds;
  /** Reports an unreachable cluster to its hub, which checks it at once. */
  readonly doubt: (cluster: ClusterId, owner: HubId) => void;
  /** Sends a request to a hub of this region in the background. */
  readonly tell: (question: HubRequest) => void;
  /** Flushes this isolate's buffered routing decisions to the hubs. */
  readonly tellDecisions: () => Promise<void>;
  /** The client's position according to IP geolocation. */
  readonly network: Position;
  readonly findPlace: PlaceFinder;
  /** The binding through which the proxy reaches clusters. Null means the global `fetch`. */
  readonly clusters: Fetcher | null;
  /** The console's static files, or null if they were not deployed. */
  readonly assets: Env["ASSETS"] | null;
  /** Keys that verify user tokens. */
  readonly tokenKeys: TokenKeys;
  /** Keys that sign and verify peer tokens. If empty, all peers are rejected. */
  readonly peerKeys: readonly string[];
}

export interface EdgeEnv {
  Bindings: EdgeBindings;
  Variables: BodyVariables;
}
