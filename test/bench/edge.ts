/**
 * Compares an edge behind its gate, open and with a token, with a bare Hono Worker that has a runtime to itself and no gate.
 * Needs wrk and Linux.
 *   npm run bench -- edge [--quick] [--json]
 */
import { Gate } from "../../infra/base/runtime/gate.ts";
import { Lab, PROXIED, ROUTE, tokenOf } from "./edge/lab.ts";
import { alternate, describe, overall, ROUNDS_TEXT, ratioRow, type Subject, subject } from "./edge/rounds.ts";
import { cpuMsOf, type Runtime } from "./edge/runtime.ts";
import { isWrkInstalled } from "./edge/wrk.ts";
import { printReport, thisMachine } from "./table.ts";

if (!isWrkInstalled()) {
  console.error("The edge benchmark needs wrk. To install it, run apt-get install wrk.");
  process.exit(2);
}

const lab = await Lab.open();
const gate = new Gate({ output: console.error, log: console.error });
try {
  const open = await lab.startEdge({ gate });
  const closed = await lab.startEdge({ gate, needsToken: true });
  const bare = await lab.startBare(open, "hono-worker.ts");
  const token = await tokenOf("viewer");
  for (const path of [ROUTE, PROXIED])
    if ((await fetch(closed.url + path)).status !== 401) throw new Error(`${path} needs no token`);
  const behindGate = (title: string, edge: Runtime, path: string): Subject => ({
    ...subject(title, edge, path),
    cpuMs: () => edge.cpuMs + cpuMsOf(gate.pid),
  });
  const both = (title: string, path: string): Subject[] => [
    behindGate(`${title}, open`, open, path),
    { ...behindGate(`${title}, with a token`, closed, path), token },
  ];
  const groups: readonly (readonly [baseline: Subject, ...measured: Subject[]])[] = [
    [
      subject("a constant string", bare, "/constant"),
      ...both("a route", ROUTE),
      ...both("an explained route", `${ROUTE}&explain=1`),
    ],
    [subject("a forwarded fetch", bare, "/forward"), ...both("the proxy", PROXIED)],
  ];
  for (const group of groups) await alternate(group);
  const cpuOf = (each: Subject): string => `${overall(each).cpuUs.toFixed()} µs`;
  printReport(
    {
      title: `An edge behind its gate, next to a bare Hono Worker: ${ROUNDS_TEXT}`,
      machine: thisMachine(),
      columns: ["request", "baseline", "ratio of throughput, median (range)", "CPU time", "of the baseline"],
      rows: groups.flatMap(([baseline, ...measured]) =>
        measured.map((each) => [...ratioRow(each, baseline), cpuOf(each), cpuOf(baseline)]),
      ),
      notes: groups.flat().map(describe),
    },
    process.argv.includes("--json"),
  );
} finally {
  await lab.close();
  await gate.stop();
}
