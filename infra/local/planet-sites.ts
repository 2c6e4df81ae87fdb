/** Connects a planet to its site processes, which belong to no region. */
import { join } from "node:path";
import { fetchAsMpreg } from "../../client/user-agent.ts";
import type { Federation } from "../../hub-core/base/config/index.ts";
import { parseSitesFile } from "../../hub-core/services/files/sites-file.ts";
import { loadSecrets } from "../base/runtime/secrets.ts";
import { Sites, type SitesOptions } from "../base/runtime/sites.ts";
import { DEMO_HOST, DEMO_SITES_FILE } from "./demo-site.ts";

const APPLIES_WITHIN_MS = 30_000;

export interface PlanetSites extends Pick<SitesOptions, "count" | "tunnels" | "log" | "changed"> {
  readonly federation: Federation;
  readonly stateDir: string;
  readonly frontUrl: string;
  readonly edgeUrlOf: (region: string) => string;
}

export function openSites({ federation, stateDir, frontUrl, edgeUrlOf, ...options }: PlanetSites): Promise<Sites> {
  // The front door prefers the first region, so its visitors are placed where its API clients are.
  const regions = federation.regions.map(({ id, coordinates }) => ({ id, coordinates, url: edgeUrlOf(id) }));
  const { logLevel } = federation.settings.monitoring;
  return Sites.open({
    ...options,
    runtime: "workerd",
    home: join(stateDir, "sites"),
    output: join(stateDir, "logs/sites.log"),
    edge: () => frontUrl,
    regions: () => regions,
    async settings() {
      // `mpreg rotate-key` changes the file while the planet runs.
      const { peerKey, previousPeerKey } = await loadSecrets(stateDir);
      return {
        peerKey,
        previousPeerKey,
        authorities: [],
        publicClusters: false,
        privateNetworks: federation.privateNetworks,
        trustedProxies: [],
        logLevel,
      };
    },
  });
}

/** Returns the URL of the demo site. */
export async function applyDemoSite(frontUrl: string, token: string): Promise<string> {
  const file = parseSitesFile(DEMO_SITES_FILE, {}, () => ({ ok: false, reason: "the demo site has no pages" }));
  if (!file.ok) throw new Error(JSON.stringify(file.errors));
  const response = await fetchAsMpreg(`${frontUrl}/api/sites/apply`, {
    method: "POST",
    headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
    body: JSON.stringify({ declaration: file.value.declaration, force: true }),
    signal: AbortSignal.timeout(APPLIES_WITHIN_MS),
  });
  const { detail } = (await response.json()) as { readonly detail?: string };
  if (!response.ok) throw new Error(detail);
  return `http://${DEMO_HOST}:${new URL(frontUrl).port}`;
}
