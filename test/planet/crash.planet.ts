/** Kills several clusters without health checks under load. No read may fail, and edges must soon stop trying them. */
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ClusterProcess } from "./cluster-process.ts";
import { LocalPlanet, until } from "./local-planet.ts";
import { ProxiedLoad } from "./proxied-load.ts";
import { named, route } from "./questions.ts";

const SERVICE = "mortal";
const EDGES = ["us-east", "eu-west", "ap-southeast"];
const PER_SECOND = 30;
const ENOUGH_READS = 60;
/** More clusters than one routing decision lists. */
const VICTIMS = Array.from({ length: 6 }, (_, i) => `victim-${i}`);

let planet: LocalPlanet;
let victims: ClusterProcess;
let spare: ClusterProcess;

beforeAll(async () => {
  planet = await LocalPlanet.at(join(import.meta.dirname, "three-regions.yaml"));
  await planet.start();
  const dublin = { region: "eu-west", latitude: 53.3, longitude: -6.2, service: SERVICE };
  const ashburn = { region: "us-east", latitude: 39, longitude: -77.5, service: SERVICE };
  // They share a process and die at once. A read that saw three clusters die in turn would run out of attempts.
  victims = await ClusterProcess.start(planet, ...VICTIMS.map((id, i) => ({ ...dublin, id, costMs: 100 * i })));
  spare = await ClusterProcess.start(planet, { ...ashburn, id: "spare", costMs: 1_000 });
});

afterAll(async () => {
  victims?.kill();
  spare?.kill();
  await planet?.remove();
});

async function stateAt(edge: string, cluster: string): Promise<unknown> {
  return ((await planet.call(edge, `/api/clusters/${cluster}`)).body as { state?: unknown }).state;
}

/** An edge can fail over only once it knows all clusters. */
async function knowsAll(edge: string): Promise<boolean> {
  return named(await route(planet, edge, SERVICE, "Dublin")).length === VICTIMS.length + 1;
}

test("no read fails, and what the edges cannot reach is critical in every region long before its heartbeat is due", async () => {
  const load = new ProxiedLoad(planet, SERVICE, EDGES, PER_SECOND);
  for (const edge of EDGES) await until(`${edge} knows all`, 60_000, () => knowsAll(edge));
  const victimServes = () =>
    EDGES.every((edge) => load.reads.some((read) => read.edge === edge && read.cluster === VICTIMS[0]));
  await until("every edge asks the first victim", 60_000, async () => victimServes());
  const before = load.reads.length;
  victims.kill();
  for (const edge of EDGES) {
    for (const id of VICTIMS)
      await until(`${edge} knows of ${id}`, 60_000, async () => (await stateAt(edge, id)) === "critical");
  }
  // Edges with traffic see the change within a gossip interval.
  const known = load.reads.length;
  await until("the others serve alone", 60_000, async () => load.reads.length >= known + 2 * ENOUGH_READS);
  await load.stop();
  const late = load.reads.slice(known + ENOUGH_READS);
  expect(late.filter(({ attempts, cluster }) => attempts !== 1 || cluster !== "spare")).toEqual([]);
  expect(load.reads.slice(before).filter(({ failure }) => failure !== null)).toEqual([]);
});
