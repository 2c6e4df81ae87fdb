/**
 * Measures the calls that busy edge isolates make to the hubs of their region, and how long a change takes to reach them.
 * `npm run bench -- isolates [--isolates=1000 --hubs=3 --rps=1 --quick --json]`
 */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { call, Planet, SOON } from "../hubs/region.ts";
import { until } from "../planet/local-planet.ts";
import { oneRegion } from "./isolates/federation.ts";
import type { Phase, Result, Setup } from "./isolates/worker.ts";
import { median, p99, printReport, span, thisMachine } from "./table.ts";

const { values } = parseArgs({
  options: {
    isolates: { type: "string", default: "1000" },
    hubs: { type: "string", default: "3" },
    rps: { type: "string", default: "1" },
    quick: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
  },
});
const setup: Setup = { isolates: Number(values.isolates), rps: Number(values.rps), seconds: values.quick ? 10 : 30 };
const { hubs, file } = oneRegion(Number(values.hubs));
const planet = await Planet.start(["east"], {
  federation: file,
  // All simulated isolates share one invocation, so its limits would apply to their sum.
  platformLimits: "off",
  workerEntry: join(import.meta.dirname, "isolates/worker.ts"),
});
try {
  const region = planet.region("east");
  for (const { id } of hubs)
    await until(`${id} has caught up`, SOON, async () => {
      const { body } = await call(region, `/hubs/${id}/health`);
      return typeof body === "object" && body.synced;
    });
  const response = await fetch(new URL("/fleet", region.url), { method: "POST", body: JSON.stringify(setup) });
  if (!response.ok) throw new Error(await response.text());
  report((await response.json()) as Result);
} finally {
  await planet.stop();
}

function propagation({ delays }: Phase): string {
  const all = delays.flat().map((delay) => delay ?? Infinity);
  return `${delays.length} changes reached the isolates after ${span(median(all))} (median), ${span(p99(all))} (p99)`;
}

function report({ starting, steady }: Result): void {
  const seconds = Math.max(...Object.values(steady.calls).map(({ length }) => length));
  const { 200: answered = 0, ...failed } = steady.statuses;
  const rows = hubs.map(({ id }) => {
    const calls = steady.calls[id] ?? [0];
    return [id, median(calls), Math.max(...calls), Math.max(...(starting.calls[id] ?? [0]))];
  });
  printReport(
    {
      title: `Calls per second from ${setup.isolates} busy isolates`,
      machine: thisMachine(),
      columns: ["hub", "median", "busiest second", "busiest second while isolates start"],
      rows,
      notes: [
        propagation(steady),
        `While the isolates started, ${propagation(starting)}`,
        `${Math.round(answered / seconds)} of ${setup.isolates * setup.rps} intended routes a second were answered. Other statuses: ${JSON.stringify(failed)}`,
      ],
    },
    values.json,
  );
}
