/** Turns the form for a new cluster into a registration, and finds what that would lose. */

import { abandonedServices, replacementLosses } from "../../../../lib/losses.ts";
import { offeredService, SERVICE_FORM } from "../../../../lib/parse-service.ts";
import { withScheme } from "../../../../lib/with-scheme.ts";
import { answer, api, type Cluster, Refused, refusedInput } from "../../api.ts";
import { lossesWithout } from "../../cluster-losses.ts";
import { parsePlace } from "../../parts/place.ts";
import { listed } from "../../parts/wording.ts";

export type Fields = Readonly<Record<"id" | "service" | "namespace" | "place" | "endpoint" | "check", string>>;
export type Registration = ReturnType<typeof registrationOf>;

/** The edge validates the result, and its refusals name the fields. */
export function registrationOf(fields: Fields) {
  const { from, lat, lon } = parsePlace(fields.place);
  const namespace = fields.namespace.trim();
  const check = fields.check.trim();
  const services = (fields.service.match(/[^\s,]+/g) ?? []).map((text) => {
    const offered = offeredService(text);
    if (offered) return offered;
    throw refusedInput("Invalid service", `Write ${text} as ${SERVICE_FORM}.`);
  });
  // A comma can be part of a URL, so it separates only at the end of one.
  const urls = fields.endpoint.split(/,?\s+|,(?=\w+:\/\/)|,$/).filter(Boolean);
  return {
    id: fields.id.trim(),
    services,
    endpoints: urls.map((url) => ({ url: withScheme(url) ?? url })),
    ...(namespace && { namespace }),
    ...(from && { place: from }),
    ...(lat && lon && { coordinates: { latitude: Number(lat), longitude: Number(lon) } }),
    ...(check && { check }),
  };
}

/** Returns null if no cluster has the id. The registration itself then says if the id is invalid. */
export async function clusterWith(id: string): Promise<Cluster | null> {
  try {
    return await answer(api.clusters[":id"].$get({ param: { id: encodeURIComponent(id) } }));
  } catch (error) {
    if (error instanceof Refused && error.problem.status < 500) return null;
    throw error;
  }
}

/** A replacement is always a loss here, because the form says that it adds a cluster. */
export async function lossesOf(before: Cluster, after: Registration): Promise<string[]> {
  const addresses = listed(before.endpoints.map(({ url }) => url));
  return [
    `The cluster ${before.cluster_id} at ${addresses} would be replaced. To keep it, choose another id`,
    ...replacementLosses(before, { ...after, health_check: after.check }),
    ...(await lossesWithout({ ...before, services: abandonedServices(before, after) }, "for-good")),
  ];
}
