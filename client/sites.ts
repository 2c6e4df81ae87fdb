/** The client's methods for sites. Each does what the command of a similar name does. */
import type { InferRequestType, InferResponseType } from "hono/client";
import type { Call, EdgeApi } from "./typed.ts";

// The types are derived from the routes, because the published client contains no file of the core.
type Routes = EdgeApi["api"]["sites"];
/** Everything that has a default may be missing. */
export type Declaration = InferRequestType<Routes["apply"]["$post"]>["json"]["declaration"];
type Applied = InferResponseType<Routes["apply"]["$post"], 200>;
type Exported = InferResponseType<Routes["export"]["$get"], 200>;
type SiteList = InferResponseType<Routes["$get"], 200>;
type SiteVersions = InferResponseType<Routes["versions"]["$get"], 200>;
type NotificationList = InferResponseType<EdgeApi["api"]["notifications"]["$get"], 200>;
type NotificationTest = InferResponseType<EdgeApi["api"]["notifications"]["test"]["$post"], 200>;
type DnsRecords = InferResponseType<EdgeApi["api"]["dns-records"]["$get"], 200>;
type ActiveList = InferResponseType<EdgeApi["api"]["active"]["$get"], 200>;
type ActiveService = ActiveList["services"][number];
type PromotionResult = InferRequestType<EdgeApi["api"]["services"][":name"]["promotion"]["$post"]>["json"];

type TrafficRoute = EdgeApi["api"]["traffic"]["$get"];
/** `since` and `until` are times in ISO 8601, or say how long ago, as in `12h`. */
export type TrafficQuery = InferRequestType<TrafficRoute>["query"];
export type Traffic = InferResponseType<TrafficRoute, 200>;

type CanaryRoutes = EdgeApi["api"]["canaries"][":service"];
/** Only `version` is required. */
export type CanaryPlan = InferRequestType<CanaryRoutes["start"]["$post"]>["json"];
export type Canary = InferResponseType<CanaryRoutes["start"]["$post"], 200>;

export interface ApplyOptions {
  /** Changes nothing, and returns the difference and the clients that would move. */
  readonly dryRun?: boolean;
  /** Goes on even if a working site would be left without a healthy cluster. */
  readonly force?: boolean;
  /**
   * Clusters that may get requests although they are standbys, are drained, or have a stopped or replaced version. Also
   * the registered clusters that may get a new header of `request_headers`.
   */
  readonly allow?: string[];
  /** Confirms that the hubs may change the existing DNS records of new hosts. */
  readonly takeOver?: boolean;
}

export interface RollbackOptions extends ApplyOptions {
  readonly namespace?: string;
  /** Default: the version before the current one. */
  readonly version?: number;
}

export interface PromoteOptions {
  readonly namespace?: string;
  /** Goes ahead even if the cluster is not healthy. */
  readonly force?: boolean;
  /** Leaves out the webhook or command, because the cluster has been prepared by hand. */
  readonly skipPromotion?: boolean;
}

