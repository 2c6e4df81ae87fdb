/** Builds the headline table from the tables of other benchmarks. A figure that is missing is an error. */
import { MAX_ISOLATE_BYTES } from "../../../hub-core/base/config/memory.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { FEDERATION } from "../surges/federation.ts";
import { machineText, medianAndRange, type Report } from "../table.ts";
import { COPIES, SITUATIONS } from "../visitors/situations.ts";
import { loadBalancingUsd } from "./load-balancing.ts";

export type Source = "size" | "visits" | "failover" | "routes" | "surge" | "comparison";

export interface Run extends Readonly<Record<Source, readonly Report[]>> {
  readonly isQuick: boolean;
  /** The CPU time of one visit in a young isolate. The simulated waits lack it. */
  readonly visitCpuMs: DurationMs;
}

type Row = readonly [subject: string, ours: readonly string[], others: readonly string[], setting: string];

/** The visitors' requests a second, in all data centres together. */
export const RATES = [1, 10, 100];

const SHARES = ["p50", "p99"];
const BRACKETS = "In brackets with warm isolates";

const { profile, registry } = FEDERATION.settings;
const CHECK_S = registry.healthCheckIntervalMs / 1_000;
const SIMULATED = `\`${profile}\`, simulated`;
const ON_WORKERD = `\`${profile}\`, on workerd`;
const OWN_SERVERS = "`responsive`, own servers";

/** Reads what a benchmark prints with `--json`. */
export function reportsIn(output: string): Report[] {
  return (output.match(/^\{$[\s\S]*?^\}$/gm) ?? []).map((text) => JSON.parse(text) as Report);
}

export function headlinesOf(run: Run): Report {
  const { machine, notes: versions } = titled(run.comparison, "writes");
  const rows = [visit, routes, proxyFailover, quietFailover, surge, size, price, keys, proxy].map((rowOf) =>
    rowOf(run),
  );
  const networks = run.routes.map(({ title }) => /.* on (.+): \d+ places/.exec(title)?.[1]);
  return {
    title: "Headline figures",
    machine,
    columns: ["", "MPREG", "compared with", "profile and setting"],
    rows: rows.map(([subject, ours, others, setting]) => [subject, ours.join("<br>"), others.join("<br>"), setting]),
    notes: [
      `One ${run.isQuick ? "shortened " : ""}run on ${machineText(machine)}. A figure is a range, or a median with its range.`,
      `Peers: ${versions.join(", ")}. Networks: ${networks.join(", ")}.`,
    ],
  };
}

/** The README's table. Each row repeats one number of the headlines, and one of a peer. */
export function summaryOf(run: Run): Pick<Report, "columns" | "rows"> {
  const fewest = Math.min(...RATES);
  const most = Math.max(...RATES);
  const median = (text: string): string => text.replace(/ \(.*\)/, "");
  const worst = (column: string): string => `${Math.max(...wrongShares(run, column)).toFixed(1)} %`;
  const usd = range(numbers(titled(run.visits, "Visitors"), steady(most), "with own Worker"), 0);
  const writes = titled(run.comparison, "writes");
  const proxied = titled(run.comparison, "proxied requests");
  const rows = [
    [
      `Median time added to a visit, at ${perSecond(fewest)}, with cold starts (simulated)`,
      `${addedMs(run, steady(fewest), "p50")} ms`,
      `${oneObjectMs(run, most, "p50")} ms for a call to one Durable Object`,
    ],
    [
      `Time until a silent copy gets no more visits, at ${SITUATIONS["copy-hangs"]?.rates} a second (simulated)`,
      median(lastUse(titled(run.failover, "Visitors"), /^copy-hangs, .*, worker$/)),
      `up to ${CHECK_S} s until its next health check`,
    ],
    [
      `Requests sent to a clearly further copy before any traffic, at worst in ${run.routes.length} emulated networks`,
      worst("map alone"),
      `${worst("globe")} if chosen by distance`,
    ],
    [
      `Monthly bill at ${perSecond(most)}, with your Worker (simulated)`,
      `${usd} USD`,
      `${loadBalancingUsd(COPIES.length, most).toFixed(0)} USD for Cloudflare Load Balancing`,
    ],
    [
      "Key writes a second over HTTP, on your own servers",
      median(ratesIn(writes)("MPREG, HTTP")),
      `${median(ratesIn(writes)("Consul"))} for Consul`,
    ],
    [
      "Proxied requests a second, on your own servers",
      median(ratesIn(proxied)("MPREG, `/proxy`")),
      `${median(ratesIn(proxied)("nginx"))} for nginx`,
    ],
  ];
  return { columns: ["", "MPREG", "compared with"], rows };
}

