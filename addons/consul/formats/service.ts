/** Nodes, services and checks. */
import type { DurationMs } from "../../../hub-core/base/types.ts";

export const STATUSES = ["passing", "warning", "critical"] as const;
export type Status = (typeof STATUSES)[number];

/** An agent, an edge, or a cluster that was registered through MPREG's own API. */
export interface ConsulNode {
  readonly name: string;
  readonly address: string;
  readonly datacenter: string;
}

/** An agent names its node in this header of the requests that it forwards. The value is a query string. */
export const NODE_HEADER = "x-mpreg-consul-node";

/** A session with the check `serfHealth` ends this long after its agent last renewed it. */
export const AGENT_SESSION_MS: DurationMs = 30_000;
/**
 * An agent adds this parameter when it creates a session or renews one by itself. An edge answers such a renewal with
 * `NeedsAgent` if a session with a TTL depends on it.
 */
export const BY_AGENT = "mpreg-by-agent";

/** How an agent or a hub runs a check. It is never published, because headers may contain secrets. */
export interface Probe {
  readonly url: string;
  readonly intervalMs: DurationMs;
  readonly timeoutMs: DurationMs;
  readonly method: string;
  readonly headers: readonly (readonly [string, string])[];
  readonly body: string | null;
  readonly verifiesTls: boolean;
  /** The name for which the certificate must be valid, if it is not the URL's host. */
  readonly serverName?: string;
  readonly ignoresRedirects?: boolean;
  /** How many results in a row it takes to reach each status. Absent if one is enough. */
  readonly thresholds?: Readonly<Record<Status, number>>;
}

export interface Check {
  readonly id: string;
  readonly name: string;
  /** `ttl`, `http`, `tcp`, `grpc` or `maintenance`. Empty for a check of a node. */
  readonly type: string;
  readonly status: Status;
  readonly notes: string;
  readonly output: string;
  readonly ttlMs?: DurationMs;
  readonly probe?: Probe;
  readonly deregisterAfterMs?: DurationMs | undefined;
}

export interface Service {
  readonly id: string;
  readonly name: string;
  readonly tags: readonly string[];
  /** Empty if the service uses the address of its node. */
  readonly address: string;
  readonly port: number;
  readonly meta: Readonly<Record<string, string>>;
  readonly weights: { readonly Passing: number; readonly Warning: number };
  /** This and the next field are only shown to clients. Nomad registers again and again until they match. */
  readonly taggedAddresses?: Readonly<Record<string, { readonly Address: string; readonly Port: number }>> | undefined;
  readonly enableTagOverride?: boolean | undefined;
  readonly checks: readonly Check[];
}

/** A node as it knows itself. */
export interface LocalNode {
  readonly node: ConsulNode;
  readonly namespace: string;
  readonly services: readonly Service[];
  /** The only check that a node can have is that of its maintenance. */
  readonly nodeChecks: readonly Check[];
}

export const MAX_CHECKS = 16;
export const MAX_OUTPUT_CHARS = 512;
/** A service is removed no sooner after it became critical, as in Consul. It may still be starting. */
export const SHORTEST_DEREGISTER_MS: DurationMs = 60_000;
export const NODE_MAINTENANCE = "_node_maintenance";
export const PLAIN_GET = { method: "GET", headers: [], body: null, verifiesTls: true } as const;

/** Adds the check, or replaces the one with the same id. */
export function withCheck(service: Service, check: Check): Service {
  const at = service.checks.findIndex(({ id }) => id === check.id);
  return { ...service, checks: at === -1 ? [...service.checks, check] : service.checks.with(at, check) };
}

export function withoutCheck(service: Service, checkId: string): Service {
  return { ...service, checks: service.checks.filter(({ id }) => id !== checkId) };
}

export function nodeMaintenance(notes: string): Check {
  return {
    id: NODE_MAINTENANCE,
    name: "Node Maintenance Mode",
    type: "maintenance",
    status: "critical",
    notes,
    output: "",
  };
}
