/**
 * Lets an instance without a socket hand its cluster over to a standby (REG-60). A standby shows itself by heartbeats
 * that name its replaced identity. Nothing is stored, because both sides repeat their heartbeats.
 */
import { type Reply, refused } from "../../../base/problem.ts";
import type { ClusterId, DurationMs, Millis } from "../../../base/types.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";
import type { ClusterWrite } from "./registry-requests.ts";

/** A standby sends two heartbeats a second. */
const STANDBY_MS: DurationMs = 3_000;
/** An instance learns of its replacement from its next heartbeat. With the default TTL, that comes within this time. */
const UNAWARE_MS: DurationMs = 6_000;

interface Standby {
  readonly registration: number;
  readonly until: Millis;
  /** The identity of the instance that waits for a takeover. */
  leaving: number | undefined;
}

export class Standbys {
  /** The standby that was seen last, with the oldest entries first. */
  readonly #byCluster = new Map<ClusterId, Standby>();

  /** Notes a write to a cluster whose record was `before`, and adds to the reply what the instance needs to know. */
  annotate(write: ClusterWrite, before: ClusterRecord, reply: Reply, now: Millis): Reply {
    const { clusterId, registeredAt } = before;
    const own = "ifRegistration" in write ? write.ifRegistration : undefined;
    const last = this.#byCluster.get(clusterId);
    const isLeaving = last?.leaving === registeredAt;
    if (!reply.ok) {
      const { code, detail } = reply.problem;
      if (code !== "version_mismatch" || own === undefined) return reply;
      if (write.kind === "cluster-remove" && own === last?.registration) this.#byCluster.delete(clusterId);
      if (write.kind !== "cluster-heartbeat") return reply;
      this.#note(clusterId, { registration: own, until: now + STANDBY_MS, leaving: last?.leaving }, now);
      return isLeaving ? refused(412, code, detail, { is_leaving: true }) : reply;
    }
    if (write.kind === "cluster-register" && own === undefined && !write.restored) {
      if (isLeaving || !before.ttlMs || before.state === "critical") this.#byCluster.delete(clusterId);
      else this.#note(clusterId, { registration: registeredAt, until: now + UNAWARE_MS, leaving: undefined }, now);
    } else if (write.kind !== "cluster-heartbeat") return reply;
    const standby = this.#byCluster.get(clusterId);
    if (!standby || now >= standby.until) return reply;
    if (write.kind === "cluster-heartbeat" && write.isLeaving) standby.leaving = own;
    return { ...reply, value: { ...(reply.value as object), has_standby: true } };
  }

  #note(clusterId: ClusterId, standby: Standby, now: Millis): void {
    this.#byCluster.delete(clusterId);
    for (const [id, { until }] of this.#byCluster) {
      if (now < until) break;
      this.#byCluster.delete(id);
    }
    this.#byCluster.set(clusterId, standby);
  }
}
