/** Prometheus text exposition format 0.0.4. */
import type { MetricName } from "../../../../../hub-core/base/telemetry/metric-catalog/index.ts";
import type { HistogramSample, Labels } from "../../../../../hub-core/base/telemetry/metrics.ts";
import { definitionOf } from "../../../../../hub-core/features.ts";
import type { MetricsSnapshot } from "../../../../../hub-core/hub/index.ts";

export const EXPOSITION_TYPE = "text/plain; version=0.0.4; charset=utf-8";

type Family = { readonly type: "counter" | "gauge" | "histogram"; readonly lines: string[] };

/** Groups all series of a metric together, as the format requires, and adds the `shared` labels to each. */
export function exposition(
  snapshots: readonly { readonly shared: Labels; readonly metrics: MetricsSnapshot }[],
  only: readonly string[] | null = null,
): string {
  const families = new Map<string, Family>();
  for (const { shared, metrics } of snapshots) {
    for (const { name, labels, value } of metrics.counters) {
      linesOf(families, name, "counter").push(`${name}${braces({ ...shared, ...labels })} ${number(value)}`);
    }
    for (const { name, labels, value } of metrics.gauges) {
      linesOf(families, name, "gauge").push(`${name}${braces({ ...shared, ...labels })} ${number(value)}`);
    }
    for (const sample of metrics.histograms) {
      for (const name of namesOf(sample.name))
        linesOf(families, name, "histogram").push(...histogram(name, sample, shared));
    }
  }
  let text = "";
  for (const [name, { type, lines }] of [...families].sort(([a], [b]) => (a < b ? -1 : 1))) {
    if (only && !only.includes(name)) continue;
    text += `# HELP ${name} ${escapeHelp(helpOf(name))}\n# TYPE ${name} ${typeOf(name, type)}\n${lines.join("\n")}\n`;
  }
  return text;
}

/** These histograms are exported twice: with the conventional unit suffix, and under an alias without it. */
const PLAIN_NAMES: ReadonlyMap<string, MetricName> = new Map([
  ["gossip_message_latency", "gossip_message_latency_seconds"],
  ["consensus_proposal_time", "consensus_proposal_time_seconds"],
]);

function namesOf(name: string): string[] {
  return [name, ...[...PLAIN_NAMES].flatMap(([plain, full]) => (full === name ? [plain] : []))];
}

function helpOf(name: string): string {
  const full = PLAIN_NAMES.get(name);
  if (full !== undefined) return `The same as ${full}`;
  return definitionOf(name)?.help ?? "Reported by a hub of another version";
}

/** promtool allows the `_total` suffix only on counters, so a gauge with that suffix is exported as untyped. */
function typeOf(name: string, type: Family["type"]): Family["type"] | "untyped" {
  return type === "gauge" && name.endsWith("_total") ? "untyped" : type;
}

function linesOf(families: Map<string, Family>, name: string, type: Family["type"]): string[] {
  const known = families.get(name);
  if (known) {
    if (known.type !== type) throw new Error(`${name} is both a ${known.type} and a ${type}`);
    return known.lines;
  }
  const family = { type, lines: [] };
  families.set(name, family);
  return family.lines;
}

function histogram(name: string, sample: HistogramSample, shared: Labels): string[] {
  const labels = { ...shared, ...sample.labels };
  const lines = sample.cumulative.map((count, index) => {
    const bound = sample.bounds[index];
    return `${name}_bucket${braces({ ...labels, le: bound === undefined ? "+Inf" : number(bound) })} ${number(count)}`;
  });
  return [
    ...lines,
    `${name}_sum${braces(labels)} ${number(sample.sum)}`,
    `${name}_count${braces(labels)} ${number(sample.count)}`,
  ];
}

function braces(labels: Labels): string {
  const pairs = Object.entries(labels).map(([name, value]) => `${name}="${escapeLabel(value)}"`);
  return pairs.length === 0 ? "" : `{${pairs.join(",")}}`;
}

function number(value: number): string {
  if (Number.isNaN(value)) return "NaN";
  if (!Number.isFinite(value)) return value > 0 ? "+Inf" : "-Inf";
  return String(value);
}

function escapeLabel(value: string): string {
  return value.replaceAll("\\", "\\\\").replaceAll('"', '\\"').replaceAll("\n", "\\n");
}

function escapeHelp(text: string): string {
  return text.replaceAll("\\", "\\\\").replaceAll("\n", "\\n");
}
