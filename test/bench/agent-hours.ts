/**
 * Compares the hourly work of hubs that are full of agents with the model of `mpreg plan --agents`.
 *   node test/bench/agent-hours.ts [--regions=N] [--locals=N] [--profile=NAME] [--drift=LOAD] [--quick] [--json]
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { parse, stringify } from "yaml";
import { type HubWork, parseFederationFile } from "../../hub-core/base/config/index.ts";
import { profileValues } from "../../hub-core/base/config/resolve-settings.ts";
import { invariant } from "../../hub-core/base/types.ts";
import { withAgents as modelledWith } from "../../infra/deploy/bill/agent-work.ts";
import { type BilledProfile, idleWork } from "../../infra/deploy/bill/idle-work.ts";
import { AGENTS_PER_HUB, withAgents } from "./agent-hours/agents.ts";
import { countedWork } from "./hub-hours/counted-work.ts";
import { onPlanet, WORK_COLUMNS, workCells } from "./hub-hours/measure.ts";
import { printReport, thisMachine } from "./table.ts";

const { values } = parseArgs({
  options: {
    regions: { type: "string", default: "3" },
    locals: { type: "string", default: "2" },
    profile: { type: "string", default: "responsive,economy" },
    drift: { type: "string", default: "0.02" },
    quick: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
  },
});
const LARGEST = join(import.meta.dirname, "../../infra/topologies/largest.yaml");
const LOCALS = Number(values.locals);
/** A full hub publishes a minor change of load after 200 s. */
const SPANS = values.quick ? { settlesMs: 15_000, observedMs: 18_000 } : { settlesMs: 45_000, observedMs: 207_000 };

/** The first regions of the largest topology, with their first local hubs. */
async function topologyWith(profile: BilledProfile): Promise<string> {
  const largest: { regions: { id: string }[]; hubs: { id: string; region: string }[] } = parse(
    await readFile(LARGEST, "utf8"),
  );
  const regions = largest.regions.slice(0, Number(values.regions));
  const hubs = largest.hubs.filter(
    ({ id, region }) => regions.some((each) => each.id === region) && Number(/\d*$/.exec(id)) <= LOCALS,
  );
  return stringify({ federation: { name: "agents", profile }, regions, hubs });
}

const rows: (string | number)[][] = [];
for (const profile of values.profile.split(",") as BilledProfile[]) {
  const topology = await topologyWith(profile);
  const parsed = parseFederationFile(topology, {});
  invariant(parsed.ok, "the topology is valid");
  const federation = parsed.value;
  const locals = federation.hubs.filter(({ tier }) => tier === "local");
  const { restMs } = profileValues(profile).network;
  const counted = await onPlanet(topology, (planet) =>
    withAgents(planet, locals, Number(values.drift), () => countedWork(planet, SPANS, restMs)),
  );
  for (const [name, hubs] of Map.groupBy(federation.hubs, ({ tier }) => (tier === "local" ? "local" : "upper"))) {
    const modelled = hubs.map((hub) =>
      modelledWith(idleWork(federation, hub, profile), federation, hub, profile, AGENTS_PER_HUB * locals.length),
    );
    rows.push([profile, name, "counted", ...workCells(hubs.map(({ id }) => counted.get(id) as HubWork))]);
    rows.push([profile, name, "modelled", ...workCells(modelled)]);
  }
}
printReport(
  {
    title: "An hour of a hub among agents, and what 720 of them cost",
    machine: thisMachine(),
    columns: ["profile", "hubs", "", ...WORK_COLUMNS],
    rows,
    notes: [
      `${values.regions} × ${LOCALS} local hubs with ${AGENTS_PER_HUB} agents each, at list prices, nothing free`,
    ],
  },
  values.json,
);
// The agents' sockets may still be closing.
process.exit();
