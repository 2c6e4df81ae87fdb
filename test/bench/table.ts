/** Benchmark results: a Markdown table for people, JSON for programs, always with the machine they were measured on. */
import { availableParallelism, cpus, totalmem } from "node:os";

export interface Machine {
  readonly cpu: string;
  readonly cores: number;
  readonly memoryGiB: number;
  readonly node: string;
}

export interface Report {
  readonly title: string;
  readonly machine: Machine;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly (string | number)[])[];
  readonly notes: readonly string[];
}

export function thisMachine(): Machine {
  return {
    cpu: cpus()[0]?.model ?? "unknown",
    cores: availableParallelism(),
    memoryGiB: Math.round(totalmem() / 2 ** 30),
    node: process.version,
  };
}

export function machineText({ cpu, cores, memoryGiB, node }: Machine): string {
  return `${cpu}, ${cores} cores, ${memoryGiB} GiB, Node ${node}`;
}

export function printReport(report: Report, json: boolean): void {
  if (json) {
    console.log(JSON.stringify(report, null, 2));
    return;
  }
  const { title, machine, columns, rows, notes } = report;
  console.log(`\n${title}`);
  console.log(`${machineText(machine)}\n`);
  console.log(`${markdownOf(columns, rows)}\n`);
  for (const note of notes) console.log(`- ${note}`);
}

/** The first column is aligned to the left, and the others to the right. */
export function markdownOf(columns: Report["columns"], rows: Report["rows"]): string {
  const widths = columns.map((title, at) => Math.max(4, title.length, ...rows.map((row) => String(row[at]).length)));
  const padded = (row: Report["rows"][number]): string[] =>
    row.map((cell, at) => String(cell)[at === 0 ? "padEnd" : "padStart"](widths[at] ?? 0));
  const rule = widths.map((width, at) => (at === 0 ? "-" : ":").padStart(width, "-"));
  return [padded(columns), rule, ...rows.map(padded)].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

/** The value below which `share` of the samples lie (nearest rank). */
export function quantile(samples: readonly number[], share: number): number {
  const sorted = [...samples].sort((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.max(0, Math.ceil(share * sorted.length) - 1))] ?? Number.NaN;
}

export function median(samples: readonly number[]): number {
  return quantile(samples, 0.5);
}

/** NaN for fewer than 100 samples, because their nearest rank would be the maximum under another name. */
export function p99(samples: readonly number[]): number {
  return samples.length < 100 ? Number.NaN : quantile(samples, 0.99);
}

export function medianAndRange(samples: readonly number[], decimals: number): string {
  const [lowest, middle, highest] = [0, 0.5, 1].map((share) =>
    quantile(samples, share).toLocaleString("en", { minimumFractionDigits: decimals, maximumFractionDigits: decimals }),
  );
  return `${middle} (${lowest}–${highest})`;
}

/** Milliseconds, in the unit that reads well. */
export function span(ms: number): string {
  if (Number.isNaN(ms)) return "-";
  return ms < 100 ? `${ms.toFixed(1)} ms` : `${(ms / 1_000).toFixed(2)} s`;
}
