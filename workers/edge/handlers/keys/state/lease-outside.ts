import type { Problem } from "../../../../../hub-core/base/problem.ts";
import type { GroupId } from "../../../../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../../../../hub-core/base/wire/log.ts";
import type { AnswerTo } from "../../../../../hub-core/hub/index.ts";
import { hiddenKeysOutside } from "../../../filters/auth/index.ts";
import { ask, type HubContext, reading } from "../../../hub-client/index.ts";

/** Returns null if the caller may use the lease. */
export async function leaseOutside(c: HubContext, group: GroupId, lease: string): Promise<Problem | null> {
  if (!c.env.caller.namespaces) return null;
  const scope = group === GLOBAL_GROUP ? group : `region:${group}`;
  const instead = reading(c, `/api/leases/${encodeURIComponent(lease)}?scope=${encodeURIComponent(scope)}`);
  const seen = await ask(c, { kind: "lease-get", group, lease }, { instead });
  return seen.ok ? leasedOutside(c, seen.value) : seen.problem;
}

/** The same check for a lease that has already been fetched. */
export function leasedOutside(c: HubContext, lease: AnswerTo<"lease-get">): Problem | null {
  return hiddenKeysOutside(c, "lease", lease.keys);
}
