/** The generated tables of docs/operation/MONITORING.md. */

import { LOG_EVENTS, METRICS } from "../../hub-core/features.ts";
import { table } from "./markdown.ts";

const TABLES: Readonly<Record<string, () => string>> = { metrics: metricsTable, events: eventsTable };

function metricsTable(): string {
  const rows = Object.entries(METRICS).map(([name, { type, labels, help }]) => [
    code(name),
    type,
    labels.map(code).join(", "),
    help,
  ]);
  return table(["metric", "type", "labels", "meaning"], rows.sort());
}

function eventsTable(): string {
  const rows = Object.entries(LOG_EVENTS).map(([event, { level, meaning }]) => [code(event), level, meaning]);
  return table(["event", "level", "what happened"], rows.sort());
}

function code(name: string): string {
  return `\`${name}\``;
}

/** The page with each table between its two marks as the code would have it. */
export function withTables(page: string): string {
  return Object.entries(TABLES).reduce((text, [name, generate]) => {
    const begin = `<!-- ${name}: from the code -->`;
    const end = `<!-- end of ${name} -->`;
    const from = text.indexOf(begin);
    const to = text.indexOf(end);
    if (from < 0 || to < from) throw new Error(`docs/operation/MONITORING.md lacks the marks ${begin} and ${end}`);
    return `${text.slice(0, from)}${begin}\n\n${generate()}\n\n${text.slice(to)}`;
  }, page);
}
