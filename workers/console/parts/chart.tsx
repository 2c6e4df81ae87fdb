/** A time series chart. Its legend gives one figure for each line. */
import { useEffect, useRef } from "preact/hooks";
import UPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { isSystemDark, theme } from "../theme.ts";
import { Panel } from "./panel.tsx";
import { useSize } from "./size.ts";
import { timeLabels, timeRange } from "./time-axis.ts";
import "./chart.css";

const HEIGHT = 120;

type Format = (value: number) => string;

export interface Line {
  readonly name: string;
  /** A class of chart.css, such as `series-1`. */
  readonly colour: string;
  /** One value for each time. Null leaves a gap. */
  readonly values: readonly (number | null)[];
  readonly figure: string;
}

interface ChartProps {
  readonly title: string;
  readonly times: readonly number[];
  readonly lines: readonly Line[];
  readonly format: Format;
  /** Shown instead of the lines if there are none. */
  readonly empty: string;
}

export function Chart({ title, times, lines, format, empty }: ChartProps) {
  const colours = lines.map(({ colour }) => colour);
  const [place, size] = useSize<HTMLDivElement>();
  const plot = useRef<UPlot | null>(null);
  const width = size.value?.width ?? 0;
  useEffect(() => {
    if (!place.current || width === 0 || lines.length === 0) return;
    plot.current = new UPlot(optionsOf(format, colours, width, place.current), [[]], place.current);
    return () => {
      plot.current?.destroy();
      plot.current = null;
    };
  }, [colours.join(), width, theme.value, isSystemDark.value]);
  useEffect(() => {
    plot.current?.setData([
      times.map((at) => at / 1_000),
      ...lines.map(({ values }) => [...values]),
    ] as UPlot.AlignedData);
  }, [lines, width, theme.value, isSystemDark.value]);
  return (
    <Panel title={title}>
      {lines.length === 0 && <p class="hint">{empty}</p>}
      <div class="plot" ref={place} aria-hidden="true" />
      <ul class="lines">
        {lines.map(({ name, colour, figure }) => (
          <li key={name} class={colour}>
            <span>{name}</span>
            <span class="number">{figure}</span>
          </li>
        ))}
      </ul>
    </Panel>
  );
}

function optionsOf(format: Format, colours: readonly string[], width: number, place: HTMLElement): UPlot.Options {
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
    // A value between two gaps has no line, so it needs a dot.
    points: { show: false, size: 4, fill: colour(name), filter: loneValues },
  }));
  return {
    width,
    height: HEIGHT,
    legend: { show: false },
    cursor: { show: false },
    padding: [8, 4, 0, 0],
    scales: {
      x: { range: ({ data }) => timeRange(data?.[0] ?? []) },
      y: { range: (_, _least, most) => [0, most > 0 ? most * 1.1 : 1] },
    },
    axes: [
      { ...axis, grid: { show: false }, size: 22, space: 80, values: (_, times) => timeLabels(times) },
      { ...axis, grid, size: 60, space: 36, values: (_, ticks) => ticks.map((tick) => format(tick)) },
    ],
    series: [{}, ...series],
  };
}

function loneValues({ data }: UPlot, line: number): number[] {
  const values = Array.from<number | null | undefined>(data[line] ?? []);
  return values.flatMap((value, i) => (value != null && values[i - 1] == null && values[i + 1] == null ? [i] : []));
}
