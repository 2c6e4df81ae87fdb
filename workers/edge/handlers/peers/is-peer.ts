import { PeerTokens } from "../../../../durable-objects/links/index.ts";
import type { HubId } from "../../../../hub-core/base/types.ts";

export interface PeerGate {
  readonly federation: string;
  readonly region: string;
  readonly keys: readonly string[];
}

/** Whether `token` is a valid peer token for the hub `self`. Only the hub itself detects replayed tokens. */
export async function isPeer(token: string, self: HubId, { federation, region, keys }: PeerGate): Promise<boolean> {
  const tokens = new PeerTokens({ federation, keys, self, region, tier: "local" });
  return (await tokens.verify(token, Date.now())).ok;
}
