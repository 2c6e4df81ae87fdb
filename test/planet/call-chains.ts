/** Takes a planet through writes and the loss and return of a region, and reads the depth of its call chains from the logs. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { type LocalPlanet, until } from "./local-planet.ts";

const RECOVERS_WITHIN_MS = 180_000;

export interface Phase {
  readonly name: string;
  readonly writes: number;
  /** The responses to the writes that did not succeed. */
  readonly failures: readonly string[];
  /** These three cover the time since the planet started. */
  readonly deepest: number;
  readonly deepestCall: string;
  readonly exceeded: readonly string[];
}

interface PlatformLine {
  readonly depth: number;
  readonly invoked_by: string;
  readonly limit?: string;
  readonly call?: string;
}

/** The lost region is that of the global group's leader, so that an election follows. */
export async function* callChainPhases(planet: LocalPlanet, writesPerRegion: number): AsyncGenerator<Phase> {
  const all = planet.state.regions.map(({ region }) => region);
  const phase = async (name: string, regions: readonly string[]): Promise<Phase> => {
    for (const region of regions)
      await until(
        `a write in ${region}`,
        RECOVERS_WITHIN_MS,
        async () => (await write(planet, region, 1)).length === 0,
      );
    const failures = await Promise.all(regions.map((region) => write(planet, region, writesPerRegion)));
    const lines = await platformLines(planet);
    const deepest = lines.reduce((a, b) => (b.depth > a.depth ? b : a));
    return {
      name,
      writes: regions.length * writesPerRegion,
      failures: failures.flat(),
      deepest: deepest.depth,
      deepestCall: deepest.invoked_by,
      exceeded: lines.flatMap(({ limit, call }) => (limit ? `${limit}: ${call}` : [])),
    };
  };
  await regionOfLeader(planet);
  yield phase("all regions", all);
  const lost = await regionOfLeader(planet);
  await planet.kill(lost);
  yield phase(
    "leader's region lost",
    all.filter((region) => region !== lost),
  );
  await planet.revive(lost);
  yield phase("region back", all);
}

/** Writes one value after the other, without retries. Returns the failures. */
async function write(planet: LocalPlanet, region: string, count: number): Promise<string[]> {
  const failures: string[] = [];
  for (let value = 0; value < count; value++) {
    const request = { method: "PUT", role: "operator", body: value, timeoutMs: 60_000 } as const;
    const { status, body } = await planet.call(region, `/api/state/chains/${region}`, request);
    if (status >= 300) failures.push(JSON.stringify(body));
  }
  return failures;
}

/** Waits until the group has enough voters to lose a region with two of them. */
function regionOfLeader(planet: LocalPlanet): Promise<string> {
  return until("a leader of five voters", RECOVERS_WITHIN_MS, async () => {
    const { body } = await planet.call(null, "/hubs/global-hub/api/status");
    const { leader, voters } = (body as { consensus: { global: { leader: string; voters: string[] } } }).consensus
      .global;
    return voters.length >= 5 && planet.state.regions.find(({ hubs }) => hubs.includes(leader))?.region;
  });
}

async function platformLines({ state, stateDir }: LocalPlanet): Promise<PlatformLine[]> {
  const logs = await Promise.all(
    state.regions.map(({ region }) => readFile(join(stateDir, "logs", `${region}.log`), "utf8")),
  );
  return (logs.join("\n").match(/^\{.*"event":"platform_.*\}$/gm) ?? []).map(
    (line) => JSON.parse(line) as PlatformLine,
  );
}
