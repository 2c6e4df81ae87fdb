/** The calls that an edge makes to another edge on its own behalf. */

import type { Deployment } from "../../../durable-objects/deployment/index.ts";
import { PeerTokens } from "../../../durable-objects/links/index.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { withDeadline } from "../../../lib/deadline.ts";
import { USER_AGENT } from "../../../lib/version.ts";
import type { Destination } from "./forward.ts";

const WITHIN_MS: DurationMs = 3_000;

export interface Peer {
  readonly deployment: Deployment;
  readonly peerKeys: readonly string[];
}

/** Throws if the other edge does not answer in time. An edge authenticates as the first hub that it hosts. */
export async function callPeer(
  { hub, url }: Pick<Destination, "hub" | "url">,
  action: "doubts" | "sync" | "copy",
  body: object,
  { deployment: { federation, region, hosted }, peerKeys: keys }: Peer,
): Promise<{ readonly status: number; readonly text: string }> {
  const self = federation.hubs.find(({ id }) => id === hosted[0]);
  if (!self || keys.length === 0) throw new Error("this edge has no hub or no peer key");
  const tokens = new PeerTokens({
    federation: federation.name,
    keys,
    self: self.id,
    region: region.id,
    tier: self.tier,
  });
  const { token } = await tokens.issue(hub, crypto.randomUUID(), Date.now());
  return withDeadline(WITHIN_MS, async (signal) => {
    const response = await fetch(`${url}/peer/${encodeURIComponent(hub)}/${action}`, {
      method: "POST",
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json", "user-agent": USER_AGENT },
      body: JSON.stringify(body),
      redirect: "manual",
      signal,
    });
    return { status: response.status, text: await response.text() };
  });
}
