/** Smoke tests of a region during an update, through its public API. */
import { setTimeout as sleep } from "node:timers/promises";
import type { HubStatus, RegistryStatus, ServicePage } from "../../../client/answers.ts";
import { fetchAsMpreg } from "../../../client/user-agent.ts";
import { messageOf } from "../errors.ts";
import type { Access } from "./hub-duties.ts";
import type { RegionAddress } from "./region-health.ts";

const CALL_TIMEOUT_MS = 10_000;
const PAUSE_MS = 100;
/** A service name that does not exist. */
const NOBODY = "mpreg-update-probe";

interface Question {
  readonly path: string;
  readonly isWell: (status: number, text: string) => boolean;
}

const isOk = (status: number): boolean => status === 200;
/**
 * The smoke test requests. They cover health, catalog, consensus and the proxy without sending traffic to a real
 * service.
 */
const QUESTIONS: readonly Question[] = [
  { path: "/health", isWell: isOk },
  { path: "/api/services", isWell: isOk },
  { path: "/api/state?limit=1", isWell: isOk },
  { path: `/proxy/${NOBODY}/`, isWell: (status, text) => status === 404 || NO_FAULT.test(text) },
];
/** Number of services for which routing is tested. */
const MOST_ROUTED = 5;

/** Repeats the smoke tests for `forMs`. Returns the first failure, or null. */
export async function probe(access: Access, forMs: number): Promise<string | null> {
  const until = Date.now() + forMs;
  const questions = [...QUESTIONS, ...(await servicesAt(access)).map(routeTo)];
  do {
    for (const question of questions) {
      const failure = await failureOf(access, question);
      if (failure !== null) return `GET ${question.path}: ${failure}`;
    }
    await sleep(PAUSE_MS);
  } while (Date.now() < until);
  return null;
}

/** These errors are caused by the clusters or an absent hub, not by the new build. */
const NO_FAULT = /"(no_eligible_cluster|service_unknown|records_missing)"/;

function routeTo(service: string): Question {
  const path = `/api/route?service=${encodeURIComponent(service)}`;
  return { path, isWell: (status, text) => isOk(status) || NO_FAULT.test(text) };
}

/** Returns no services on an error, which the `/api/services` smoke test then reports. */
async function servicesAt(access: Access): Promise<readonly string[]> {
  const response = await get(access, `/api/services?limit=${MOST_ROUTED}`).catch(() => null);
  if (!response?.ok) return [];
  return ((await response.json()) as ServicePage).services.map(({ name }) => name);
}

async function failureOf(access: Access, { path, isWell }: Question): Promise<string | null> {
  try {
    const response = await get(access, path);
    const text = await response.text();
    return isWell(response.status, text) ? null : `${response.status} ${text.slice(0, 300)}`;
  } catch (error) {
    return messageOf(error);
  }
}

/** Number of clusters that the region's hubs own. Returns 0 on an error. */
export async function clustersAt(access: Access, { hubs }: RegionAddress): Promise<number> {
  const response = await get(access, "/api/registry/status").catch(() => null);
  if (!response?.ok) return 0;
  const all = ((await response.json()) as RegistryStatus).hubs;
  return all.reduce((sum, { hub_id, clusters }) => sum + (hubs.includes(hub_id) ? (clusters ?? 0) : 0), 0);
}

/** Whether the global group would lose its quorum without `region`, according to a member in another region. */
export async function isNeeded(
  region: string,
  others: readonly RegionAddress[],
  token: Access["token"],
): Promise<boolean> {
  for (const { url, hubs } of others) {
    for (const hub of hubs) {
      const response = await get({ url, token }, `/hubs/${encodeURIComponent(hub)}/api/status`).catch(() => null);
      if (!response?.ok) continue;
      const survives = ((await response.json()) as Partial<HubStatus>).consensus?.global?.survives;
      if (survives) return survives.regions_at_risk?.includes(region) ?? true;
    }
  }
  return true;
}

async function get({ url, token }: Access, path: string): Promise<Response> {
  return fetchAsMpreg(`${url}${path}`, {
    headers: { authorization: `Bearer ${await token()}` },
    signal: AbortSignal.timeout(CALL_TIMEOUT_MS),
  });
}
