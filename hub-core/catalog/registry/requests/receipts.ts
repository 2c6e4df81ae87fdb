/** Answers the retry of a write to a cluster from the receipt that the cluster's records carry (REG-170). */
import { answered, type Reply } from "../../../base/problem.ts";
import type { Millis } from "../../../base/types.ts";
import { IDEMPOTENCY_TTL_MS } from "../limits.ts";
import { formAt } from "../merged/store-view.ts";
import type { Uses } from "../owned/parts.ts";
import { clusterAnswer } from "./answers.ts";
import { hashRequest } from "./idempotency.ts";
import { unknown } from "./identity.ts";
import type { ClusterWrite, WriteOptions } from "./registry-requests.ts";

export function answerFromReceipt(write: WriteOptions, { self, catalog }: Uses, now: Millis): Reply | undefined {
  if (write.idempotencyKey === undefined || !isClusterWrite(write)) return undefined;
  const { clusterId } = write.kind === "cluster-register" ? write.cluster : write;
  const request = hashRequest(write);
  const receipt = [...catalog.claims.entry(clusterId).values()]
    .flatMap(({ receipts = [] }) => receipts)
    .find((each) => each.request === request && now - each.at < IDEMPOTENCY_TTL_MS);
  if (!receipt) return undefined;
  const view = catalog.cluster(clusterId);
  if (write.kind === "cluster-register") {
    const answer = { cluster_id: clusterId, hub_id: view?.owner ?? self.hubId, catalog_version: catalog.version };
    return answered(
      { ...answer, ttl_ms: write.cluster.ttlMs ?? null, registration: receipt.at },
      receipt.isCreation ? 201 : 200,
    );
  }
  if (view && write.kind !== "cluster-remove")
    return answered(clusterAnswer(view, now, formAt(self, catalog.hub(view.owner))));
  // The answer to a drain always shows the cluster.
  return write.kind === "cluster-drain" ? unknown(write) : answered(null, 204);
}

function isClusterWrite(write: WriteOptions): write is ClusterWrite {
  return "kind" in write && String(write.kind).startsWith("cluster-");
}
