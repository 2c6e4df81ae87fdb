/** A minimal parser for the Prometheus text format. */
export interface Series {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

export type Metrics = ReadonlyMap<string, readonly Series[]>;

const LINE = /^(\w+)(?:\{(.*)\})? (\S+)$/gm;
const LABEL = /(\w+)="((?:[^"\\]|\\.)*)"/g;

export function parseMetrics(text: string, wanted: ReadonlySet<string>): Metrics {
  const found = new Map<string, Series[]>();
  for (const [, name = "", said = "", value] of text.matchAll(LINE)) {
    if (!wanted.has(name)) continue;
    const labels = Object.fromEntries([...said.matchAll(LABEL)].map(([, label, word]) => [label, word]));
    const series = found.get(name) ?? [];
    found.set(name, series);
    series.push({ labels, value: Number(value) });
  }
  return found;
}
