/** Guards `mpreg register`. It replaces all fields of a cluster whose id exists, and a wrong endpoint takes visitors. */

import { z } from "zod";
import type { Cluster } from "../../../../client/answers.ts";
import { checkedUrls } from "../../../../hub-core/base/checks/endpoints.ts";
import type { HealthCheck } from "../../../../hub-core/base/config/keys/health-check.ts";
import { withLongForms } from "../../../../hub-core/base/config/keys/short-forms.ts";
import { idSchema } from "../../../../hub-core/base/input/schemas.ts";
import { isTunnel } from "../../../../hub-core/base/network/endpoint-address.ts";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import { abandonedServices, isInUse, type Replacement, replacementLosses } from "../../../../lib/losses.ts";
import { segment, type Target } from "../../../base/api.ts";
import { type Consent, guard } from "../../guard.ts";
import { spoken } from "../../parse-time.ts";
import { LOOK_UP_WITHIN_MS, mustRead, readIfPresent, unknownLosses } from "../look-up.ts";
import { lastCopyLosses } from "./last-copy.ts";

export interface Registration extends Replacement {
  readonly cluster_id: string;
  readonly health_check?: HealthCheck | undefined;
  readonly ttl_ms?: number | undefined;
}

const HEALTH_PAGE = /\/(health(?:z|-?check)?|readyz|livez)\/?$/i;

const requiredLists = z.object({
  endpoints: z.array(z.object({ url: z.string() })).min(1),
  services: z.array(z.object({ name: z.string() })).min(1),
});

/** Undefined for a body that the edge will refuse, because it lacks a required field. */
export function registrationIn(body: unknown): Registration | undefined {
  const expanded = withLongForms(body);
  const given = (expanded.ok ? (expanded.body ?? {}) : {}) as Partial<Registration>;
  const cluster_id = idSchema.safeParse(given.cluster_id).data;
  const isComplete = requiredLists.safeParse(given).success;
  return cluster_id && isComplete ? { ...(given as Registration), cluster_id } : undefined;
}

/** Undefined if there is none. Throws if the edge does not say. */
export async function registeredAs(target: Target, id: string): Promise<Cluster | undefined> {
  const param = { id: segment(id) };
  return readIfPresent(target, ({ api }) => api.clusters[":id"].$get({ param }));
}

/** Returns the cluster that the registration replaces, and the losses that it has printed. */
export async function guardRegistration(
  target: Target,
  after: Registration,
  consent: Consent,
): Promise<{ readonly before?: Cluster; readonly warned: readonly string[] }> {
  const unknown: string[] = [];
  const ifUnknown = (error: unknown): undefined => void unknown.push(...unknownLosses(error));
  const before = await registeredAs(target, after.cluster_id).catch(ifUnknown);
  // The edge refuses to replace a declared cluster.
  if (before?.declared) return { before, warned: [] };
  const wrong = wrongEndpoints(target, before, after);
  if (!before) return guard([...unknown, ...wrong], consent).then(() => ({ warned: wrong }));
  const abandoned = isInUse(before) ? abandonedServices(before, after) : [];
  const losses = await Promise.all([
    replacementLosses(
      before,
      after,
      after.coordinates || after.region ? undefined : await hubPlaces(target).catch(ifUnknown),
    ),
    lastCopyLosses(target, { ...before, services: abandoned }, "for-good"),
    brokenMove(target, before, after),
    missingHeartbeats(target, before, after),
    wrong,
    unknown,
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
  return { before, warned: losses.flat() };
}

/** These addresses pass a check, so nothing else would keep visitors away from them. */
function wrongEndpoints(target: Target, before: Cluster | undefined, { endpoints, services }: Registration): string[] {
  const edges = [target.url, ...(target.edges ?? [])].map(comparable);
  const added = endpoints.filter(({ url }) => !before?.endpoints.some((each) => each.url === url));
  return added.flatMap(({ url }) => {
    if (!target.fetch && edges.includes(comparable(url)))
      return `${url} is the address of MPREG, so visitors of this copy would get 404. The endpoint is your application's address`;
    const [, page] = HEALTH_PAGE.exec(URL.parse(url)?.pathname ?? "") ?? [];
    if (page === undefined || services.some(({ name }) => name.includes(page))) return [];
    return `${url} is a health page, and each visitor's path would be added to it. Leave /${page} out of the endpoint, and give it as the check`;
  });
}

function comparable(url: string): string {
  return url.replace("//localhost", "//127.0.0.1").replace(/\/+$/, "");
}

async function missingHeartbeats(target: Target, before: Cluster, after: Registration): Promise<string[]> {
  if (!after.ttl_ms || before.ttl_ms || !isInUse(before)) return [];
  const losses = await lastCopyLosses(target, before);
  return losses.length === 0 ? [] : [heartbeatText(after), ...losses];
}

export function heartbeatText({ cluster_id: id, ttl_ms = 0 }: Registration): string {
  return `${id} loses its clients after ${spoken(ttl_ms)} without a heartbeat, and this command sends none. mpreg agent does`;
}

async function hubPlaces(target: Target): Promise<Cluster["coordinates"][]> {
  const status = await mustRead(target, ({ api }) => api.registry.status.$get());
  return status.hubs.map(({ coordinates }) => coordinates);
}

/** Tries the new address or check of a service's last healthy cluster from this machine, because a hub checks only what is registered. */
async function brokenMove(target: Target, before: Cluster, after: Registration): Promise<string[]> {
  const { state, cluster_id: id } = before;
  const isAllNew = (old: string[], next: string[]): boolean => !next.some((url) => old.includes(url));
  const checked = checkedIn(after);
  const endpoints = endpointsOf(after);
  const isCheckNew = isAllNew(checkedIn(before), checked) || demandsOf(before) !== demandsOf(after);
  // A check at another server, or with another scheme, says nothing about the endpoints.
  const areUnchecked = isAllNew(checked.map(serverOf), endpoints.map(serverOf));
  const toCheck = isCheckNew ? checked : [];
  const toConnect = areUnchecked && isAllNew(endpointsOf(before), endpoints) ? endpoints : [];
  if ((state !== "passing" && state !== "warning") || toCheck.length + toConnect.length === 0) return [];
  const losses = await lastCopyLosses(target, before);
  if (losses.length === 0) return [];
  const { check, checkConnection } = await import("../../../agent/check.ts");
  const options = { ...after.health_check, timeout_ms: LOOK_UP_WITHIN_MS };
  const trials = await Promise.all([
    Promise.all(toCheck.map((url) => check(url, options))),
    Promise.all(toConnect.map((url) => checkConnection(url))),
  ]);
  const [failure] = trials.flatMap((results) => (results.some(({ problem }) => problem === null) ? [] : results));
  return failure ? [`${id} works now, but would fail when tried from this machine: ${failure.problem}`, ...losses] : [];
}

function endpointsOf({ endpoints }: Cluster | Registration): string[] {
  return endpoints.map(({ url }) => url).filter((url) => !isTunnel(url));
}

function checkedIn(cluster: Cluster | Registration): string[] {
  const { health_check: check } = cluster;
  return check ? [...checkedUrls(check.url, endpointsOf(cluster)).keys()] : [];
}

/** Headers are left out, because the edge hides their values. */
function demandsOf({ health_check: check }: Cluster | Registration): string {
  return JSON.stringify([check?.method ?? "GET", check?.host, [check?.status ?? []].flat(), check?.body_contains]);
}

function serverOf(url: string): string {
  return `${URL.parse(url)?.protocol}//${hostOf(url)}`;
}

export function hostOf(url: string): string {
  return URL.parse(url)?.host ?? url;
}
