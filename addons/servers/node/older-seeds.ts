/** Stops an updated node before it opens its data, while the rest of its federation is too old for it. */
import type { Health } from "../../../client/answers.ts";
import { olderReleaseRefusal } from "../../../infra/base/older-release.ts";
import { SOFTWARE_VERSION } from "../../../lib/version.ts";
import type { HubApi } from "./hub-api.ts";
import type { NodeAccess } from "./node-access.ts";
import { CannotStart } from "./runtime.ts";

/**
 * Only the first start after an update asks, because a seed that hangs delays it. A seed that does not answer is no
 * obstacle, so a federation whose nodes have all stopped can be updated from any release.
 */
export async function refuseOlderSeeds(
  lastStart: Pick<NodeAccess, "version"> | null,
  seedUrls: readonly string[],
  api: HubApi,
): Promise<void> {
  if (lastStart === null || lastStart.version === SOFTWARE_VERSION) return;
  const answers = await Promise.all(
    seedUrls.map((url) => api<Partial<Health> | null>(url, "/health").catch(() => null)),
  );
  const refusal = olderReleaseRefusal(answers.flatMap((health) => health?.version ?? []));
  if (refusal !== null) throw new CannotStart(refusal);
}
