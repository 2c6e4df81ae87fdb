/** Continuous load with keep-alive connections and no retries. Every unexpected response counts as a failure. */
import { setTimeout as sleep } from "node:timers/promises";
import type { LocalPlanet, Question } from "./local-planet.ts";
import { served } from "./questions.ts";

export interface Failure {
  readonly at: string;
  readonly what: string;
  readonly outcome: string;
}

interface Load {
  readonly planet: LocalPlanet;
  readonly clusterUrl: string;
  readonly failures: Failure[];
  /** Value by key, of writes that were acknowledged. */
  readonly acknowledged: Map<string, number>;
  readonly asked: Map<string, number>;
  isOver: boolean;
}

const PAUSE_MS = 25;
/** Longer than the runtime's grace period for idle connections. */
const SLOW_MS = 15_000;
const SLOW_CLIENTS = 3;
const CITIES = ["New York", "London", "Singapore", "Nairobi", "Frankfurt"];

export interface SteadyLoad {
  readonly failures: readonly Failure[];
  readonly acknowledged: ReadonlyMap<string, number>;
  /** Requests by kind. */
  readonly asked: ReadonlyMap<string, number>;
  stop(): Promise<void>;
}

/** `clusterUrl`: of a service that answers health checks. */
export function steadyLoad(planet: LocalPlanet, clusterUrl: string): SteadyLoad {
  const load: Load = {
    ...{ planet, clusterUrl, failures: [], acknowledged: new Map(), asked: new Map() },
    isOver: false,
  };
  const slowClients = Array.from({ length: SLOW_CLIENTS }, () => slow);
  const clients = [routes, writes, writes, reads, registrations, heartbeats, proxied, ...slowClients].map(
    async (client, i) => {
      for (let n = 0; !load.isOver; n++) {
        await client(load, n, i);
        await sleep(PAUSE_MS);
      }
    },
  );
  return {
    ...load,
    async stop() {
      load.isOver = true;
      await Promise.all(clients);
    },
  };
}

/** Returns the response body. An unexpected status counts as a failure and returns undefined. */
async function ask(load: Load, kind: string, path: string, question: Question, expected: readonly number[]) {
  load.asked.set(kind, (load.asked.get(kind) ?? 0) + 1);
  const at = new Date().toISOString();
  const what = `${question.method ?? "GET"} ${path}`;
  try {
    const { status, body } = await load.planet.call(null, path, { role: "operator", timeoutMs: 30_000, ...question });
    if (expected.includes(status)) return body as Record<string, unknown>;
    load.failures.push({ at, what, outcome: `${status} ${JSON.stringify(body)}` });
  } catch (error) {
    const { cause } = error as { readonly cause?: unknown };
    load.failures.push({ at, what, outcome: `${String(error)} ${String(cause ?? "")}` });
  }
  return undefined;
}

async function routes(load: Load, n: number): Promise<void> {
  const from = encodeURIComponent(CITIES[n % CITIES.length] as string);
  await ask(load, "route", `/api/route?service=checkout&from=${from}`, {}, [200]);
}

async function proxied(load: Load): Promise<void> {
  await ask(load, "proxied", "/proxy/checkout/basket", {}, [200]);
}

/** A slow request that cannot be retried, so cutting it off is a visible failure. */
async function slow(load: Load, n: number, client: number): Promise<void> {
  // Stagger the clients, so that a long request is in flight whenever a region stops.
  if (n === 0) await sleep(((client % SLOW_CLIENTS) * SLOW_MS) / SLOW_CLIENTS);
  const path = `/proxy/checkout/order?delay_ms=${SLOW_MS + n * 100}`;
  await ask(load, "slow", path, { method: "POST", body: n }, [200]);
}

async function writes(load: Load, n: number, client: number): Promise<void> {
  const key = `load/${client}/${n}`;
  const headers = { "idempotency-key": `load-${client}-${n}` };
  const written = await ask(load, "write", `/api/state/${key}`, { method: "PUT", body: n, headers }, [200, 201]);
  if (written) load.acknowledged.set(key, n);
}

async function reads(load: Load, n: number): Promise<void> {
  const keys = [...load.acknowledged.keys()];
  const key = keys[(n * 7_919) % keys.length];
  if (key === undefined) return;
  const found = await ask(load, "read", `/api/state/${key}`, {}, [200]);
  if (found && found.value !== load.acknowledged.get(key))
    load.failures.push({ at: "", what: `GET ${key}`, outcome: `is ${JSON.stringify(found.value)}` });
}

async function registrations(load: Load, n: number): Promise<void> {
  const body = {
    cluster_id: `load-${n % 10}`,
    endpoints: [{ url: load.clusterUrl }],
    services: [{ name: "load", capacity: 10 + n }],
    health_check: { url: `${load.clusterUrl}/health`, interval_ms: 5_000, timeout_ms: 5_000 },
  };
  await ask(load, "registration", "/api/clusters", { method: "POST", body }, [200, 201]);
  await sleep(100);
}

/** Sends heartbeats for clusters that were registered before the load began. */
async function heartbeats(load: Load, n: number): Promise<void> {
  const body = { load: (n % 10) / 10 };
  await ask(load, "heartbeat", `/api/clusters/beating-${n % 3}/heartbeat`, { method: "PUT", body }, [200]);
}

/** Registers the clusters that `heartbeats` uses. */
export async function registerBeating(planet: LocalPlanet, clusterUrl: string): Promise<void> {
  for (let i = 0; i < 3; i++) {
    const body = {
      cluster_id: `beating-${i}`,
      endpoints: [{ url: clusterUrl }],
      services: [{ name: "beating" }],
      ttl_ms: 60_000,
    };
    const { status } = await served(planet, null, "/api/clusters", { method: "POST", role: "operator", body });
    if (status >= 300) throw new Error(`beating-${i} was not registered: ${status}`);
  }
}
