/** Converts rows of panels to Grafana's dashboard JSON. */

interface Query {
  readonly expr: string;
  readonly legend?: string;
}

export interface Panel extends Query {
  readonly title: string;
  readonly about?: string;
  readonly kind: "stat" | "graph";
  readonly also?: readonly Query[];
  /** A Grafana unit id. */
  readonly unit?: string;
  /** Width in grid columns, out of 24. */
  readonly width?: number;
  /** Text that a stat panel shows when there is no data. */
  readonly none?: string;
  /** A stat panel is red below `bad`, and yellow at or above `warn`. */
  readonly bad?: number;
  readonly warn?: number;
}

export interface Row {
  readonly title: string;
  readonly panels: readonly Panel[];
}

const DATASOURCE = { type: "prometheus", uid: "$datasource" };
const COLUMNS = 24;
const HEIGHT = { stat: 4, graph: 7 } as const;
const GRAPH_WIDTH = 8;

export function dashboard(title: string, rows: readonly Row[]): unknown {
  const panels: unknown[] = [];
  let y = 0;
  for (const row of rows) {
    panels.push({
      id: panels.length + 1,
      type: "row",
      title: row.title,
      gridPos: { x: 0, y, w: COLUMNS, h: 1 },
      panels: [],
    });
    y += 1;
    let x = 0;
    let height = 0;
    for (const panel of row.panels) {
      const w = panel.width ?? GRAPH_WIDTH;
      if (x + w > COLUMNS) {
        x = 0;
        y += height;
        height = 0;
      }
      height = Math.max(height, HEIGHT[panel.kind]);
      panels.push({ id: panels.length + 1, gridPos: { x, y, w, h: HEIGHT[panel.kind] }, ...rendered(panel) });
      x += w;
    }
    y += height;
  }
  return {
    title,
    uid: "mpreg",
    tags: ["mpreg"],
    schemaVersion: 39,
    editable: true,
    refresh: "30s",
    time: { from: "now-3h", to: "now" },
    templating: { list: VARIABLES },
    panels,
  };
}

const VARIABLES = [
  { name: "datasource", label: "Prometheus", type: "datasource", query: "prometheus" },
  variable("region", "Region", "label_values(federation_nodes_total, region)"),
  variable("hub", "Hub", 'label_values(federation_nodes_total{region=~"$region"}, hub)'),
];

function variable(name: string, label: string, query: string): unknown {
  return {
    name,
    label,
    type: "query",
    datasource: DATASOURCE,
    query: { query, refId: name },
    refresh: 2,
    sort: 1,
    multi: true,
    includeAll: true,
    allValue: ".*",
    current: { text: "All", value: "$__all" },
  };
}

function rendered(panel: Panel): object {
  const { title, about, kind, unit = "short", none, also = [] } = panel;
  return {
    type: kind === "stat" ? "stat" : "timeseries",
    title,
    ...(about ? { description: about } : {}),
    datasource: DATASOURCE,
    targets: [panel, ...also].map(({ expr, legend }, index) => ({
      refId: String.fromCharCode("A".charCodeAt(0) + index),
      datasource: DATASOURCE,
      expr,
      legendFormat: legend ?? "",
      ...(kind === "stat" ? { instant: true } : {}),
    })),
    fieldConfig: {
      defaults: {
        unit,
        ...(none === undefined ? {} : { noValue: none }),
        ...(kind === "stat" ? { thresholds: thresholds(panel) } : { min: 0, custom: { fillOpacity: 8 } }),
      },
      overrides: [],
    },
    options:
      kind === "stat"
        ? { colorMode: "background", graphMode: "none", reduceOptions: { calcs: ["lastNotNull"] } }
        : { legend: { displayMode: "list", placement: "bottom" }, tooltip: { mode: "multi", sort: "desc" } },
  };
}

function thresholds({ bad, warn }: Panel): unknown {
  const steps = [{ color: bad === undefined ? "green" : "red", value: null as number | null }];
  if (bad !== undefined) steps.push({ color: "green", value: bad });
  if (warn !== undefined) steps.push({ color: "yellow", value: warn });
  return { mode: "absolute", steps };
}
