/** Loads the Prometheus rules and the dashboard queries for tests. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { ROWS } from "./dashboard/dashboard.ts";

const RULES = join(import.meta.dirname, "rules");

export interface Alert {
  readonly alert: string;
  readonly expr: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

export interface Recording {
  readonly record: string;
  readonly expr: string;
  readonly labels?: Readonly<Record<string, string>>;
}

interface RuleTests {
  readonly tests: readonly {
    readonly alert_rule_test?: readonly { readonly alertname: string; readonly exp_alerts: readonly unknown[] }[];
  }[];
}

function rulesOf<T>(file: string): T[] {
  const { groups } = parse(readFileSync(join(RULES, file), "utf8")) as { groups: { rules: T[] }[] };
  return groups.flatMap(({ rules }) => rules);
}

export const ALERTS = rulesOf<Alert>("alerts.yml");
export const RECORDINGS = rulesOf<Recording>("recording.yml");

/** The alert test cases that `promtool test rules` runs. */
export const TRIED = readdirSync(RULES)
  .filter((name) => name.endsWith(".test.yml"))
  .flatMap((name) => (parse(readFileSync(join(RULES, name), "utf8")) as RuleTests).tests)
  .flatMap((test) => test.alert_rule_test ?? []);

/** Every PromQL expression, with the labels that its summary or legend refers to. */
export const QUERIES: readonly { readonly of: string; readonly expr: string; readonly shown: readonly string[] }[] = [
  ...RECORDINGS.map(({ record, expr }) => ({ of: record, expr, shown: [] })),
  ...ALERTS.map(({ alert, expr, annotations }) => ({
    of: alert,
    expr,
    shown: [...(annotations.summary ?? "").matchAll(/\$labels\.(\w+)/g)].map(([, label]) => label as string),
  })),
  ...ROWS.flatMap(({ panels }) => panels).flatMap(({ title, also = [], ...first }) =>
    [first, ...also].map(({ expr, legend = "" }) => ({
      of: title,
      expr,
      shown: [...legend.matchAll(/{{(\w+)}}/g)].map(([, label]) => label as string),
    })),
  ),
];
