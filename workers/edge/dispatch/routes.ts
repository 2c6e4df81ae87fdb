/** Lists the routes of the HTTP API. */
import type { EdgeFeature } from "./feature.ts";
import { group, type RouteGroup } from "./route-group.ts";

/** The routes in the OpenAPI document. If two of them match a request, the first one answers. */
export function apiGroups<Added extends RouteGroup>(feature: EdgeFeature<Added> | null) {
  return [
    group("/health /api/status", async () => (await import("../handlers/admin/health.ts")).healthRoutes),
    group("/api/session", async () => (await import("../handlers/sessions/index.ts")).sessionRoutes),
    group("/metrics", async () => (await import("../handlers/admin/metrics/routes.ts")).metricsRoutes),
    group("/sd", async () => (await import("../handlers/integrations/prometheus/routes.ts")).discoveryRoutes),
    group(
      "/api/registry /api/clusters",
      async () => (await import("../handlers/catalog/clusters/index.ts")).registryRoutes,
    ),
    group("/api/agent", async () => (await import("../handlers/catalog/agents.ts")).agentRoutes),
    group("/api/services", async () => (await import("../handlers/catalog/services.ts")).servicesRoutes),
    ...(feature?.routes ?? []),
    group(
      "/api/route /api/paths /api/topology /api/latency",
      async () => (await import("../handlers/routing/route/routes.ts")).routingRoutes,
    ),
    group("/api/catalog", async () => (await import("../handlers/routing/local-routing.ts")).sliceRoutes),
    group("/api/dns /dns-query", async () => (await import("../../../addons/dns/edge/routes.ts")).dnsRoutes),
    group("/api/decisions", async () => (await import("../handlers/routing/decisions.ts")).replayRoutes),
    group("/api/gossip", async () => (await import("../handlers/admin/gossip.ts")).gossipRoutes),
    group("/api/consensus", async () => (await import("../handlers/admin/consensus/index.ts")).consensusRoutes),
    group("/api/state", async () => (await import("../handlers/keys/state/index.ts")).stateRoutes),
    group("/api/flags", async () => (await import("../handlers/keys/flags.ts")).flagRoutes),
    group("/api/transactions", async () => (await import("../handlers/keys/state/index.ts")).transactionRoutes),
    group("/api/leases", async () => (await import("../handlers/keys/leases.ts")).leaseRoutes),
    group("/api/watch", async () => (await import("../handlers/watch/index.ts")).watchRoutes),
    group("/api/tickets", async () => (await import("../filters/tickets/routes.ts")).ticketRoutes),
    group("/admin/introduce", async () => (await import("../handlers/peers/introduce.ts")).introduceRoutes),
    group("/admin/config", async () => (await import("../handlers/admin/configuration/index.ts")).decisionsRoutes),
    group("/admin/revocations", async () => (await import("../handlers/admin/revocations.ts")).revocationRoutes),
    group("/admin/drain /admin/undrain", async () => (await import("../handlers/admin/drain.ts")).drainRoutes),
    group("/admin/shutdown /admin/hubs", async () => (await import("../handlers/admin/shutdown.ts")).shutdownRoutes),
    group("/admin/groups", async () => (await import("../handlers/admin/group-logs.ts")).groupLogRoutes),
    group("/admin/audit", async () => (await import("../handlers/admin/audit/routes.ts")).auditRoutes),
    group("/admin/logs", async () => (await import("../handlers/admin/logs.ts")).logRoutes),
    group("/admin/backup /admin/restore", async () =>
      (await import("../handlers/admin/backup/routes.ts")).backupRoutes(await feature?.backup()),
    ),
    group(
      "/admin/diagnostics /peer",
      async () => (await import("../handlers/admin/diagnostics/routes.ts")).diagnosticRoutes,
    ),
    group("/peer", async () => (await import("../handlers/peers/links.ts")).peerRoutes),
    group("/peer", async () => (await import("../handlers/peers/edges.ts")).edgeRoutes),
  ] as const;
}

export function allGroups(feature: EdgeFeature | null): RouteGroup[] {
  const api = apiGroups(feature);
  return [
    ...api,
    group("/v1", async () => (await import("../../../addons/consul/edge/routes.ts")).consulRoutes),
    group("/console /docs", async () => (await import("../handlers/console/index.ts")).staticRoutes),
    group("/openapi.json", async () => (await import("./document.ts")).documentRoutes(api)),
  ];
}
