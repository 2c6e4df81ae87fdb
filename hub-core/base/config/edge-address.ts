/** On Cloudflare each region is one Worker script, whose name is part of its workers.dev URL. */
import type { RegionId } from "../types.ts";

const MAX_SCRIPT_NAME = 63;

export function scriptOf(region: RegionId): string {
  return `mpreg-${region}`;
}

/** The name of a script that serves all regions. It contains the federation's, so that two federations never share one. */
export function sharedScriptOf(kind: "sites" | "checks" | "tunnels", federation: string): string {
  return `mpreg-${kind}-${federation.toLowerCase().replace(/[._]/g, "-")}`.slice(0, MAX_SCRIPT_NAME).replace(/-+$/, "");
}

/** Returns a region's URL under the account's workers.dev `subdomain`. */
export function platformUrl(region: RegionId, subdomain: string): string {
  return scriptUrl(scriptOf(region), subdomain);
}

export function scriptUrl(script: string, subdomain: string): string {
  return `https://${script}.${subdomain}.workers.dev`;
}
