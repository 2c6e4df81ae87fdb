import { expect, test } from "vitest";
import { readText } from "../../conventions/source-files.ts";
import type { Report } from "../table.ts";
import { blockOf, PAGES, withBlocks } from "./pages.ts";
import { headlinesOf, type Run, reportsIn } from "./rows.ts";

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
const overload = (name: string, ...rows: string[]): Report =>
  report(
    `Overload: ${name}`,
    "|capacity|served|p99|time-outs|errors|lost|restarts",
    ...rows.map((row) => `writes|${row}`),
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
    report(
      "last use of a killed instance",
      "|best|median|worst of 9",
      "Consul, `stale`|200 ms|600 ms|800 ms",
      "MPREG, `/api/route`|300 ms|700 ms|1,200 ms",
      "HAProxy|4.1 ms|18 ms|42 ms",
      "MPREG, `/proxy`|98 ms|140 ms|240 ms",
    ),
  ],
  overload: [
    overload("three nodes", "100|70|90.0 ms|0|0|1|0", "100|50|1.50 s|0|0|0|0", "100|60|0.60 s|0|0|1|0"),
    overload("etcd 3", "90|80|4.00 s|7|0||0"),
  ],
  routes: [network("east", "10.0 %|6.7 %|0.0 %"), network("west", "9.0 %|12.1 %|0.0 %")],
  size: [
    report("A region of 3 hubs, with 2000 clusters", "|result", "heap a|102 MiB", "estimate|1 MiB", "heap b|86 MiB"),
  ],
  isQuick: false,
};

test("each figure stands beside its peer, with its spread and any harm", () => {
  expect(headlinesOf(RUN).rows.map((row) => row.slice(1))).toEqual([
    ["6.7–12.1 % without traffic<br>0.0 % once agents have learned from traffic", "choosing by distance 9.0–10.0 %"],
    ["look-ups 700 (300–1,200) ms<br>proxy 140 (98–240) ms", "Consul 600 (200–800) ms<br>HAProxy 18 (4–42) ms"],
    ["86–102 MiB", "Cloudflare allows 128 MiB"],
    [
      "100 → 60 (50–70)<br>p99 0.60 (0.09–1.50) s<br>false deaths: 2",
      "etcd 90 → 80 (80–80)<br>p99 4.00 (4.00–4.00) s<br>time-outs: 7",
    ],
    ["2 (1–3) over WebSocket<br>1 (1–2) over HTTP", "etcd 4 (3–5) over gRPC<br>Consul 3 (2–4) over HTTP"],
    ["5 (4–6)", "nginx 9 (8–9)<br>Traefik 7 (6–8)"],
  ]);
});

test("the written table names the size, the machine, the peers and the networks", () => {
  expect(blockOf(RUN, "headlines")).toMatch(/3 hubs that knows 2,000 .*One run on A CPU, 2 cores.*etcd 3.*east, west/s);
  expect(blockOf({ ...RUN, isQuick: true }, "summary")).toContain("One shortened run on A CPU");
});

test("a missing table, row or number is an error", () => {
  expect(() => headlinesOf({ ...RUN, overload: RUN.overload.slice(0, 1) })).toThrow('"Overload: etcd"');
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
