/** Builds the headline table from the tables of other benchmarks. A figure that is missing is an error. */
import { MAX_ISOLATE_BYTES } from "../../../hub-core/base/config/memory.ts";
import { machineText, medianAndRange, type Report } from "../table.ts";

export interface Run extends Readonly<Record<"comparison" | "overload" | "routes" | "size", readonly Report[]>> {
  readonly isQuick: boolean;
}

type Row = readonly [subject: string, ours: readonly string[], others: readonly string[]];

/** Reads what a benchmark prints with `--json`. */
export function reportsIn(output: string): Report[] {
  return (output.match(/^\{$[\s\S]*?^\}$/gm) ?? []).map((text) => JSON.parse(text) as Report);
}

export function headlinesOf(run: Run): Report {
  const { machine, notes: versions } = titled(run.comparison, "writes");
  const rows = [routes, failover, size, overload, keys, proxy].map((rowOf) => rowOf(run));
  const networks = run.routes.map(({ title }) => /.* on (.+): \d+ places/.exec(title)?.[1]);
  return {
    title: "Headline figures",
    machine,
    columns: ["", "MPREG", "compared with"],
    rows: rows.map(([subject, ours, others]) => [subject, ours.join("<br>"), others.join("<br>")]),
    notes: [
      `One ${run.isQuick ? "shortened " : ""}run on ${machineText(machine)}. A figure is a range, or a median with its range.`,
      `Peers: ${versions.join(", ")}. Networks: ${networks.join(", ")}.`,
    ],
  };
}

function routes({ routes: networks }: Run): Row {
  const wrong = (column: string): string => {
    const shares = networks.flatMap((network) => numbers(network, "agent: real requests", column));
    return `${range(shares, 1)} %`;
  };
  const where = networks.length === 1 ? "one emulated network" : `${networks.length} emulated networks`;
  return [
    `**Routes:** requests sent over 2 ms and 5 % further than the best of five clusters, in ${where}`,
    [`${wrong("map alone")} without traffic`, `${wrong("result")} once agents have learned from traffic`],
    [`choosing by distance ${wrong("globe")}`],
  ];
}

function failover({ comparison }: Run): Row {
  const report = titled(comparison, "last use of a killed instance");
  const time = (name: string): string => {
    const times = ["best", "median", "worst"].flatMap((column) => numbers(report, name, column));
    return `${medianAndRange(times, 0)} ms`;
  };
  return [
    "**Failover:** time until a killed instance is no longer used",
    [`look-ups ${time("MPREG, `/api/route`")}`, `proxy ${time("MPREG, `/proxy`")}`],
    [`Consul ${time("Consul, `stale`")}`, `HAProxy ${time("HAProxy")}`],
  ];
}

function size(run: Run): Row {
  const report = titled(run.size, "A region of");
  const [hubs, clusters] = (report.title.match(/\d+/g) ?? []).map((count) => Number(count).toLocaleString("en"));
  return [
    `**Size:** heap of a region of ${hubs} hubs that knows ${clusters} clusters of 1,400 bytes each`,
    [`${range(numbers(report, "heap", "result"), 0)} MiB`],
    [`Cloudflare allows ${MAX_ISOLATE_BYTES / 2 ** 20} MiB`],
  ];
}

const HARMS = { "time-outs": "time-outs", errors: "errors", lost: "false deaths", restarts: "restarts" };

function overload(run: Run): Row {
  const lines = (target: string, name: string): string[] => {
    const report = titled(run.overload, `Overload: ${target}`);
    const seconds = numbers(report, "writes", "p99").map((ms) => ms / 1_000);
    const harms = Object.entries(HARMS).flatMap(([column, harm]) => {
      const count = cells(report, "writes", column).reduce((sum, cell) => sum + Number(cell), 0);
      return count === 0 ? [] : `${harm}: ${count.toLocaleString("en")}`;
    });
    const [capacity = 0] = numbers(report, "writes", "capacity");
    const served = medianAndRange(numbers(report, "writes", "served"), 0);
    return [`${name}${capacity.toLocaleString("en")} → ${served}`, `p99 ${medianAndRange(seconds, 2)} s`, ...harms];
  };
  return [
    "**Overload:** writes a second for up to 768 clients → when twice that rate is offered",
    lines("three nodes", ""),
    lines("etcd", "etcd "),
  ];
}

function keys({ comparison }: Run): Row {
  const rate = ratesIn(titled(comparison, "writes"));
  return [
    "**Keys:** writes a second to three servers",
    [`${rate("MPREG, session")} over WebSocket`, `${rate("MPREG, HTTP")} over HTTP`],
    [`etcd ${rate("etcd, gRPC")} over gRPC`, `Consul ${rate("Consul")} over HTTP`],
  ];
}

function proxy({ comparison }: Run): Row {
  const rate = ratesIn(titled(comparison, "proxied requests"));
  return [
    "**Proxy:** requests a second",
    [rate("MPREG, `/proxy`")],
    [`nginx ${rate("nginx")}`, `Traefik ${rate("Traefik")}`],
  ];
}

function ratesIn(report: Report): (name: string) => string {
  return (name) => cells(report, name, "per second").join();
}

export function titled(reports: readonly Report[], start: string): Report {
  const report = reports.find(({ title }) => title.startsWith(start));
  if (!report) throw new Error(`No benchmark has printed the table "${start}".`);
  return report;
}

/** The column's cell in every row that has a cell beginning with `row`. */
function cells({ title, columns, rows }: Report, row: string, column: string): string[] {
  const at = columns.findIndex((name) => name.startsWith(column));
  const found = rows.filter((all) => all.some((cell) => String(cell).startsWith(row)));
  if (at < 0 || found.length === 0) throw new Error(`The table "${title}" has no "${column}" for "${row}".`);
  return found.map((all) => String(all[at]));
}

/** Times are returned in milliseconds. */
function numbers(report: Report, row: string, column: string): number[] {
  return cells(report, row, column).map((cell) => {
    const value = Number.parseFloat(cell.replaceAll(",", ""));
    if (!Number.isFinite(value)) throw new Error(`"${column}" in "${report.title}" is "${cell}", expected a number.`);
    return cell.endsWith(" s") ? 1_000 * value : value;
  });
}

function range(values: readonly number[], decimals: number): string {
  return [...new Set([Math.min(...values), Math.max(...values)].map((value) => value.toFixed(decimals)))].join("–");
}
