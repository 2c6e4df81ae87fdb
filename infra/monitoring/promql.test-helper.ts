/** Extracts metrics and labels from a PromQL expression, using Prometheus' own parser. */
import { parser } from "@prometheus-io/lezer-promql";

export interface Selector {
  readonly metric: string;
  readonly labels: readonly string[];
}

export interface Reads {
  readonly selectors: readonly Selector[];
  /** Labels in grouping clauses such as `by (…)` and `on (…)`. */
  readonly grouping: readonly string[];
}

export function read(expr: string): Reads {
  // Grafana substitutes this variable before Prometheus parses the query.
  const text = expr.replaceAll("$__rate_interval", "5m");
  const selectors: { metric: string; labels: string[] }[] = [];
  const grouping: string[] = [];
  parser.parse(text).iterate({
    enter: ({ name, from, to, type, node }) => {
      if (type.isError) throw new Error(`no PromQL from character ${from} on: ${text}`);
      const word = text.slice(from, to);
      if (name === "Identifier") selectors.push({ metric: word, labels: [] });
      if (name !== "LabelName") return;
      if (node.parent?.name === "GroupingLabels") grouping.push(word);
      else selectors.at(-1)?.labels.push(word);
    },
  });
  return { selectors, grouping };
}
