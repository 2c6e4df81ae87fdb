/** Finds the servers to which own machines send a site's `Host`. */
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import { MAX_SITE_ORIGINS } from "../../base/network/site-hosts.ts";
import type { Declaration } from "../declaration/declaration.ts";

/** A name may move to another address, and a certificate is issued for a name. Such endpoints keep their own `Host`. */
const NAMELESS = /^http:\/\/(localhost|[\d.]+|\[[\da-f:.]+\])(:\d+)?(?=[/?]|$)/i;

/** Includes declared clusters that are not in the catalog yet, so that a new site's first request has the right `Host`. */
export function originsOf(
  declarations: readonly Declaration[],
  catalog: Pick<CatalogView, "clustersOffering">,
): string[] {
  const origins = new Set<string>();
  for (const { namespace, services } of declarations) {
    for (const { name, clusters } of services) {
      const records = Array.from(catalog.clustersOffering(name), ({ record }) => record);
      for (const { endpoints } of [...clusters, ...records.filter((record) => record.namespace === namespace)])
        for (const { url } of endpoints) if (NAMELESS.test(url)) origins.add(new URL(url).origin);
    }
  }
  return [...origins].sort().slice(0, MAX_SITE_ORIGINS);
}
