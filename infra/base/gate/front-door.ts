/** A planet's one address. It sends each request to its site, or else to the first healthy region. */
import { fetchAsMpreg } from "../../../client/user-agent.ts";
import { allHosts } from "../../../hub-core/sites/site-hosts.ts";
import type { FrontDoorPlan } from "../runtime/gate.ts";
import { HttpProxy } from "./http-proxy.ts";
import type { Shares } from "./shares.ts";
import { SiteRoute } from "./site-route.ts";
import { SITE_PROCESSES, Upstream } from "./upstream.ts";

const CHECK_EVERY_MS = 1_000;
const CHECK_TIMEOUT_MS = 1_500;
const RANKS = { well: 0, ill: 1, silent: 2, withdrawn: 3 } as const;

export class FrontDoor {
  readonly proxy: HttpProxy;
  readonly #sites: SiteRoute;
  readonly #upstreamOf: (region: string) => Upstream | undefined;
  #plan: FrontDoorPlan;

  /** `upstreamOf` returns undefined for a region that does not run. */
  constructor(plan: FrontDoorPlan, upstreamOf: (region: string) => Upstream | undefined, shares: Shares) {
    this.#plan = plan;
    this.#upstreamOf = upstreamOf;
    this.#sites = new SiteRoute(new Upstream("the sites", plan.sites.port, SITE_PROCESSES));
    this.proxy = new HttpProxy({ upstreams: () => this.#inOrder(), frontDoor: { sites: this.#sites } }, shares);
    this.update(plan);
    setInterval(() => {
      this.#sites.target.sweep();
      for (const upstream of this.#inOrder()) void checkHealth(upstream);
    }, CHECK_EVERY_MS);
  }

  update(plan: FrontDoorPlan): void {
    this.#plan = plan;
    this.#sites.setHosts(allHosts(plan.sites.hosts));
  }

  /** Sorts regions by their last health check, then by preference. Unhealthy ones remain as a last resort. */
  #inOrder(): Upstream[] {
    const { regions, withdrawn } = this.#plan;
    const rankOf = ({ name, seen }: Upstream): number => RANKS[withdrawn.includes(name) ? "withdrawn" : seen];
    return regions.flatMap((region) => this.#upstreamOf(region) ?? []).sort((a, b) => rankOf(a) - rankOf(b));
  }
}

async function checkHealth(upstream: Upstream): Promise<void> {
  try {
    const signal = AbortSignal.timeout(CHECK_TIMEOUT_MS);
    const response = await fetchAsMpreg(`http://127.0.0.1:${upstream.port}/health`, { signal });
    await response.arrayBuffer();
    upstream.seen = response.ok ? "well" : "ill";
  } catch {
    // The connection failed or timed out, so prefer other regions.
    upstream.seen = "silent";
  }
}
