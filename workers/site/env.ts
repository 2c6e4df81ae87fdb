/** Bindings, variables and secrets of a site Worker. */
import type { Coordinates } from "../../hub-core/base/types.ts";
import type { SiteRegion } from "../../hub-core/sites/site-hosts.ts";
import type { SharedEnv } from "../../lib/env.ts";
import type { TextFetch } from "../../lib/http/text-fetch.ts";
import { nearestTo } from "../base/following/regions.ts";

export interface SiteEnv extends Omit<SharedEnv, "DISK"> {
  /** The JSON of a list of `SiteRegion`. Visitors whose position is unknown count as being at the first. */
  readonly MPREG_SITE_REGIONS: string;
  /** Set in the second script with this code, which only relays checks. */
  readonly MPREG_RELAYS_CHECKS?: string;
  /** On Cloudflare, the first of the attached hosts, separated by commas. */
  readonly MPREG_SITE_HOSTS_0?: string;
  /** On Node only: replaces `fetch` for the calls to regions. */
  readonly FETCH_REGION?: TextFetch;
  /** Holds the stored copy of the catalog. */
  readonly SITE_COPY?: Pick<KVNamespace, "get" | "put"> | undefined;
}

export type Regions = readonly [SiteRegion, ...SiteRegion[]];

let parsed: { readonly text: string; readonly regions: Regions } | null = null;

/** The list can change while the Worker runs, because nodes join. */
export function regionsOf({ MPREG_SITE_REGIONS: text }: SiteEnv): Regions {
  if (parsed && parsed.text === text) return parsed.regions;
  const regions = JSON.parse(text ?? "[]") as Regions;
  if (!regions[0]?.coordinates) throw new Error("MPREG_SITE_REGIONS must list at least one {id, url, coordinates}");
  parsed = { text, regions };
  return regions;
}

export function nearestRegions(env: SiteEnv, from: Coordinates): SiteRegion[] {
  return nearestTo(from, regionsOf(env));
}

/** The order in which a Worker calls the regions. A site process is in the first one, wherever its visitor is. */
export function regionsToCall(env: SiteEnv, visitor: Coordinates | null): SiteRegion[] {
  return nearestRegions(env, env.MPREG_SELF_HOSTED || !visitor ? regionsOf(env)[0].coordinates : visitor);
}
