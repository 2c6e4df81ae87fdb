/** On Cloudflare each region is one Worker script, whose name is part of its workers.dev URL. */
import type { RegionId } from "../common/types.ts";

export function scriptOf(region: RegionId): string {
  return `mpreg-${region}`;
}

/** Returns a region's URL under the account's workers.dev `subdomain`. */
export function platformUrl(region: RegionId, subdomain: string): string {
  return `https://${scriptOf(region)}.${subdomain}.workers.dev`;
}
