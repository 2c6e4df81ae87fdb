import type { CatalogView } from "../../common/catalog-view.ts";
import { Metrics } from "../../common/metrics.ts";
import { Random } from "../../common/random.ts";
import type { HubIdentity } from "../../common/types.ts";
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
