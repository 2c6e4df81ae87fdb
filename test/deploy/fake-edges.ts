/** Preloaded into the command. It answers requests to edges from the fake platform's state. */
import { Resolver } from "node:dns/promises";
import { jwtVerify } from "jose";
import { bearerToken } from "../../lib/http/bearer-token.ts";
import { isFeedToken } from "../../lib/http/feed-token.ts";
import { type DeployedRegion, readState, writeState } from "./fake-platform.ts";

const HUB = /^https:\/\/mpreg-([\w-]+)\.acme\.workers\.dev(?:\/hubs\/([\w-]+))?(\/[^?]*)/;

Object.assign(Resolver.prototype, { resolveNs: async () => ["ns.test"], resolve4: async () => ["127.0.0.1"] });

const realFetch = globalThis.fetch;

globalThis.fetch = async (input, init) => {
  if (String(input).startsWith(`${process.env.CLOUDFLARE_API_BASE_URL}/`)) return realFetch(input, init);
  // A resolver would remember that the name does not exist.
  if (new URL(String(input)).hostname.endsWith(".shop.test")) console.error(`looked up ${String(input)}`);
  const [, region = "", hub = "", path = ""] = HUB.exec(String(input)) ?? [];
  const { regions, ill = [], silent = [], closedBy, feed, realEdge } = readState();
  const there = regions[region];
  if (!there || silent.some((part) => String(input).includes(part)))
    throw new TypeError(`fetch failed: nothing at ${String(input)}`);
  if (path === "/health" && closedBy !== undefined) {
    const token = new Headers(init?.headers).get("authorization")?.replace("Bearer ", "") ?? "";
    const isGood = await jwtVerify(token, new TextEncoder().encode(closedBy)).catch(() => null);
    if (!isGood) return Response.json({ code: "unauthenticated" }, { status: 401 });
  }
  if (/^\/(peer\/sites|api\/(sites|clusters))/.test(path) && realEdge)
    return realFetch(realEdge + path + new URL(String(input)).search, init);
  if (path === "/peer/sites" && feed) {
    const isPeer = await isFeedToken(bearerToken(new Headers(init?.headers).get("authorization")), [feed.key]);
    return isPeer
      ? Response.json({ rules: [{ sites: [{ hosts: feed.hosts }] }] })
      : new Response(null, { status: 401 });
  }
  if (path.startsWith("/proxy/")) return Response.json({ code: "service_unknown" }, { status: 404 });
  const isIll = ill.includes(region) && there.build !== "old";
  return Response.json(answerOf({ region, hub, path, there, isIll }));
};

interface Asked {
  readonly region: string;
  readonly hub: string;
  readonly path: string;
  readonly there: DeployedRegion;
  readonly isIll: boolean;
}

function answerOf({ region, hub, path, there, isIll }: Asked): object {
  const { build, draining = false } = there;
  const { regions, needsSameBuild, version } = readState();
  const well = needsSameBuild && Object.values(regions).some((other) => other.build !== build) ? "degraded" : "healthy";
  switch (path) {
    case "/health":
      return { node_id: hub, status: isIll ? "unhealthy" : well, build, version, synced: true, draining, checks: {} };
    case "/admin/drain":
    case "/admin/undrain": {
      const state = readState();
      const isDraining = path === "/admin/drain";
      writeState({ ...state, regions: { ...state.regions, [region]: { ...there, draining: isDraining } } });
      return { hub_id: hub, draining: isDraining, clusters: 0, coordinates: [], groups: [], handed_over: isDraining };
    }
    case "/api/status":
      return { consensus: { global: { survives: { regions_at_risk: [] } } } };
    case "/api/active":
      return { services: [{ namespace: "shop", service: "orders", promotion: { type: "agent" } }] };
    case "/api/services":
      return { services: [] };
    case "/api/registry/status":
      return { hubs: readState().hubs ?? [] };
    default:
      return {};
  }
}
