import type { ReplyContext } from "../base/machine/outbox.ts";
import type { GroupId, HubId, HubIdentity } from "../base/types.ts";
import type { Gossip } from "../protocols/gossip/index.ts";
import type { Membership } from "../protocols/membership/index.ts";
import type { HubParts } from "../sites/hub-parts.ts";
import type { Notifications } from "../sites/notifications/index.ts";
import type { Declarations } from "../sites/store/declarations.ts";

export interface GroupView {
  readonly id: GroupId;
  readonly role: "up" | "down" | "acting";
  readonly membership: Membership;
  readonly gossip: Gossip;
}

/** Everything that this layer needs from the hub that runs it. Each user picks its part. */
export interface AdminParts extends HubParts {
  readonly groups: readonly GroupView[];
  readonly declarations: Declarations;
  readonly notifications: Notifications;
  readonly actingCoordinator: { readonly isLeaving: boolean };
  readonly agreement: HubParts["agreement"] & {
    setStopped(group: GroupId, isStopped: boolean, ctx: ReplyContext): void;
    replaceLog(group: GroupId, lineage: number, ctx: ReplyContext): void;
    leadAlone(group: GroupId, ctx: ReplyContext): void;
  };
  find(id: HubId): HubIdentity | undefined;
  groupFor(hub: HubIdentity): GroupView | undefined;
  partFrom(which: (hub: HubIdentity) => boolean, ctx: ReplyContext): void;
}
