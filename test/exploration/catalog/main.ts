/**
 * `npm run explore:catalog`: every short history of one cluster id at three hubs, and random long ones. Exit code 1
 * when a promise was broken.
 *   npm run explore:catalog -- --requests 4 --steps 6      # about ten times as many states as the default
 *   npm run explore:catalog -- --long 1000000 --seed 7
 */
import { parseArgs } from "node:util";
import { explore } from "../explore.ts";
import { describeExploration } from "../report.ts";
import { describeHistory, Histories, SCENARIOS } from "./hubs.ts";
import { findWrongHistory } from "./long-histories.ts";

const { values } = parseArgs({
  options: {
    requests: { type: "string", default: "4" },
    steps: { type: "string", default: "5" },
    long: { type: "string", default: "100000" },
    seed: { type: "string", default: "1" },
  },
});

for (const [name, asks] of Object.entries(SCENARIOS)) {
  const bounds = { states: 3_000_000, depth: Number(values.steps) };
  const result = explore(new Histories(asks, Number(values.requests)), bounds);
  console.log(describeExploration(name, result, describeHistory));
  if (result.violation) process.exitCode = 1;
}

const wrong = findWrongHistory(Number(values.seed), Number(values.long));
console.log(
  `${values.long} long histories from seed ${values.seed}: ${wrong ? "this one is wrong" : "no broken promise"}`,
);
for (const step of wrong ?? []) console.log(JSON.stringify(step));
if (wrong) process.exitCode = 1;
