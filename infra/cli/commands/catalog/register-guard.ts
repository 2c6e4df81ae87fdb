/** Guards `mpreg register`, which replaces all fields of a cluster whose id exists. */
import type { z } from "zod";
import type { Cluster } from "../../../../client/answers.ts";
import { checkedUrls } from "../../../../hub-core/base/checks/endpoints.ts";
import { isTunnel } from "../../../../hub-core/base/network/endpoint-address.ts";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import type { registrationSchema } from "../../../../hub-core/catalog/registry/index.ts";
import { abandonedServices, replacementLosses } from "../../../../lib/losses.ts";
import { call, segment, type Target } from "../../../base/api.ts";
import { type Consent, guard } from "../../guard.ts";
import { LOOK_UP } from "../preview.ts";
import { isInUse, lastCopyLosses } from "./last-copy.ts";

export type Registration = z.output<typeof registrationSchema>;

/** Null if there is none, or if the edge does not say. */
export async function registeredAs(target: Target, id: string): Promise<Cluster | null> {
  const param = { id: segment(id) };
  const found = await call(target, ({ api }) => api.clusters[":id"].$get({ param }), LOOK_UP).catch(() => null);
  return found?.ok ? found.body : null;
}

export async function guardReplacement(
  target: Target,
  before: Cluster,
  after: Registration,
  consent: Consent,
): Promise<void> {
  // The edge refuses to replace a declared cluster.
  if (before.declared) return;
  const abandoned = isInUse(before) ? abandonedServices(before, after) : [];
  const losses = await Promise.all([
    replacementLosses(before, after, after.coordinates || after.region ? undefined : await hubPlaces(target)),
    lastCopyLosses(target, { ...before, services: abandoned }),
    brokenMove(target, before, after),
  ]);
  const advice =
    (after.namespace ?? DEFAULT_NAMESPACE) === before.namespace
      ? `A registration replaces all fields, so repeat those that mpreg clusters show ${before.cluster_id} lists`
      : `To keep it there, add --namespace ${before.namespace}`;
  await guard(
    losses.flat(),
    consent,
    losses[0].length > 0 ? `${advice}. To add a copy, choose another --id` : undefined,
  );
}

async function hubPlaces(target: Target): Promise<Cluster["coordinates"][] | undefined> {
  const status = await call(target, ({ api }) => api.registry.status.$get(), LOOK_UP).catch(() => null);
  return status?.ok ? status.body.hubs.map(({ coordinates }) => coordinates) : undefined;
}

/** A hub checks only what is registered, so this machine tries the new address of a service's last healthy cluster. */
async function brokenMove(target: Target, before: Cluster, after: Registration): Promise<string[]> {
  const { state, cluster_id: id } = before;
  const [old, next] = [triedUrls(before), triedUrls(after)];
  const isWorking = state === "passing" || state === "warning";
  if (!isWorking || next.length === 0 || next.some((url) => old.includes(url))) return [];
  const losses = await lastCopyLosses(target, before);
  if (losses.length === 0) return [];
  const { check, checkConnection } = await import("../../../agent/check.ts");
  const options = after.health_check && { ...after.health_check, timeout_ms: LOOK_UP.timeoutMs };
  const results = await Promise.all(next.map((url) => (options ? check(url, options) : checkConnection(url))));
  if (results.some(({ problem }) => problem === null)) return [];
  return [`${id} works now, but would fail when tried from this machine: ${results[0]?.problem}`, ...losses];
}

function triedUrls({ endpoints, health_check: check }: Cluster | Registration): string[] {
  const urls = endpoints.map(({ url }) => url).filter((url) => !isTunnel(url));
  return check ? [...checkedUrls(check.url, urls).keys()] : urls;
}
