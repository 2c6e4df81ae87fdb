/** Compares the hourly work of idle hubs on the real runtime with the cost model of `mpreg plan`. */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type HubWork, hubUsage, type Meter, parseFederationFile, usdOf } from "../../../hub-core/base/config/index.ts";
import { profileValues } from "../../../hub-core/base/config/resolve-settings.ts";
import { type BilledProfile, idleWork } from "../../../infra/deploy/bill/idle-work.ts";
import { LocalPlanet } from "../../planet/local-planet.ts";
import { withClusters } from "./clusters.ts";
import { countedWork, type Spans } from "./counted-work.ts";

const HOUR_MS = 3_600_000;
const HOURS_PER_MONTH = 720;
const TOPOLOGY = join(import.meta.dirname, "../../planet/three-regions.yaml");

export interface HubHours {
  /** All hubs together, in an hour. */
  readonly counted: HubWork;
  readonly modelled: HubWork;
  /** Average monthly cost of one hub, at list prices. */
  readonly monthlyUsd: { readonly counted: number; readonly modelled: number };
}

/** Measures a temporary planet with three regions, eight hubs and `clusters` healthy clusters per hub. */
export async function hubHours(profile: BilledProfile, clusters: number, spans: Spans): Promise<HubHours> {
  const [hubsAlone = ""] = (await readFile(TOPOLOGY, "utf8")).split(/^clusters:$/m);
  const { restMs } = profileValues(profile).network;
  const lease = spans.leaseMs === undefined ? "" : `network: { link_lease: ${spans.leaseMs / 1_000} }`;
  // With this limit each hub gets as many as the others.
  const limits = clusters === 0 ? "" : `limits: { max_clusters: ${clusters} }`;
  const topology = [hubsAlone.replace("profile: responsive", `profile: ${profile}`), lease, limits].join("\n");
  const parsed = parseFederationFile(topology, {});
  if (!parsed.ok) throw new Error(parsed.errors.map(({ message }) => message).join("\n"));
  const { hubs } = parsed.value;
  const measure = (planet: LocalPlanet) => withClusters(planet, clusters, () => countedWork(planet, spans, restMs));
  const counted = summed([...(await onPlanet(topology, measure)).values()]);
  const modelled = summed(hubs.map((hub) => idleWork(parsed.value, hub, profile, clusters)));
  const monthlyUsd = (work: HubWork): number => (HOURS_PER_MONTH * hourlyUsd(work)) / hubs.length;
  return { counted, modelled, monthlyUsd: { counted: monthlyUsd(counted), modelled: monthlyUsd(modelled) } };
}

export async function onPlanet<T>(topology: string, measure: (planet: LocalPlanet) => Promise<T>): Promise<T> {
  const directory = await mkdtemp(join(tmpdir(), "mpreg-cost-"));
  const file = join(directory, "planet.yaml");
  await writeFile(file, topology);
  const planet = await LocalPlanet.at(file);
  try {
    // The supervisor of site processes wakes a hub every second, which nothing does on Cloudflare.
    await planet.start("--site-processes", "0");
    return await measure(planet);
  } finally {
    await planet.remove();
    await rm(directory, { recursive: true });
  }
}

export const WORK_COLUMNS = ["alarms set", "rows", "awake, s", "requests", "messages", "USD"];

/** The mean hour of these hubs, and the price of a month of such hours. */
export function workCells(works: readonly HubWork[], hubs = works.length): (string | number)[] {
  const work = summed(works);
  const each = (amount: number): number => Math.round(amount / hubs);
  return [
    each(work.alarmsSet),
    each(work.rowsWritten),
    (work.awakeMs / hubs / 1_000).toFixed(1),
    each(work.requests),
    each(work.messagesReceived),
    ((HOURS_PER_MONTH * hourlyUsd(work)) / hubs).toFixed(2),
  ];
}

function summed(works: readonly HubWork[]): HubWork {
  const sum = (key: keyof HubWork): number => works.reduce((total, work) => total + work[key], 0);
  return {
    awakeMs: sum("awakeMs"),
    requests: sum("requests"),
    messagesReceived: sum("messagesReceived"),
    alarmsRung: sum("alarmsRung"),
    alarmsSet: sum("alarmsSet"),
    rowsWritten: sum("rowsWritten"),
    rowsRead: sum("rowsRead"),
  };
}

function hourlyUsd(work: HubWork): number {
  const usage = Object.entries(hubUsage(work, HOUR_MS)) as [Meter, number][];
  return usage.reduce((usd, [meter, amount]) => usd + usdOf(meter, amount), 0) / HOURS_PER_MONTH;
}
