/** Reads the endpoints of services out of the site feed, for a caller that routes nothing. */
import { SliceCopy, type SliceUpdate } from "../../hub-core/catalog/mirror/index.ts";
import { clustersServing } from "../../hub-core/catalog/view/service-health.ts";

export function endpointsIn(feed: SliceUpdate): (namespace: string, service: string) => string[] {
  const copy = new SliceCopy();
  copy.apply(feed);
  return (namespace, service) =>
    clustersServing(copy.mirror, namespace, service).flatMap(({ record }) => record.endpoints.map(({ url }) => url));
}
