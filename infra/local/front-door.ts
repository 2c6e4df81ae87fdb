/** The front door process. It gives the planet one address and sends each request to its site, or else to the first healthy region. */

import { fetchAsMpreg } from "../../client/user-agent.ts";
import { allHosts } from "../../hub-core/base/network/site-hosts.ts";
import { runAsChild } from "../runtime/child-process.ts";
import type { SiteLink } from "../runtime/workerd-config.ts";
import { Edge } from "./proxy/edge.ts";
import { HttpProxy } from "./proxy/http-proxy.ts";
import { SiteRoute } from "./proxy/site-route.ts";

export interface FrontDoorConfig {
  readonly port: number;
  /** In order of preference. */
  readonly edges: readonly { readonly region: string; readonly port: number; readonly isWithdrawn: boolean }[];
  readonly sites: SiteLink;
}

/** The supervisor's message that withdraws or readmits a region. */
export interface Withdrawal {
  readonly ask: number;
  readonly region: string;
  readonly isWithdrawn: boolean;
}

export interface WithdrawalAnswer {
  readonly answer: number;
  readonly inFlight: number;
}

const HOST = "127.0.0.1";
const CHECK_EVERY_MS = 1_000;
const CHECK_TIMEOUT_MS = 1_500;
/** Grace period for requests in flight at shutdown. */
const FINISH_WITHIN_MS = 30_000;

/** Sorts edges by their last health check, then by preference. Unhealthy edges remain as a last resort. */
function inOrder(edges: readonly Edge[]): Edge[] {
  const rank = { well: 0, ill: 1, silent: 2 } as const;
  const rankOf = ({ isWithdrawn, seen }: Edge): number => (isWithdrawn ? 3 : rank[seen]);
  return edges.toSorted((a, b) => rankOf(a) - rankOf(b));
}

async function checkHealth(edge: Edge): Promise<void> {
  try {
    const response = await fetchAsMpreg(`${edge.url}/health`, { signal: AbortSignal.timeout(CHECK_TIMEOUT_MS) });
    await response.arrayBuffer();
    edge.seen = response.ok ? "well" : "ill";
  } catch {
    // The connection failed or timed out, so prefer other edges.
    edge.seen = "silent";
  }
}

runAsChild<FrontDoorConfig, { url: string }>(async (config) => {
  const edges = config.edges.map(({ region, port, isWithdrawn }) => {
    return Object.assign(new Edge(region, port), { isWithdrawn });
  });
  const sites = new SiteRoute(new Edge("the sites", config.sites.port));
  sites.setHosts(allHosts(config.sites.hosts));
  const proxy = new HttpProxy(() => inOrder(edges), sites);
  const port = await proxy.listen(config.port);
  setInterval(() => {
    sites.target.closeIdle();
    for (const edge of edges) {
      edge.closeIdle();
      void checkHealth(edge);
    }
  }, CHECK_EVERY_MS);
  process.once("SIGTERM", () => void proxy.finish(FINISH_WITHIN_MS).then((left) => process.exit(left === 0 ? 0 : 1)));
  process.on("message", (message: Withdrawal | SiteLink) => {
    if ("hosts" in message) return sites.setHosts(allHosts(message.hosts));
    const { ask, region, isWithdrawn } = message;
    const edge = edges.find((candidate) => candidate.region === region);
    if (edge) edge.isWithdrawn = isWithdrawn;
    process.send?.({ answer: ask, inFlight: edge?.inFlight ?? 0 } satisfies WithdrawalAnswer);
  });
  return { url: `http://${HOST}:${port}` };
});
