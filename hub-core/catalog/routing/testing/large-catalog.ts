/** A catalog at the default limits: 10 regions with 20 local hubs each, whose clusters are in 50 towns per region. */
import type { Coordinates } from "../../../base/types.ts";
import { asCarried } from "../../../base/wire/catalog.ts";
import { clusterView, hubView, MemoryCatalog } from "./memory-catalog.ts";

const REGIONS = 10;
const LOCAL_HUBS = 20;
const TOWNS = 50;

function townOf(region: number, town: number): Coordinates {
  return asCarried({ latitude: 10 + 12 * (region % 4) + (town % 7), longitude: 30 * region - 140 + town / 5 });
}

export function largeCatalog(clusters: number, services: number): MemoryCatalog {
  const catalog = new MemoryCatalog();
  catalog.putHub(hubView({ hubId: "global", tier: "global", region: "region-0", at: townOf(0, 0) }));
  for (let r = 0; r < REGIONS; r++) {
    const region = `region-${r}`;
    const parent = `regional-${r}`;
    catalog.putHub(hubView({ hubId: parent, tier: "regional", region, parent: "global", at: townOf(r, 0) }));
    const locals = Array.from({ length: LOCAL_HUBS }, (_, i) => `local-${r}-${i}`);
    for (const [i, hubId] of locals.entries()) {
      catalog.putHub(hubView({ hubId, region, parent, at: townOf(r, i) }));
      const peers = [parent, ...locals.filter((peer) => peer !== hubId)];
      catalog.putLinks(
        hubId,
        peers.map((peer, k) => ({ peer, rttMs: 15 + ((i + k) % 5), loss: 0, utilisation: 0 })),
      );
    }
  }
  for (let i = 0; i < clusters; i++) {
    const r = i % REGIONS;
    const nth = Math.floor(i / REGIONS);
    const town = ((nth % services) + 7 * Math.floor(nth / services)) % TOWNS;
    const service = { name: `service-${nth % services}`, capacity: 400, load: 0.25 };
    const record = { region: `region-${r}`, checkRttMs: 15 + (i % 7) };
    catalog.putCluster(
      clusterView(`cluster-${i}`, { owner: `local-${r}-${town % LOCAL_HUBS}`, at: townOf(r, town), service, record }),
    );
  }
  return catalog;
}
