/** Everything that `services/`, `sites/`, `apply/` and tunnels add to an edge. */
import { FEED_PATH } from "../../hub-core/services/store/feed.ts";
import { MAX_DECLARATION_BYTES } from "../../hub-core/services/store/stored-form.ts";
import { isFeedToken } from "../../lib/http/feed-token.ts";
import type { EdgeFeature } from "./dispatch/feature.ts";
import { group } from "./dispatch/route-group.ts";
import { requires } from "./filters/auth/index.ts";
import { ServiceState } from "./services/state.ts";
import { selectSite } from "./sites/site-selector.ts";

const routes = [
  group("/api/tunnels", async () => (await import("../../addons/tunnels/edge/routes.ts")).tunnelRoutes),
  group("/api/canaries", async () => (await import("./services/api/canaries.ts")).canaryRoutes),
  group("/api/notifications", async () => (await import("./services/api/notifications.ts")).notificationRoutes),
  group("/api/dns-records", async () => (await import("./sites/dns-records.ts")).dnsRecordRoutes),
  group("/api/sites", async () => (await import("./apply/routes.ts")).siteRoutes),
  group("/api/active /api/services", async () => (await import("./services/api/active.ts")).activeRoutes),
  group("/api/traffic /api/requests", async () => (await import("./services/traffic/routes.ts")).trafficRoutes),
  group("/api/incidents", async () => (await import("./services/api/incidents.ts")).incidentRoutes),
  group("/api/simulate /api/weak-spots", async () => (await import("./services/api/what-if.ts")).whatIfRoutes),
  group("/peer", async () => (await import("./sites/site-feed.ts")).siteFeedRoutes),
] as const;

export const features: EdgeFeature<(typeof routes)[number]> = {
  routes,
  stateOf: (env, deployment, clock) => new ServiceState(env, deployment, clock),
  select: selectSite,
  isPeer: (path, token, peerKeys) => path.startsWith(FEED_PATH) && isFeedToken(token, peerKeys),
  largeBodies: [
    // The margin lets a hub explain the limit, and allows for JSON with indentation.
    { path: "/api/sites/apply", maxBytes: 2 * MAX_DECLARATION_BYTES, permission: requires("operator", "namespace") },
  ],
  backup: async () => (await import("./apply/backup.ts")).siteBackup,
};
