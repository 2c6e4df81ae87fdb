/** One time series chart, with each line's current value. */
import { useEffect, useMemo, useRef } from "preact/hooks";
import UPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { Panel } from "../../parts/panel.tsx";
import { useSize } from "../../parts/size.ts";
import { isSystemDark, theme } from "../../theme.ts";
import { type ChartOf, linesOf } from "./charts.ts";
import type { Sample } from "./samples.ts";

const HEIGHT = 120;
/** Maximum distinguishable lines. The chart keeps those with the highest current values. */
const COLOURS = 6;
/** Readers expect green for success, orange for client errors and red for server errors. */
const STATUS_COLOURS: Readonly<Record<string, string>> = {
  "1xx": "series-1",
  "2xx": "series-3",
  "3xx": "series-5",
  "4xx": "series-2",
  "5xx": "series-error",
};

export function Chart({ chart, samples }: { chart: ChartOf; samples: readonly Sample[] }) {
  const lines = useMemo(() => {
    const all = linesOf(samples.map(({ points }) => points.get(chart) ?? new Map()));
    const highest = new Set(all.toSorted((a, b) => latest(b.values) - latest(a.values)).slice(0, COLOURS));
    return all.filter((line) => highest.has(line));
  }, [samples]);
  const colours = lines.map(({ name }, i) => (chart.by === "status" && STATUS_COLOURS[name]) || `series-${i + 1}`);
  const [place, size] = useSize<HTMLDivElement>();
  const plot = useRef<UPlot | null>(null);
  const width = size.value?.width ?? 0;
  useEffect(() => {
    if (!place.current || width === 0 || lines.length === 0) return;
    plot.current = new UPlot(optionsOf(chart, colours, width, place.current), [[]], place.current);
    return () => {
      plot.current?.destroy();
      plot.current = null;
    };
  }, [colours.join(), width, theme.value, isSystemDark.value]);
  useEffect(() => {
    const times = samples.map(({ at }) => at / 1_000);
    plot.current?.setData([times, ...lines.map(({ values }) => [...values])] as UPlot.AlignedData);
  }, [lines, width, theme.value, isSystemDark.value]);
  return (
    <Panel title={chart.title}>
      <div class="plot" ref={place} aria-hidden="true" />
      {lines.length === 0 && <p class="hint">{samples.length < 2 ? "Collecting …" : "No data yet."}</p>}
      <ul class="lines">
        {lines.map(({ name, values }, i) => (
          <li key={name} class={colours[i]}>
            <span>{name}</span>
            <span class="number">{saidOf(chart, values.at(-1))}</span>
          </li>
        ))}
      </ul>
    </Panel>
  );
}

const saidOf = ({ format }: ChartOf, value: number | null | undefined): string => (value == null ? "–" : format(value));
const latest = (values: readonly (number | null)[]): number => values.findLast((value) => value !== null) ?? 0;

function optionsOf(chart: ChartOf, colours: readonly string[], width: number, place: HTMLElement): UPlot.Options {
  const styles = getComputedStyle(place);
  // A canvas does not support `light-dark()`, so let the browser resolve the colour on an element.
  const colour = (name: string): string => {
    place.style.color = `var(--${name})`;
    return styles.color;
  };
  const axis = { stroke: colour("dim"), font: `11px ${styles.fontFamily}`, ticks: { show: false } };
  const grid = { stroke: colour("line"), width: 1 };
  const series = colours.map((name) => ({
    stroke: colour(name),
    width: 1.5,
    points: { show: false },
  }));
  return {
    width,
    height: HEIGHT,
    legend: { show: false },
    cursor: { show: false },
    padding: [8, 4, 0, 0],
    scales: { y: { range: (_, _least, most) => [0, most > 0 ? most * 1.1 : 1] } },
    axes: [
      { ...axis, grid: { show: false }, size: 22, space: 80, values: (_, times) => times.map(clock) },
      { ...axis, grid, size: 60, space: 36, values: (_, ticks) => ticks.map(chart.format) },
    ],
    series: [{}, ...series],
  };
}

const clock = (seconds: number): string => new Date(seconds * 1_000).toTimeString().slice(0, 8);