export interface SiteMethods {
  /** Makes a namespace equal to the declaration. Throws `ProblemError` with `site_unserved` if that needs `force`. */
  applySites(declaration: Declaration, options?: ApplyOptions): Promise<Applied>;
  /** Applies an earlier version again, as a new version. */
  rollBackSites(options?: RollbackOptions): Promise<Applied>;
  /** Returns the declaration without its secrets. `applySites` accepts it, and keeps the stored secrets. */
  exportSites(namespace?: string): Promise<Exported>;
  /** Lists sites and services with their health, by default for all namespaces that the token covers. */
  sites(namespace?: string): Promise<SiteList>;
  siteVersions(namespace?: string): Promise<SiteVersions>;
  /** Lists the services with `failover: single_active`, with their active clusters and the changes under way. */
  activeServices(namespace?: string): Promise<ActiveList>;
  /** Begins to make a cluster the active one. The change has ended when `activeServices` shows none. */
  promote(service: string, cluster: string, options?: PromoteOptions): Promise<ActiveService>;
  /** Makes a former primary a standby again. Call it once the cluster replicates from the new primary. */
  readmit(service: string, cluster: string, options?: { readonly namespace?: string }): Promise<ActiveService>;
  /** Reports the result of a promotion of the type `agent`. */
  reportPromotion(service: string, result: PromotionResult): Promise<ActiveService>;
  /** Lists the receivers and the latest deliveries, by default for all namespaces that the token covers. */
  notifications(namespace?: string): Promise<NotificationList>;
  /** Sends a test message, by default to all receivers of the namespace. A failure is a `state` in the result. */
  testNotifications(to?: { readonly namespace?: string; readonly name?: string }): Promise<NotificationTest>;
  /** Lists the wanted and the published DNS records of sites, with the reason for each change. */
  dnsRecords(namespace?: string): Promise<DnsRecords>;
  /** Stops changes of DNS records, by default for all hosts of the namespace. Needs no quorum. */
  pauseDns(of?: { readonly namespace?: string; readonly host?: string }): Promise<DnsRecords>;
  resumeDns(of?: { readonly namespace?: string; readonly host?: string }): Promise<DnsRecords>;
  /** Returns requests, errors, latency and uptime, by default of the last hour. Check `missing` for regions that it lacks. */
  traffic(query?: TrafficQuery): Promise<Traffic>;
  /** Returns at once. The hubs raise the version's share, and stop it if it is worse. */
  startCanary(service: string, plan: CanaryPlan): Promise<Canary>;
  /** Lists the canaries that are not cleared, newest first. */
  canaries(of?: { readonly namespace?: string; readonly service?: string }): Promise<readonly Canary[]>;
  /** Needs no quorum. With `version`, it also stops a version that has no canary. */
  stopCanary(service: string, options?: { readonly namespace?: string; readonly version?: string }): Promise<Canary>;
  /** Removes a canary that has ended, so that routing ignores versions again. */
  clearCanary(service: string, namespace?: string): Promise<Canary>;
}

export function siteMethods(call: Call, callPatiently: Call): SiteMethods {
  return {
    applySites: (declaration, { dryRun, force, allow, takeOver } = {}) =>
      callPatiently(({ api }) =>
        api.sites.apply.$post({
          header: {},
          json: { declaration, dry_run: dryRun, force, allow, take_over: takeOver },
        }),
      ),
    rollBackSites: ({ namespace, version, dryRun, force, allow, takeOver } = {}) =>
      callPatiently(({ api }) =>
        api.sites.rollback.$post({
          header: {},
          json: { namespace, version, dry_run: dryRun, force, allow, take_over: takeOver },
        }),
      ),
    exportSites: (namespace) => call(({ api }) => api.sites.export.$get({ query: { namespace } })),
    sites: (namespace) => call(({ api }) => api.sites.$get({ query: { namespace } })),
    siteVersions: (namespace) => call(({ api }) => api.sites.versions.$get({ query: { namespace } })),
    activeServices: (namespace) => call(({ api }) => api.active.$get({ query: { namespace } })),
    promote: (name, cluster_id, { namespace, force, skipPromotion: skip_promotion } = {}) => {
      const json = { namespace, cluster_id, force, skip_promotion };
      return callPatiently(({ api }) => api.services[":name"].promote.$post({ param: { name }, header: {}, json }));
    },
    readmit: (name, cluster_id, { namespace } = {}) =>
      callPatiently(({ api }) =>
        api.services[":name"].readmit.$post({ param: { name }, header: {}, json: { namespace, cluster_id } }),
      ),
    reportPromotion: (name, json) =>
      callPatiently(({ api }) => api.services[":name"].promotion.$post({ param: { name }, header: {}, json })),
    notifications: (namespace) => call(({ api }) => api.notifications.$get({ query: { namespace } })),
    testNotifications: (json = {}) => callPatiently(({ api }) => api.notifications.test.$post({ header: {}, json })),
    dnsRecords: (namespace) => call(({ api }) => api["dns-records"].$get({ query: { namespace } })),
    pauseDns: (json = {}) => call(({ api }) => api["dns-records"].pause.$post({ header: {}, json })),
    resumeDns: (json = {}) => call(({ api }) => api["dns-records"].resume.$post({ header: {}, json })),
    traffic: (query = {}) => callPatiently(({ api }) => api.traffic.$get({ query })),
    startCanary: (service, json) =>
      call(({ api }) => api.canaries[":service"].start.$post({ header: {}, param: { service }, json })),
    canaries: async (query = {}) => (await call(({ api }) => api.canaries.$get({ query }))).canaries,
    stopCanary: (service, json = {}) =>
      call(({ api }) => api.canaries[":service"].stop.$post({ header: {}, param: { service }, json })),
    clearCanary: (service, namespace) =>
      call(({ api }) => api.canaries[":service"].$delete({ header: {}, param: { service }, query: { namespace } })),
  };
}
