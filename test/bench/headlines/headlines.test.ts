import { expect, test } from "vitest";
import { readText } from "../../conventions/source-files.ts";
import type { Report } from "../table.ts";
import { loadBalancingUsd } from "./load-balancing.ts";
import { blockOf, PAGES, withBlocks } from "./pages.ts";
import { headlinesOf, type Run, reportsIn, summaryOf } from "./rows.ts";

function report(title: string, ...lines: string[]): Report {
  const [columns = [], ...rows] = lines.map((line) => line.split("|"));
  return { title, machine: { cpu: "A CPU", cores: 2, memoryGiB: 8, node: "v24" }, columns, rows, notes: ["etcd 3"] };
}

const network = (name: string, cells: string): Report =>
  report(
    `Route quality of /a on ${name}: 9 places`,
    "|figure|globe|map alone|result",
    `agent|agent: real requests|${cells}`,
  );

const RUN: Run = {
  comparison: [
    report(
      "writes",
      "|per second",
      "etcd, gRPC|4 (3–5)",
      "Consul|3 (2–4)",
      "MPREG, HTTP|1 (1–2)",
      "MPREG, session|2 (1–3)",
    ),
    report("proxied requests", "|per second", "nginx|9 (8–9)", "Traefik|7 (6–8)", "MPREG, `/proxy`|5 (4–6)"),
  ],
  visits: [
    report(
      "Visitors in 100 data centres",
      "run|p50, ms|p99, ms|one object, p50|one object, p99|USD|with own Worker",
      "steady, 100/s, worker|0|2|110|290|58.48|140",
      "steady, 10/s, worker|2|140|111|291|35.48|44",
      "steady, 1/s, worker|40|156|112|292|18.46|19",
      "steady, warm, 100/s, worker|0|1|110|290|40|120",
      "steady, warm, 10/s, worker|1|100|111|291|20|29",
      "steady, warm, 1/s, worker|30|120|112|292|7|8",
    ),
  ],
  failover: [
    report(
      "Visitors in 100 data centres",
      "run|slow|failed|followed, s",
      ...["0|0|9", "0|0|13", "0|0|7"].map((cells) => `copy-refuses, 5/s, worker|${cells}`),
      ...["20|0|25", "31|2|35"].map((cells) => `copy-hangs, 5/s, worker|${cells}`),
      ...["refuses, 5/s, routes|0|0|20", "hangs, 5/s, routes|0|0|50", "hangs, 5/s, routes|0|0|41"].map(
        (it) => `copy-${it}`,
      ),
    ),
  ],
  surge: [
    report(
      "Two minutes of each event, on workerd",
      "run|harmed, %|travelled, %",
      "surge-3, edge, none, seed 0|1.0 (0.0)|50.4 (49.0)",
      "surge-3, haproxy, none, seed 0|1.3 (0.0)|76.0 (49.0)",
    ),
  ],
  routes: [network("east", "10.0 %|6.7 %|0.0 %"), network("west", "9.0 %|12.1 %|0.0 %")],
  size: [
    {
      ...report(
        "A region of 3 hubs, with 2000 clusters",
        "|result",
        "heap a|102 MiB",
        "estimate|1 MiB",
        "heap b|86 MiB",
      ),
      notes: ["The profile is `economy`."],
    },
  ],
  isQuick: false,
  visitCpuMs: 3,
};

test("each figure stands beside a peer or a baseline, with its spread and any harm", () => {
  const nextCheck = "the next health check comes after up to 30 s";
  expect(headlinesOf(RUN).rows.map((row) => row.slice(1, 3))).toEqual([
    [
      "43 / 159 (33 / 123) ms at 1 visit a second<br>5 / 143 (4 / 103) ms at 10 visits a second<br>3 / 5 (3 / 4) ms at 100 visits a second",
      "a round trip to one Durable Object 110 / 290 ms",
    ],
    ["6.7–12.1 % without traffic<br>0.0 % once agents have learned from traffic", "choosing by distance 9.0–10.0 %"],
    [
      "it refuses connections: 9 (7–13) s, 0 GETs fail, 0 wait over 1 s<br>it is silent: 25 (25–35) s, 0–2 GETs fail, 20–31 wait over 1 s",
      nextCheck,
    ],
    ["41 (20–50) s", nextCheck],
    ["1.0 % harmed, 50 % sent to a further copy", "HAProxy 1.3 % harmed, 76 % sent to a further copy"],
    ["86–102 MiB", "Cloudflare allows 128 MiB"],
    [
      "18 (7) USD at 1 visit a second, or 19 (8) with that Worker<br>35 (20) USD at 10 visits a second, or 44 (29) with that Worker<br>58 (40) USD at 100 visits a second, or 140 (120) with that Worker",
      "Cloudflare Load Balancing 35–38 USD, by its list prices. It needs no Worker",
    ],
    ["2 (1–3) over WebSocket<br>1 (1–2) over HTTP", "etcd 4 (3–5) over gRPC<br>Consul 3 (2–4) over HTTP"],
    ["5 (4–6)", "nginx 9 (8–9)<br>Traefik 7 (6–8)"],
  ]);
});

