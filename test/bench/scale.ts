/**
 * Runs the largest federation in the simulator, and one of its regions on workerd. Needs Linux and 4 GB of memory.
 *   npm run bench -- scale [--only=heap,simulated,workerd,growth] [--regions=10] [--locals=20] [--each=100] [--seed=1] [--quick] [--json]
 * `--locals` is the number of local hubs in a region, and `--each` the number of clusters at one of them.
 */
import { parseArgs } from "node:util";
import { measureGrowth } from "./scale/growth.ts";
import { measureHeap } from "./scale/heap.ts";
import { simulatePlanet } from "./scale/simulated.ts";
import { runRegion } from "./scale/workerd.ts";
import { printReport, thisMachine } from "./table.ts";

const PARTS = { heap: measureHeap, simulated: simulatePlanet, workerd: runRegion, growth: measureGrowth };
const quick = process.argv.includes("--quick");
const { values } = parseArgs({
  options: {
    only: { type: "string", default: Object.keys(PARTS).join() },
    regions: { type: "string", default: quick ? "2" : "10" },
    locals: { type: "string", default: quick ? "9" : "20" },
    each: { type: "string", default: quick ? "10" : "100" },
    seed: { type: "string", default: "1" },
    quick: { type: "boolean" },
    json: { type: "boolean", default: false },
  },
});
const size = { regions: Number(values.regions), locals: Number(values.locals), each: Number(values.each) };

for (const name of values.only.split(",")) {
  if (!Object.hasOwn(PARTS, name)) throw new Error(`There is no part "${name}". Choose from ${Object.keys(PARTS)}.`);
  for (const table of await PARTS[name as keyof typeof PARTS](size, Number(values.seed)))
    printReport({ ...table, machine: thisMachine() }, values.json);
}
