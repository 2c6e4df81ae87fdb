/** Reports unreachable clusters to their owning hub: directly within this region, otherwise through its edge. */

import type { ClusterId, HubId } from "../../../../hub-core/base/types.ts";
import type { Telemetry } from "../../../base/telemetry/index.ts";
import { type Hubs, locateHub, regionUnreachable } from "../../hub-client/index.ts";
import { callPeer, type Peer } from "../../hub-client/peer-call.ts";
import { checkAt } from "./doubts.ts";

export interface ReportContext extends Peer {
  readonly hubs: Hubs;
  readonly telemetry: Telemetry;
}

export async function reportToOwner(owner: HubId, clusters: readonly ClusterId[], by: ReportContext): Promise<void> {
  const { deployment, hubs, telemetry } = by;
  if (deployment.hosted.includes(owner)) return checkAt(owner, clusters, hubs);
  const to = await locateHub(owner, deployment, hubs);
  if (!to) return;
  try {
    await callPeer(to, "doubts", { clusters }, by);
  } catch (error) {
    regionUnreachable(owner, error, telemetry, to.region);
  }
}
