/** Adds hubs whose addresses come from an external source, such as an operator. */
import type { HubIdentity } from "../base/types.ts";
import type { StepContext } from "./effects.ts";
import type { Hub } from "./hub.ts";

export function introduce(
  hub: Pick<Hub, "groupFor" | "otherGlobal" | "remember" | "self">,
  others: readonly HubIdentity[],
  ctx: StepContext,
): void {
  for (const other of others) {
    if (other.hubId === hub.self.hubId) continue;
    if (other.tier === "global" && hub.self.tier === "global") hub.otherGlobal = { hubId: other.hubId, at: ctx.now };
    hub.remember(other);
    hub.groupFor(other)?.membership.introduce(other, ctx);
  }
}
