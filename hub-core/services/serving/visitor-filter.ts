/** The restrictions that a visit puts on its clusters. A sticky key and a strategy restrict nothing. */
import { byLabel, LABEL_NAMES } from "../../base/cluster-labels.ts";
import type { Millis } from "../../base/types.ts";
import type { Filters, RouteQuestion } from "../../catalog/routing/index.ts";

/** Each term is a parameter of a route. Equal restrictions have equal terms, and a new label needs no new format. */
export type VisitorFilter = readonly { readonly name: string; readonly values: readonly string[] }[];

export const NO_FILTER: VisitorFilter = [];

export interface FilterInUse {
  readonly filter: VisitorFilter;
  /** The last visit with it that failed, to within a few minutes, or 0. */
  readonly failedAt: Millis;
}

type Restrictions = Pick<RouteQuestion, "version" | "tags" | "exclude" | (typeof LABEL_NAMES)[number]>;

export function filterOf(question: Restrictions): VisitorFilter {
  const terms: VisitorFilter[number][] = [];
  for (const name of LABEL_NAMES) if (question[name]) terms.push({ name, values: [question[name].toLowerCase()] });
  if (question.version !== null) terms.push({ name: "version", values: [question.version] });
  for (const name of ["tags", "exclude"] as const)
    if (question[name].length > 0) terms.push({ name, values: [...new Set(question[name])].sort() });
  return terms;
}

export function restrictionsOf(filter: VisitorFilter): Filters & Restrictions {
  const valuesOf = (wanted: string): readonly string[] => filter.find(({ name }) => name === wanted)?.values ?? [];
  return {
    ...byLabel((name) => valuesOf(name)[0] ?? null),
    version: valuesOf("version")[0] ?? null,
    tags: valuesOf("tags"),
    exclude: valuesOf("exclude"),
    tunnels: true,
  };
}

const MOST_SHOWN = 3;

/** Such as `jurisdiction eu and tags gold,beta`. It is empty for `NO_FILTER`. */
export function filterText(filter: VisitorFilter): string {
  return filter
    .map(({ name, values }) => `${name} ${values.slice(0, MOST_SHOWN).join()}${values.length > MOST_SHOWN ? ",…" : ""}`)
    .join(" and ");
}
