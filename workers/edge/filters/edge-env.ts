/** Per-request dependencies of the route handlers. */

import type { Env } from "../../../durable-objects/deployment/index.ts";
import type { ClusterId, DurationMs, HubId } from "../../../hub-core/base/types.ts";
import type { CallerReport, RouteQuestion } from "../../../hub-core/catalog/routing/index.ts";
import type { IsolateClock } from "../../../lib/isolate-clock.ts";
import type { Awaitable } from "../../base/awaitable.ts";
import type { PlaceFinder } from "../../base/position/index.ts";
import type { ContextWith, HubAccess } from "../hub-client/index.ts";
import type { EdgePaths } from "../isolate/edge-paths.ts";
import type { Decided } from "../isolate/edge-router.ts";
import type { FeatureState } from "../isolate/feature-state.ts";
import type { CatalogFeeds } from "../isolate/watch/feeds.ts";
import type { SharedPolls } from "../isolate/watch/shared-polls.ts";
import type { CheckedMirror, Held, HubClient, HubSync } from "../replica/index.ts";
import type { TokenKeys } from "./auth/index.ts";
import type { BodyVariables } from "./http/index.ts";

/** Sends the isolate's observations to hubs. */
export interface Reporter {
  /** Reports an unreachable cluster to its owner in the background. The owner then checks it immediately. */
  unreachable(cluster: ClusterId, owner: HubId): void;
  pathsMeasured(report: CallerReport): void;
  /** Sends buffered metrics now, for a request that is about to read them. */
  flushCounts(): Promise<void>;
  flushDecisions(): Promise<void>;
}

export interface RoutingAccess extends HubAccess {
  /** Makes routing decisions from this isolate's catalog mirror. If null, every decision is made by a hub. */
  readonly decider: ((question: RouteQuestion) => Awaitable<Decided | null>) | null;
  /** The mirror that `decider` uses, once it has the service, or else all services. Null if no hub has sent them. */
  readonly mirrored: (service?: string) => Promise<Held | null>;
  readonly feature: FeatureState | null;
  /** Reaches this region's hubs on behalf of the isolate, not of the caller. */
  readonly client: HubClient;
  /** Id of the routing decision made for this request. */
  decisionId?: string | null;
}

/**
 * Route handlers receive all of this. The functions that they call take only the part that they use. A spread does not
 * copy `hubs`, `network` and `reporter`, because they are getters.
 */
export interface EdgeBindings extends RoutingAccess {
  /** The mirror after a sync, unless the last one was too recent or the hub is slow. */
  synced(): Promise<Held | null>;
  /**
   * The whole mirror, with the verdict on the caller's token. With `maxAgeMs`, it has everything that its hub had that long
   * ago, and is null if that cannot be confirmed soon.
   */
  checkedMirror(maxAgeMs: DurationMs | null): Awaitable<CheckedMirror>;
  readonly sync: HubSync;
  /** Catalog change feeds, shared by all watchers in this isolate. */
  readonly catalogFeeds: CatalogFeeds;
  readonly sharedPolls: SharedPolls;
  readonly reporter: Reporter;
  readonly paths: EdgePaths;
  /** Lets work go on after the response. */
  readonly keep: (work: Promise<unknown>) => void;
  readonly clock: IsolateClock;
  readonly findPlace: PlaceFinder;
  /** The binding through which the proxy reaches clusters. Null means the global `fetch`. */
  readonly clusters: Fetcher | null;
  /** A node's `network.trusted_proxies`, with spaces between the entries. */
  readonly trustedProxies: string;
  /** The gateway's address for agents. */
  readonly tunnelUrl: string | null;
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

export type Call = ContextWith<EdgeBindings>;
