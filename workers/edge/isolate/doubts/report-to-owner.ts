/** Reports unreachable clusters to their owning hub: directly within this region, otherwise through its edge. */
import type { Deployment } from "../../../../durable-objects/deployment/index.ts";
import { PeerTokens } from "../../../../durable-objects/links/index.ts";
import { USER_AGENT } from "../../../../durable-objects/version.ts";
import type { ClusterId, DurationMs, HubId } from "../../../../hub-core/base/types.ts";
import type { Telemetry } from "../../../base/telemetry/index.ts";
import { type Hubs, locateHub, regionUnreachable } from "../../hub-client/index.ts";

const WITHIN_MS: DurationMs = 3_000;

export interface ReportContext {
  readonly deployment: Deployment;
  readonly hubs: Hubs;
  readonly peerKeys: readonly string[];
  readonly telemetry: Telemetry;
}

export async function reportToOwner(owner: HubId, clusters: readonly ClusterId[], by: ReportContext): Promise<void> {
  const { deployment, hubs, telemetry } = by;
  if (deployment.hosted.includes(owner)) return checkAt(owner, clusters, hubs);
  const to = await locateHub(owner, deployment, hubs);
  const authorization = await proofFor(owner, by);
  if (!to || authorization === null) return;
  const headers = { authorization, "content-type": "application/json", "user-agent": USER_AGENT };
  const body = JSON.stringify({ clusters });
  const signal = AbortSignal.timeout(WITHIN_MS);
  try {
    // Older edges answer 404. That is harmless, because regular health checks still run.
    const answer = await fetch(`${to.url}/peer/${encodeURIComponent(owner)}/doubts`, {
      method: "POST",
      headers,
      body,
      signal,
    });
    await answer.body?.cancel();
  } catch (error) {
    regionUnreachable(owner, error, telemetry, to.region);
  }
}

export async function checkAt(owner: HubId, clusters: readonly ClusterId[], hubs: Hubs): Promise<void> {
  await Promise.all(clusters.map((clusterId) => hubs.askAt(owner, { kind: "cluster-check", clusterId })));
}

/** Builds the Authorization header. An edge authenticates as the first hub that it hosts. */
async function proofFor(owner: HubId, { deployment, peerKeys }: ReportContext): Promise<string | null> {
  const { federation, region, hosted } = deployment;
  const self = federation.hubs.find(({ id }) => id === hosted[0]);
  if (!self || peerKeys.length === 0) return null;
  const tokens = new PeerTokens({
    federation: federation.name,
    keys: peerKeys,
    self: self.id,
    region: region.id,
    tier: self.tier,
  });
  return `Bearer ${(await tokens.issue(owner, crypto.randomUUID(), Date.now())).token}`;
}
