/** Adds the active cluster of each `single_active` service to overviews, because a healthy standby gets no requests. */
import { DEFAULT_NAMESPACE } from "../../../hub-core/base/types.ts";
import type { ActiveService } from "../../../hub-core/services/active/answers.ts";
import { activeText } from "../../../hub-core/services/active/text.ts";
import { call, isTransient, type Target } from "../../base/api.ts";
import { wrapped } from "../table.ts";
import { visibleLine } from "../visible.ts";

const TIMEOUT_MS = 5_000;

/** The overview is still printed if the edge refuses to list them, or is too slow. */
export async function activeServices(target: Target): Promise<readonly ActiveService[]> {
  const asked = call(target, ({ api }) => api.active.$get({ query: { promotes: "false" } }), { timeoutMs: TIMEOUT_MS });
  const list = await asked.catch((error: unknown) => {
    if (isTransient(error)) return null;
    throw error;
  });
  return list?.ok ? list.body.services : [];
}

/** Returns one paragraph, or none. */
export function activeParagraph(services: readonly ActiveService[]): string[] {
  const lines = services.map((active) => {
    const { namespace, service } = active;
    const name = namespace === DEFAULT_NAMESPACE ? service : `${namespace}/${service}`;
    return wrapped(visibleLine(`${name}: ${activeText(active)}`), "  ");
  });
  return lines.length === 0 ? [] : [lines.join("\n")];
}