function visit(run: Run): Row {
  const times = (row: string): string => SHARES.map((share) => addedMs(run, row, share)).join(" / ");
  const direct = SHARES.map((share) => oneObjectMs(run, Math.max(...RATES), share)).join(" / ");
  return [
    `**Time added to a visit** of the README's Worker, median / p99, with visitors in 100 cities and the starts of isolates. ${BRACKETS}`,
    RATES.map((rps) => `${times(steady(rps))} (${times(steady(rps, "warm, "))}) ms at ${perSecond(rps)}`),
    [`a round trip to one Durable Object ${direct} ms`],
    SIMULATED,
  ];
}

function addedMs({ visits, visitCpuMs }: Run, row: string, share: string): string {
  const waits = numbers(titled(visits, "Visitors"), row, share);
  return range(
    waits.map((ms) => ms + visitCpuMs),
    0,
  );
}

function oneObjectMs({ visits }: Run, rps: number, share: string): string {
  return range(numbers(titled(visits, "Visitors"), steady(rps), `one object, ${share}`), 0);
}

function wrongShares({ routes: networks }: Run, column: string): number[] {
  return networks.flatMap((network) => numbers(network, "agent: real requests", column));
}

function routes(run: Run): Row {
  const networks = run.routes;
  const wrong = (column: string): string => `${range(wrongShares(run, column), 1)} %`;
  const where = networks.length === 1 ? "one emulated network" : `${networks.length} emulated networks`;
  return [
    `**Wrong routes:** requests sent over 2 ms and 5 % further than the best of five clusters, in ${where}`,
    [`${wrong("map alone")} without traffic`, `${wrong("result")} once agents have learned from traffic`],
    [`choosing by distance ${wrong("globe")}`],
    ON_WORKERD,
  ];
}

/** No balancer runs on the simulated platform, so the baseline is the longest wait for the next check. */
const NEXT_CHECK = `the next health check comes after up to ${CHECK_S} s`;

function proxyFailover(run: Run): Row {
  const report = titled(run.failover, "Visitors");
  const line = (situation: string, copy: string): string => {
    const row = new RegExp(`^${situation}, .*, worker$`);
    const [failed, slow] = ["failed", "slow"].map((column) => range(numbers(report, row, column), 0));
    return `${copy}: ${lastUse(report, row)}, ${failed} GETs fail, ${slow} wait over 1 s`;
  };
  return [
    `**Failover with traffic** of ${SITUATIONS["copy-hangs"]?.rates} visits a second: time until the proxy no longer tries a dead copy`,
    [line("copy-refuses", "it refuses connections"), line("copy-hangs", "it is silent")],
    [NEXT_CHECK],
    SIMULATED,
  ];
}

function quietFailover(run: Run): Row {
  return [
    "**Failover without traffic:** time until no route names a dead copy",
    [lastUse(titled(run.failover, "Visitors"), /^copy-\w+, .*, routes$/)],
    [NEXT_CHECK],
    SIMULATED,
  ];
}

function lastUse(report: Report, row: RegExp): string {
  return `${medianAndRange(numbers(report, row, "followed"), 0)} s`;
}

