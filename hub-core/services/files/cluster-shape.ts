/** The properties of a cluster from which its memory and its price follow. */
import { checkedUrls } from "../../base/checks/endpoints.ts";
import type { Federation } from "../../base/config/index.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { NO_DECISIONS } from "../../base/wire/decisions.ts";
import { footprintOf, recordOf, registrationOf, writtenRegistrationSchema } from "../../catalog/registry/index.ts";

export { CATALOG_BYTES } from "../../catalog/registry/index.ts";

export interface ClusterShape {
  /** The size of its encoded record. */
  readonly bytes: number;
  /** The part of the catalog's space that it takes. */
  readonly space: number;
  readonly services: number;
  /** The URLs that a hub checks. */
  readonly checks: number;
  /** Null means the profile's interval. */
  readonly checkEveryMs: DurationMs | null;
  readonly sendsHeartbeats: boolean;
}

/** A long id, four endpoints with a cloud's host names, four services with tags, a check, and 450 bytes of metadata. */
export const ORDINARY: ClusterShape = {
  bytes: 1_400,
  space: 1_350,
  services: 4,
  checks: 1,
  checkEveryMs: null,
  sendsHeartbeats: false,
};

/** Takes the body of `POST /api/clusters`. Returns the reasons instead if the federation would refuse it. */
export function shapeOf(body: unknown, { hubs, settings }: Federation, now: Millis): ClusterShape | string[] {
  const { data, error } = writtenRegistrationSchema.safeParse(body);
  if (error) return error.issues.map(({ path, message }) => `${path.join(".")}: ${message}`);
  const cluster = registrationOf(data);
  const { id: self = "", region = "" } = hubs.at(-1) ?? {};
  const { coordinates = { latitude: 0, longitude: 0 }, endpoints, services, healthCheck, ttlMs } = cluster;
  const footprint = footprintOf(
    recordOf(cluster, {
      ...{ self, region, coordinates, now, registration: now, incarnation: 1, decisions: NO_DECISIONS },
      ...{ known: undefined, former: undefined, config: settings.registry },
    }),
  );
  if ("problem" in footprint) return [footprint.problem.detail];
  const urls = endpoints.map(({ url }) => url);
  return {
    ...footprint,
    services: services.length,
    checks: healthCheck ? checkedUrls(healthCheck.url, urls).size : 0,
    checkEveryMs: healthCheck?.intervalMs ?? null,
    sendsHeartbeats: ttlMs !== undefined,
  };
}
