/** Adds open incidents to overviews of health, because a cluster can pass its check while visitors get errors. */
import type { BodyOf, EdgeApi } from "../../../client/typed.ts";
import { call, isTransient, type Target } from "../../base/api.ts";
import { wrapped } from "../table.ts";
import { visibleLine } from "../visible.ts";

const MOST_SHOWN = 5;
const TIMEOUT_MS = 5_000;

type Page = BodyOf<Awaited<ReturnType<EdgeApi["api"]["incidents"]["$get"]>>>;
export type OpenIncidents = Pick<Page, "incidents" | "next_cursor">;

/** Null if the edge is too slow. The overview is still printed then, and also if the edge refuses to list incidents. */
export async function openIncidents(target: Target, namespace?: string): Promise<OpenIncidents | null> {
  const query = { state: "open", namespace, limit: String(MOST_SHOWN) } as const;
  const asked = call(target, ({ api }) => api.incidents.$get({ query }), { timeoutMs: TIMEOUT_MS });
  const page = await asked.catch((error: unknown) => {
    if (isTransient(error)) return null;
    throw error;
  });
  if (page === null || page.status >= 500) return null;
  return page.ok ? page.body : { incidents: [], next_cursor: null };
}

/** Returns one paragraph, or none. */
export function incidentLines(open: OpenIncidents | null): string[] {
  if (open === null) return ["open incidents are unknown: try mpreg incidents --open"];
  if (open.incidents.length === 0) return [];
  const lines = open.incidents.map(({ id, severity, summary }) =>
    wrapped(visibleLine(`${id}  ${severity}  ${summary}`), "  "),
  );
  const more = open.next_cursor === null ? [] : ["and more: mpreg incidents --open lists them"];
  return [["open incidents", ...lines, ...more].join("\n")];
}
