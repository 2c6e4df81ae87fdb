/**
 * Large planets on workerd: the commands with 20,000 clusters, and the hubs of the largest topology.
 *   npm run bench -- large-planet [--only=commands,hubs] [--regions=10] [--idle=SECONDS] [--fill=SECONDS] [--quick] [--json]
 *
 * After an apply, all hubs of a region process the new sites file at the same time, on one thread. With thousands of
 * declared clusters, the region answers nothing meanwhile.
 */
import { parseArgs } from "node:util";
import { runHubs } from "./large-planet/hubs.ts";
import { printReport, thisMachine } from "./table.ts";

const isQuick = process.argv.includes("--quick");
const { values } = parseArgs({
  options: {
    only: { type: "string", default: "commands,hubs" },
    regions: { type: "string", default: isQuick ? "3" : "10" },
    // Hubs measure their links in the first three minutes.
    idle: { type: "string", default: isQuick ? "0" : "180" },
    fill: { type: "string", default: isQuick ? "10" : "1800" },
    quick: { type: "boolean" },
    json: { type: "boolean", default: false },
  },
});

for (const part of values.only.split(",")) {
  if (part === "commands") await import("./large-planet/commands.ts");
  else if (part === "hubs") {
    const regions = Number(values.regions);
    const idleMs = 1_000 * Number(values.idle);
    const fillMs = 1_000 * Number(values.fill);
    printReport({ ...(await runHubs({ regions, idleMs, fillMs })), machine: thisMachine() }, values.json);
  } else throw new Error(`There is no part named ${part}. The parts are commands and hubs.`);
}
