import { answered, type Reply } from "../../../../hub-core/base/problem.ts";
import type { GroupId } from "../../../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../../../hub-core/base/wire/log.ts";
import type { HubContext } from "../../../hub-client/index.ts";
import { askComplete } from "./sections.ts";

/** The groups that a complete backup has. */
export async function groupsOf(c: HubContext): Promise<Reply<GroupId[]>> {
  // The edge that has asked for one group of this region uses its own list.
  const isPart = c.env.handover.redirects > 0;
  const listed = isPart ? null : await askComplete(c, { kind: "group-list" });
  if (listed && !listed.ok) return listed;
  const { groups = [], removed = [] } = listed?.value ?? {};
  const configured = c.env.deployment.federation.hubs.flatMap(({ tier, region }) => (tier === "global" ? [] : region));
  const regions = [...new Set([...configured, ...groups])].filter((group) => !removed.includes(group));
  return answered([GLOBAL_GROUP, ...regions.sort()]);
}
