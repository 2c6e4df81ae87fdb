/** Measures several kinds of request in alternating rounds, so that a disturbance affects all of them alike. */
import { median, quantile, type Report, span } from "../table.ts";
import { type Load, load, type Sent } from "./load.ts";
import type { Runtime } from "./runtime.ts";

export const CLIENTS = 16;
/** Short, because a shared machine's speed changes within seconds. */
const ROUND_MS = 150;
/** V8 optimises a function only after many thousands of calls. */
const WARM_UP_MS = process.argv.includes("--quick") ? 500 : 4_000;

export interface Subject extends Sent {
  readonly title: string;
  readonly runtime: Runtime;
  readonly path: string;
}

interface Round extends Load {
  readonly cpuMs: number;
}

type Summary = Readonly<Record<"rate" | "cpuUs" | "p50" | "p99" | "refused", number>>;

/** Ratios are relative to the first subject of each group. */
export async function compare(
  groups: readonly (readonly Subject[])[],
  rounds: number,
): Promise<Pick<Report, "columns" | "rows">> {
  const rows: (string | number)[][] = [];
  for (const group of groups) {
    const measured = group.map((subject) => ({ subject, done: [] as Round[] }));
    for (const subject of group) await run(subject, WARM_UP_MS);
    for (let round = 0; round < rounds; round++) {
      for (const { subject, done } of measured) done.push(await run(subject, ROUND_MS));
    }
    const baseline = measured[0]?.done ?? [];
    rows.push(...measured.map(({ subject, done }) => rowOf(subject.title, done, baseline)));
  }
  return { columns: ["", "requests/s", "×", "CPU each", "p50", "p99", "×", "refused"], rows };
}

async function run({ runtime, path, ...sent }: Subject, forMs: number): Promise<Round> {
  const before = runtime.cpuMs;
  const loaded = await load(runtime.url + path, CLIENTS, forMs, sent);
  return { ...loaded, cpuMs: runtime.cpuMs - before };
}

function summaryOf(rounds: readonly Round[]): Summary {
  const latencies = rounds.flatMap(({ latenciesMs }) => latenciesMs);
  const sum = (field: "cpuMs" | "requests" | "refused"): number => rounds.reduce((all, one) => all + one[field], 0);
  return {
    rate: median(rounds.map(rateOf)),
    cpuUs: (1_000 * sum("cpuMs")) / sum("requests"),
    p50: median(latencies),
    p99: quantile(latencies, 0.99),
    refused: sum("refused"),
  };
}

function rateOf({ requests, elapsedMs }: Round): number {
  return (1_000 * requests) / elapsedMs;
}

function rowOf(title: string, rounds: readonly Round[], baseline: readonly Round[]): (string | number)[] {
  const { rate, cpuUs, p50, p99, refused } = summaryOf(rounds);
  const ratio = median(rounds.map((round, at) => rateOf(round) / rateOf(baseline[at] as Round)));
  const speed = [Math.round(rate), ratio.toFixed(2), `${Math.round(cpuUs)} µs`];
  return [title, ...speed, span(p50), span(p99), (p99 / summaryOf(baseline).p99).toFixed(2), refused];
}
