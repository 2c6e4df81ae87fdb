/**
 * Runs the largest federation in the simulator, and one of its regions on workerd. Needs Linux and 4 GB of memory.
 *   npm run bench -- scale [--only=heap,simulated,workerd,growth] [--regions=10] [--locals=20] [--clusters=20000] [--seed=1]
 *     [--shape=ordinary|small|metadata|endpoints] [--profile=responsive|economy] [--snapshot=FILE] [--quick] [--json]
 * `--locals` is the number of local hubs in a region. `--each` gives the clusters at one of them, instead of `--clusters`.
 * `--shape`, `--profile` and `--snapshot` apply to the part `workerd`.
 */
import { parseArgs } from "node:util";
import { refuse } from "./bill/rows.ts";
import { measureGrowth } from "./scale/growth.ts";
import { measureHeap } from "./scale/heap.ts";
import { SHAPES, type Size } from "./scale/population.ts";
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
    clusters: { type: "string" },
    shape: { type: "string", default: "ordinary" },
    profile: { type: "string", default: "responsive" },
    snapshot: { type: "string" },
    seed: { type: "string", default: "1" },
    quick: { type: "boolean" },
    json: { type: "boolean", default: false },
  },
});
const regions = Number(values.regions);
const locals = Number(values.locals);
const each = values.clusters ? Math.ceil(Number(values.clusters) / regions / locals) : Number(values.each);
if (!Object.hasOwn(SHAPES, values.shape))
  throw new Error(`There is no shape "${values.shape}". Choose from ${Object.keys(SHAPES)}.`);
const { profile, snapshot } = values;
if (profile !== "responsive" && profile !== "economy") refuse(`--profile takes responsive or economy, not ${profile}`);
const size: Size = { regions, locals, each, shape: values.shape as keyof typeof SHAPES, profile, snapshot };

for (const name of values.only.split(",")) {
  if (!Object.hasOwn(PARTS, name)) throw new Error(`There is no part "${name}". Choose from ${Object.keys(PARTS)}.`);
  for (const table of await PARTS[name as keyof typeof PARTS](size, Number(values.seed)))
    printReport({ ...table, machine: thisMachine() }, values.json);
}