test("the summary has one number beside one of a peer, and takes the worse one where there is a choice", () => {
  expect(summaryOf(RUN).rows.map((row) => row.slice(1))).toEqual([
    ["43 ms", "110 ms for a call to one Durable Object"],
    ["25 s", "up to 30 s until its next health check"],
    ["12.1 %", "10.0 % if chosen by distance"],
    ["140 USD", "38 USD for Cloudflare Load Balancing"],
    ["1", "3 for Consul"],
    ["5", "9 for nginx"],
  ]);
});

test("the README repeats only numbers of the headline table", () => {
  const numbersIn = (page: string): string[] =>
    /<!-- measured: (?:summary|headlines) -->(.*?)<!-- end -->/s.exec(readText(page))?.[1]?.match(/\d+([.,]\d+)*/g) ??
    [];
  const repeated = numbersIn("README.md");
  const measured = numbersIn("docs/reference/BENCHMARKS.md");
  expect(repeated.length).toBeGreaterThanOrEqual(12);
  expect(repeated.filter((number) => !measured.includes(number))).toEqual([]);
});

test("each row names its profile, and says if it is simulated", () => {
  const simulated = "`economy`, simulated";
  const real = "`economy`, on workerd";
  const own = "`responsive`, own servers";
  const settings = [simulated, real, simulated, simulated, real, real, simulated, own, own];
  expect(headlinesOf(RUN).rows.map((row) => row[3])).toEqual(settings);
});

test.each([
  [2, 1, 25],
  [2, 100, 27.5],
  [2, 10_000, 284],
  [4, 1, 35],
])("Load Balancing for %i servers and %i requests a second costs %d USD", (servers, rps, usd) => {
  expect(loadBalancingUsd(servers, rps)).toBe(usd);
});

test("the written table names the size, the machine, the peers and the networks", () => {
  expect(blockOf(RUN, "headlines")).toMatch(/3 hubs that knows 2,000 .*One run on A CPU, 2 cores.*etcd 3.*east, west/s);
  expect(blockOf({ ...RUN, isQuick: true }, "headlines")).toContain("One shortened run on A CPU");
});

test("a missing table, row or number is an error", () => {
  expect(() => headlinesOf({ ...RUN, surge: [report("Two minutes of each event, in virtual time")] })).toThrow(
    "on workerd",
  );
  expect(() => headlinesOf({ ...RUN, failover: RUN.visits })).toThrow("copy-refuses");
  expect(() => headlinesOf({ ...RUN, size: [report("A region of", "|result")] })).toThrow('no "result" for "heap"');
  expect(() => headlinesOf({ ...RUN, routes: [network("east", "1 %|1 %|NaN %")] })).toThrow("expected a number");
});

test("several reports are read from one output", () => {
  expect(reportsIn(RUN.routes.map((each) => JSON.stringify(each, null, 2)).join("\n"))).toEqual(RUN.routes);
});

test("only the named block is replaced, and one without an end is refused", () => {
  const block = (name: string, text: string): string =>
    `<!-- measured: ${name} -->\n\n${text}\n\n<!-- end -->\nprose\n`;
  const page = block("a", "old") + block("b", "old");
  expect(withBlocks(page, ["a"], () => "$& new")).toBe(block("a", "$& new") + block("b", "old"));
  expect(() => withBlocks(page.replace("<!-- end -->", ""), ["a"], () => "")).toThrow("measured: a");
});

test.each(Object.entries(PAGES))("%s has every block that a run writes", (page, blocks) => {
  expect(withBlocks(readText(page), blocks, () => "REPLACED").match(/REPLACED/g)).toHaveLength(blocks.length);
});
