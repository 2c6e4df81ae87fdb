/** A feature's state in one isolate, as far as the federation's routes and the proxy use it. */
import type { Deployment, Env } from "../../../durable-objects/deployment/index.ts";
import type { Settings } from "../../../hub-core/base/config/index.ts";
import type { ClusterId, DurationMs } from "../../../hub-core/base/types.ts";
import type { RouteQuestion } from "../../../hub-core/catalog/routing/index.ts";
import type { IsolateClock } from "../../../lib/isolate-clock.ts";
import type { Trail } from "../../../lib/proxy/trail.ts";
import type { LeaseKeeper, LeaseSource, ValidLease } from "../../../lib/single-active/lease-keeper.ts";
import type { HubExchange } from "../../../lib/visit/source.ts";
import type { DeclaredService, ServiceAccess } from "../../../lib/visit/visit.ts";
import type { HubClient, SyncPart } from "../replica/index.ts";

export type StateOf = (env: Env, deployment: Deployment, clock: IsolateClock) => FeatureState;

export interface FeatureState extends SyncPart, HubExchange {
  /** Null until a sync has brought them. */
  readonly rules: RulesOfServices | null;
  leases(client: HubClient): ServiceLeases;
  /** The proxy has answered a request. */
  proxied(request: Proxied): void;
  /** The proxy has answered a visit, whether or not it is in the traffic figures. */
  visited(visit: Visited): void;
}

/** The services that differ from the federation's settings. */
export interface RulesOfServices {
  /** Changes with the rules. */
  readonly digest: string;
  readonly namespaces: readonly string[];
  /** The longest timeout of any service. */
  readonly timeoutMs: DurationMs;
  /** The services whose routes need a lease, by namespace. */
  readonly singleActive: ReadonlyMap<string, ReadonlySet<string>>;
  isSingleActive(namespace: string | null, service: string): boolean;
  /** True if the name could be the last or the next one of such a service. */
  mayBeRenamed(namespace: string | null, service: string): boolean;
  /** Undefined if no sites file declares the service. */
  declared(namespace: string, service: string): (DeclaredService & ServiceAccess) | undefined;
  /** Signs the affinity cookies of the namespace's services. */
  cookieKey(namespace: string): string | undefined;
  /** The proxy's settings with the service's own limits, if it has any. */
  proxySettings(namespace: string, service: string, proxy: Settings["proxy"]): ServiceProxySettings | undefined;
}

export type ServiceProxySettings = Settings["proxy"] & { readonly retriesWithCredentials: boolean };

export interface ServiceLeases {
  readonly keeper: LeaseKeeper;
  /** Waits during a change. Returns null if the active cluster is unknown. */
  wait(name: Pick<RouteQuestion, "namespace" | "service">): Promise<ValidLease | null>;
  /** As a hub knows them, or none if no hub answers. A lease does not name them. */
  formerPrimaries(name: Pick<RouteQuestion, "namespace" | "service">): Promise<readonly ClusterId[]>;
  source(name: Pick<LeaseSource, "namespace" | "service">): LeaseSource;
}

export interface Proxied {
  readonly namespace: string;
  readonly service: string;
  readonly trail: Trail;
  readonly status: number;
  readonly tried: readonly ClusterId[];
  readonly tookMs: DurationMs;
  readonly isSteered: boolean;
  readonly isVisit: boolean;
  readonly cohort?: number | undefined;
  /** `request.cf.country`. */
  readonly country: unknown;
}

export interface Visited extends Pick<Proxied, "namespace" | "service" | "status" | "tried"> {
  readonly question: RouteQuestion;
  /** Tells visitors apart. */
  readonly visitor: string;
}
