/** Stops a node from starting without data that its state directory holds, after its id, tier or region was changed. */
import { downGroupOf, type HubIdentity } from "../../../hub-core/base/types.ts";
import { groupsLeft, lossesOf, type Place } from "../../../hub-core/hub/left-behind.ts";
import {
  type FoundHub,
  hubsStoredAt,
  hubsStoredIn,
  lossText,
  placeText,
  withContents,
} from "../../../infra/base/runtime/stored-hubs.ts";
import { nodeOf } from "./neighbours.ts";
import { announcements, homeOf, homes } from "./node-access.ts";
import { CannotStart } from "./runtime.ts";

interface ChangeOptions {
  readonly stateDir: string;
  /** True if the user accepts that data is left behind. */
  readonly leavesBehind?: boolean | undefined;
  readonly warn: (line: string) => void;
}

export async function checkNode(hub: HubIdentity, { stateDir, leavesBehind, warn }: ChangeOptions): Promise<void> {
  const [own] = hubsStoredAt(homeOf(stateDir, hub.hubId));
  const refuse = (what: string, way: string): void => {
    if (leavesBehind) return warn(`left behind: ${what}`);
    const anyway = "To start without the data, add --leave-behind once. Its files stay on the disk.";
    throw new CannotStart([what, way, anyway].join("\n"));
  };
  if (own) {
    const held = heldBy(own, hub);
    if (held === null) return;
    return refuse(
      `${hub.hubId} was a ${placeText(own.self)}. As a ${placeText(hub)} it would leave behind ${held}`,
      `To keep the data, restore its tier and region. To change them, first let another hub join that group, and run mpreg shutdown ${hub.hubId}.`,
    );
  }
  for (const other of hubsStoredIn(homes(stateDir))) {
    const { hubId, address } = other.self;
    if (await nodeOf(announcements(stateDir), hubId)) continue;
    // Several nodes may share a state directory, but they cannot share an address or be the parent of the same group.
    const group = downGroupOf(other.self);
    const isSameParent = group !== null && group === downGroupOf(hub);
    const held = heldBy(other, null) ?? (isSameParent ? `the log of group ${group}` : null);
    if (held === null) continue;
    const what = `${stateDir} holds the hub ${hubId} (${placeText(other.self)}) with ${held}. ${hub.hubId} starts without that`;
    const way = isSameParent
      ? `To keep the data, use the id ${hubId} again. With a new id, a ${hub.tier} hub founds an empty group.`
      : `To keep the data, use the id ${hubId} again. To rename it, run mpreg shutdown ${hubId} while the other hubs of its group run.`;
    if (isSameParent || address === hub.address) refuse(what, way);
    else warn(what);
  }
}

/** Describes what a stopped node has not handed over and would not have in its `next` place, or returns null. */
function heldBy(stored: FoundHub, next: Place | null): string | null {
  if (groupsLeft({ self: stored.self, next }).length === 0) return null;
  const [loss] = lossesOf([withContents(stored, next)]).values();
  // A node that handed over its votes and clusters left in order, so hubs on other machines have its eventual keys.
  return loss && loss.votes.length + loss.clusters > 0 ? lossText(loss) : null;
}
