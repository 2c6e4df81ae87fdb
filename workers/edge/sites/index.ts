/** Everything that sites add to an edge. */
import { FEED_PATH } from "../../../hub-core/sites/store/feed.ts";
import { MAX_DECLARATION_BYTES } from "../../../hub-core/sites/store/stored-form.ts";
import { isFeedToken } from "../../../lib/http/feed-token.ts";
import type { EdgeFeature } from "../dispatch/feature.ts";
import { group } from "../dispatch/route-group.ts";
import { requires } from "../filters/auth/index.ts";
import { selectSite } from "./site-selector.ts";
import { ServiceState } from "./state.ts";

const routes = [
  group("/api/tunnels", async () => (await import("./api/tunnels.ts")).tunnelRoutes),
  group("/api/canaries", async () => (await import("./api/canaries.ts")).canaryRoutes),
  group("/api/notifications", async () => (await import("./api/notifications.ts")).notificationRoutes),
  group("/api/dns-records", async () => (await import("./api/dns-records.ts")).dnsRecordRoutes),
  group("/api/sites", async () => (await import("./api/routes.ts")).siteRoutes),
  group("/api/active /api/services", async () => (await import("./api/active.ts")).activeRoutes),
  group("/api/traffic /api/requests", async () => (await import("./traffic/routes.ts")).trafficRoutes),
  group("/api/incidents", async () => (await import("./api/incidents.ts")).incidentRoutes),
  group("/api/simulate /api/weak-spots", async () => (await import("./api/what-if.ts")).whatIfRoutes),
  group("/peer", async () => (await import("./site-feed.ts")).siteFeedRoutes),
] as const;

export const sites: EdgeFeature<(typeof routes)[number]> = {
  routes,
  stateOf: (env, deployment) => new ServiceState(env, deployment),
  select: selectSite,
  isPeer: (path, token, peerKeys) => path.startsWith(FEED_PATH) && isFeedToken(token, peerKeys),
  largeBodies: [
    // The margin lets a hub explain the limit, and allows for JSON with indentation.
    { path: "/api/sites/apply", maxBytes: 2 * MAX_DECLARATION_BYTES, permission: requires("operator", "namespace") },
  ],
  backup: async () => (await import("./backup.ts")).siteBackup,
};
