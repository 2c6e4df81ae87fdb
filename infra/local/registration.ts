/** A minimal agent for emulated clusters. It registers, reports load changes, and registers again if necessary. */

import { type IncomingMessage, type RequestOptions, request } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { USER_AGENT } from "../../client/user-agent.ts";
import { LABEL_NAMES } from "../../hub-core/base/cluster-labels.ts";
import type { FederationCluster } from "../../hub-core/base/config/index.ts";
import { NEARLY_FULL } from "../../hub-core/base/load/nearly-full.ts";
import { type Backoff, delayOf, withJitter } from "../../hub-core/base/time/backoff.ts";
import { messageOf } from "../base/errors.ts";

export interface ClusterAgent {
  readonly cluster: FederationCluster;
  readonly edgeUrl: string;
  /** Returns an operator token. */
  readonly token: () => Promise<string>;
  /** Base URL of the cluster itself. */
  readonly url: string;
  inFlight(): number;
}

const RETRY: Backoff = { firstMs: 250, longestMs: 2_000 };
const POLL_MS = 5_000;
const CHECK_INTERVAL_MS = 2_000;
/** Health check timeout. It is generous, because responses are slow while all regions start on one machine. */
const CHECK_TIMEOUT_MS = 2_000;
/** Registrations are spread over this period, which also staggers their later health checks. */
const ARRIVE_WITHIN_MS = 1_000;
const CATALOG_WITHIN_MS = 15_000;
const CALL_TIMEOUT_MS = 10_000;
/** Smallest load change that triggers a heartbeat. */
const LOAD_STEP = 0.05;

/** How long the cluster at `index` of `count` waits before it registers. */
export function arrivalMs(index: number, count: number): number {
  return Math.floor((ARRIVE_WITHIN_MS * index) / count);
}

/**
 * Waits until a hub of the region has the catalog. Earlier registrations would be forwarded to regions that are starting
 * too, and slow down the start of the whole planet.
 */
export async function awaitCatalog({ edgeUrl, token }: Pick<ClusterAgent, "edgeUrl" | "token">): Promise<void> {
  const headers = { authorization: `Bearer ${await token()}` };
  const deadline = Date.now() + CATALOG_WITHIN_MS;
  while (Date.now() < deadline) {
    const isSynced = await send(`${edgeUrl}/health`, { headers })
      .then(({ answer }) => (JSON.parse(answer) as { readonly synced?: boolean }).synced)
      .catch(() => false);
    if (isSynced) return;
    await sleep(RETRY.firstMs);
  }
}

/** Runs forever. Throws only if the edge rejects the registration as invalid. */
export async function keepRegistered(agent: ClusterAgent): Promise<never> {
  for (;;) {
    await register(agent);
    await stayRegistered(agent);
  }
}

async function register(agent: ClusterAgent): Promise<void> {
  for (let waits = 0; ; waits++) {
    const status = await call(agent, "POST", "/api/clusters", registration(agent.cluster, agent.url));
    if (status === 200 || status === 201) return;
    if (status === 400 || status === 401 || status === 403 || status === 422) {
      throw new Error(`registration refused with ${status} by ${agent.edgeUrl}`);
    }
    await sleep(withJitter(delayOf(RETRY, waits), Math.random()));
  }
}

/** Returns when the cluster is no longer registered. An unreachable edge is ignored, because it may be restarting. */
async function stayRegistered(agent: ClusterAgent): Promise<void> {
  const path = `/api/clusters/${encodeURIComponent(agent.cluster.id)}`;
  let told = 0;
  for (;;) {
    await sleep(POLL_MS * (0.9 + 0.2 * Math.random()));
    const load = loadOf(agent.cluster, agent.inFlight());
    const changed = Math.abs(load - told) >= LOAD_STEP || load >= NEARLY_FULL;
    const status = changed
      ? await call(agent, "PUT", `${path}/heartbeat`, { load, in_flight: agent.inFlight() })
      : await call(agent, "GET", path);
    if (status === 404) return;
    if (changed && status === 200) told = load;
  }
}

export function loadOf(cluster: FederationCluster, inFlight: number): number {
  const capacity = cluster.services.reduce((sum, service) => sum + (service.capacity ?? 0), 0);
  return capacity === 0 ? 0 : Math.min(NEARLY_FULL, inFlight / capacity);
}

export function registration(cluster: FederationCluster, url: string): Record<string, unknown> {
  return {
    cluster_id: cluster.id,
    region: cluster.region,
    coordinates: cluster.coordinates,
    endpoints: [{ url }],
    services: cluster.services.map(({ name, version, tags, weight, capacity }) => ({
      name,
      ...(version === null ? {} : { version }),
      ...(tags.length === 0 ? {} : { tags }),
      weight,
      ...(capacity === null ? {} : { capacity }),
    })),
    health_check: { url: `${url}/health`, interval_ms: CHECK_INTERVAL_MS, timeout_ms: CHECK_TIMEOUT_MS },
    ...(cluster.namespace === null ? {} : { namespace: cluster.namespace }),
    ...Object.fromEntries(LABEL_NAMES.filter((name) => cluster[name] !== null).map((name) => [name, cluster[name]])),
  };
}

/** Returns the HTTP status, or null if there was no response. */
async function call(agent: ClusterAgent, method: string, path: string, body?: unknown): Promise<number | null> {
  try {
    const headers = {
      authorization: `Bearer ${await agent.token()}`,
      "content-type": "application/json",
      "user-agent": USER_AGENT,
    };
    const { status, answer } = await send(`${agent.edgeUrl}${path}`, { method, headers }, JSON.stringify(body));
    // The cluster must not wait for a hub that may never return.
    if (status === 503 && answer.includes('"records_missing"')) return 404;
    if (status >= 300 && status !== 404)
      console.error(`${agent.cluster.id}: ${method} ${path} gave ${status} ${answer.slice(0, 500)}`);
    return status;
  } catch (error) {
    console.error(`${agent.cluster.id}: ${method} ${path}: ${messageOf(error)}`);
    return null;
  }
}

/** Uses `node:http`, because loading `fetch` would double the CPU time that this process takes to start. */
async function send(url: string, options: RequestOptions, body?: string): Promise<{ status: number; answer: string }> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const sending = request(url, { ...options, signal: AbortSignal.timeout(CALL_TIMEOUT_MS) }, resolve);
    sending.setHeader("user-agent", "mpreg-emulated-cluster").on("error", reject).end(body);
  });
  return { status: response.statusCode ?? 0, answer: await text(response) };
}
