/**
 * Remembers which hub accepted each cluster's last heartbeat. Asking that hub first saves a redirect. An outdated entry
 * is harmless, because a former owner redirects like any other hub.
 */
import type { ClusterId, HubId } from "../../hub-core/base/types.ts";
import type { Request as HubRequest } from "../../hub-core/hub/index.ts";
import type { Asked, Hubs } from "./hubs.ts";

const MAX_OWNERS = 10_000;
const owners = new Map<ClusterId, HubId>();

export function ownerFirst(hubs: Hubs, question: HubRequest): Hubs {
  const owner = question.kind === "cluster-heartbeat" ? owners.get(question.clusterId) : undefined;
  if (owner === undefined || !hubs.candidates.includes(owner)) return hubs;
  return hubs.among([owner, ...hubs.candidates.filter((hub) => hub !== owner)]);
}

export function rememberOwner(question: HubRequest, { hubId, reply }: Asked): void {
  if (question.kind !== "cluster-heartbeat") return;
  if (owners.size >= MAX_OWNERS) owners.clear();
  if (reply.ok) owners.set(question.clusterId, hubId);
  else owners.delete(question.clusterId);
}
