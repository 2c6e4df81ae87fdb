/** Adds open incidents to overviews of health, because a cluster can pass its check while visitors get errors. */
import { call, isTransient, type Target } from "../../base/api.ts";
import { wrapped } from "../table.ts";
import { visibleLine } from "../visible.ts";

const MOST_SHOWN = 5;
const TIMEOUT_MS = 5_000;

/** Returns one paragraph, or none. The overview is still printed if the edge is too old or too slow to list incidents. */
export async function openIncidents(target: Target, namespace?: string): Promise<string[]> {
  const query = { state: "open", namespace, limit: String(MOST_SHOWN) } as const;
  const asked = call(target, ({ api }) => api.incidents.$get({ query }), { timeoutMs: TIMEOUT_MS });
  const page = await asked.catch((error: unknown) => {
    if (isTransient(error)) return null;
    throw error;
  });
  if (page === null || page.status >= 500) return ["open incidents are unknown: try mpreg incidents --open"];
  if (!page.ok || page.body.incidents.length === 0) return [];
  const lines = page.body.incidents.map(({ id, severity, summary }) =>
    wrapped(visibleLine(`${id}  ${severity}  ${summary}`), "  "),
  );
  const more = page.body.next_cursor === null ? [] : ["and more: mpreg incidents --open lists them"];
  return [["open incidents", ...lines, ...more].join("\n")];
}
