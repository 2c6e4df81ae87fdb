/** A backup cannot know of a later promotion, so the cluster that it activates may be a former primary. */
import type { Target } from "../../../base/api.ts";
import { ACTIVE } from "../../backup/compare.ts";
import type { BackupDocument } from "../../backup/documents.ts";
import { lookUp } from "../look-up.ts";

/** Returns a loss for each service with a promotion, unless the federation has its own record of the active cluster. */
export async function doubtfulPrimaries(documents: AsyncIterable<BackupDocument>, target: Target): Promise<string[]> {
  const saved = new Map<string, string>();
  for await (const { groups } of documents)
    for (const { keys, declarations = [] } of groups)
      for (const { declaration } of declarations)
        for (const service of declaration.services.filter(({ promotion }) => promotion)) {
          const name = `${declaration.namespace}/${service.name}`;
          const decision = keys.find(({ key }) => key === ACTIVE + name)?.value as { cluster_id?: string } | undefined;
          if (decision?.cluster_id) saved.set(name, decision.cluster_id);
        }
  if (saved.size === 0) return [];
  const known = await lookUp(target, ({ api }) => api.active.$get({ query: { promotes: "false" } }));
  for (const { namespace, service, epoch } of known?.services ?? [])
    if (epoch > 0) saved.delete(`${namespace}/${service}`);
  return Array.from(
    saved,
    ([name, id]) =>
      `${name}: ${id} becomes active without a promotion, and lacks writes if another cluster has been promoted since the backup`,
  );
}