function surge(run: Run): Row {
  const report = titled(run.surge, "Two minutes of each event, on workerd");
  const shares = (caller: string): string => {
    const share = (column: string): number[] => numbers(report, `surge-3, ${caller},`, column);
    return `${range(share("harmed"), 1)} % harmed, ${range(share("travelled"), 0)} % sent to a further copy`;
  };
  return [
    "**Surge:** one city sends three times its copy's capacity. A harmed request fails or waits over 1 s",
    [shares("edge")],
    [`HAProxy ${shares("haproxy")}`],
    ON_WORKERD,
  ];
}

function size(run: Run): Row {
  const report = titled(run.size, "A region of");
  const [hubs, clusters] = (report.title.match(/\d+/g) ?? []).map((count) => Number(count).toLocaleString("en"));
  return [
    `**Size:** heap of a region of ${hubs} hubs that knows ${clusters} clusters`,
    [`${range(numbers(report, "heap", "result"), 0)} MiB`],
    [`Cloudflare allows ${MAX_ISOLATE_BYTES / 2 ** 20} MiB`],
    `${/`\w+`/.exec(report.notes.join())?.[0]}, on workerd`,
  ];
}

function price(run: Run): Row {
  const report = titled(run.visits, "Visitors");
  const usd = (rps: number, column: string): string => {
    const [cautious, warm] = ["", "warm, "].map((model) => range(numbers(report, steady(rps, model), column), 0));
    return `${cautious} (${warm})`;
  };
  const balancer = RATES.map((rps) => loadBalancingUsd(COPIES.length, rps));
  return [
    `**Price** for a month, with ${COPIES.length} copies. A Worker of your own is extra. ${BRACKETS}`,
    RATES.map(
      (rps) => `${usd(rps, "USD")} USD at ${perSecond(rps)}, or ${usd(rps, "with own Worker")} with that Worker`,
    ),
    [`Cloudflare Load Balancing ${range(balancer, 0)} USD, by its list prices. It needs no Worker`],
    SIMULATED,
  ];
}

function steady(rps: number, model = ""): string {
  return `steady, ${model}${rps}/s, worker`;
}

function perSecond(rps: number): string {
  return `${rps} ${rps === 1 ? "visit" : "visits"} a second`;
}

function keys({ comparison }: Run): Row {
  const rate = ratesIn(titled(comparison, "writes"));
  return [
    "**Keys:** writes a second to three servers",
    [`${rate("MPREG, session")} over WebSocket`, `${rate("MPREG, HTTP")} over HTTP`],
    [`etcd ${rate("etcd, gRPC")} over gRPC`, `Consul ${rate("Consul")} over HTTP`],
    OWN_SERVERS,
  ];
}

function proxy({ comparison }: Run): Row {
  const rate = ratesIn(titled(comparison, "proxied requests"));
  return [
    "**Proxy:** requests a second",
    [rate("MPREG, `/proxy`")],
    [`nginx ${rate("nginx")}`, `Traefik ${rate("Traefik")}`],
    OWN_SERVERS,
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

/** The column's cell in every row that has a cell which begins with `row`, or matches it. */
function cells({ title, columns, rows }: Report, row: string | RegExp, column: string): string[] {
  const at = columns.findIndex((name) => name.startsWith(column));
  const isNamed = (cell: string): boolean => (typeof row === "string" ? cell.startsWith(row) : row.test(cell));
  const found = rows.filter((all) => all.map(String).some(isNamed));
  if (at < 0 || found.length === 0) throw new Error(`The table "${title}" has no "${column}" for "${row}".`);
  return found.map((all) => String(all[at]));
}

/** The number with which each of those cells begins. */
function numbers(report: Report, row: string | RegExp, column: string): number[] {
  return cells(report, row, column).map((cell) => {
    const value = Number.parseFloat(cell.replaceAll(",", ""));
    if (!Number.isFinite(value)) throw new Error(`"${column}" in "${report.title}" is "${cell}", expected a number.`);
    return value;
  });
}

function range(values: readonly number[], decimals: number): string {
  return [...new Set([Math.min(...values), Math.max(...values)].map((value) => value.toFixed(decimals)))].join("–");
}
