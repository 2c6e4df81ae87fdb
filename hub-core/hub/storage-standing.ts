/** The storage under a hub, as its runner judges it. */
import { type Reply, refused } from "../common/problem.ts";
import type { Request } from "./requests/requests.ts";

/**
 * Requests that need more storage than they free. All others go on: deletions make room, locks are kept by renewing them, and a
 * vote or a heartbeat takes next to nothing.
 */
const NEEDS_ROOM: ReadonlySet<Request["kind"]> = new Set<Request["kind"]>([
  "cluster-register",
  "latency-report",
  "lease-grant",
  "proposal-create",
  "state-advance",
  "state-eventual-put",
  "state-put",
  "test-message-start",
]);

export function needsRoom({ kind }: Pick<Request, "kind">): boolean {
  return NEEDS_ROOM.has(kind);
}

export class StorageStanding {
  /** The hub stored data in an earlier run, and it is lost. */
  readonly isLost: boolean;
  /** Why there is no room, such as "the disk under hub-a is full"; null: there is room. */
  shortage: string | null = null;

  constructor(isLost: boolean) {
    this.isLost = isLost;
  }

  refusal(request: Request): Reply | null {
    if (this.shortage === null || !needsRoom(request)) return null;
    const detail = `${this.shortage}, so nothing was written. Reads and routes go on. Writes are accepted again as soon as there is room.`;
    return refused(507, "storage_full", detail);
  }
}
