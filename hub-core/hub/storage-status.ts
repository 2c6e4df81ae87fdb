/** The state of the hub's storage, as reported by its runner. */
import { type Reply, refused } from "../base/problem.ts";
import { DEFAULT_NAMESPACE } from "../base/types.ts";
import type { Hub } from "./hub.ts";
import type { Request } from "./requests/requests.ts";

/**
 * Requests that are refused while storage is full. Deletions free space, lease renewals keep locks alive, and votes and
 * heartbeats need almost none, so those continue.
 */
const NEEDS_ROOM: ReadonlySet<Request["kind"]> = new Set<Request["kind"]>([
  "cluster-register",
  "latency-report",
  "lease-grant",
  "proposal-create",
  "sites-write",
  "state-advance",
  "state-eventual-put",
  "state-put",
  "state-transaction",
  "test-message-start",
]);

export function needsRoom({ kind }: Pick<Request, "kind">): boolean {
  return NEEDS_ROOM.has(kind);
}

type Parts = Pick<Hub, "declarations" | "registry">;

/** The requests that bring a site back may use the runner's reserve. They add little to what was stored before. */
function isRepair(request: Request, { declarations, registry }: Parts): boolean {
  if (request.kind === "sites-write") return request.action !== "apply" && request.action !== "restore";
  if (request.kind !== "cluster-register") return false;
  const { clusterId, namespace = DEFAULT_NAMESPACE, services } = request.cluster;
  const declared = declarations.of(namespace)?.declaration.services ?? [];
  return registry.remembers(clusterId) || services.some(({ name }) => declared.some((each) => each.name === name));
}

export class StorageStatus {
  /** True if the hub's earlier storage was lost. */
  readonly isLost: boolean;
  /** Describes the shortage, such as "the disk under hub-a is full"; null if there is space. */
  shortage: string | null = null;

  constructor(isLost: boolean) {
    this.isLost = isLost;
  }

  refusal(request: Request, hub: Parts): Reply | null {
    if (this.shortage === null || !needsRoom(request) || isRepair(request, hub)) return null;
    if (request.kind === "state-transaction" && request.writes.every(({ kind }) => kind !== "put")) return null;
    const detail = `${this.shortage}, so nothing was written. Reads and routes go on. Writes are accepted again as soon as there is room.`;
    return refused(507, "storage_full", detail);
  }
}
