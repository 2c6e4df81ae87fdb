import type { CatalogView } from "../../../base/machine/catalog-view.ts";
import { Random } from "../../../base/random.ts";
import { Metrics } from "../../../base/telemetry/metrics.ts";
import type { HubIdentity } from "../../../base/types.ts";
import { Router } from "../router.ts";
import { hubView } from "./memory-catalog.ts";

const SELF = hubView({ hubId: "self", at: { latitude: 0, longitude: 0 } });

/** Creates a router with a small cache and a fixed random seed. */
export function routerOver(catalog: CatalogView, self: HubIdentity = SELF): Router {
  return new Router({
    self,
    catalog,
    config: { maxGraphCacheSize: 100 },
    metrics: new Metrics(),
    random: new Random(1),
  });
}
