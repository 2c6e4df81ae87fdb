/** Reads the billable work of idle hubs from their counters on the real runtime. */
import { setTimeout as sleep } from "node:timers/promises";
import type { HubWork } from "../../../hub-core/base/config/index.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { LocalPlanet } from "../../planet/local-planet.ts";

const HOUR_MS = 3_600_000;
const COUNTERS = {
  awakeSeconds: ["federation_awake_seconds_total"],
  // Count only peer requests, because a local planet also polls its hubs every second.
  requests: ["federation_peer_requests_total"],
  messagesReceived: ["federation_socket_messages_total"],
  alarmsRung: ["storage_alarms_rung_total"],
  alarmsSet: ["storage_alarms_set_total"],
  rowsWritten: ["storage_rows_written_total"],
} as const;

type Counts = Record<keyof typeof COUNTERS, number>;

async function countsOf(planet: LocalPlanet, region: string, hub: string): Promise<Counts> {
  const text = String((await planet.call(region, `/hubs/${hub}/metrics`)).body);
  const sumOf = (name: string): number => {
    const samples = text.matchAll(new RegExp(`^${name}(?:\\{[^}]*\\})? (\\S+)`, "gm"));
    return [...samples].reduce((sum, [, value]) => sum + Number(value), 0);
  };
  const counts = Object.entries(COUNTERS).map(([key, names]) => [key, names.reduce((sum, n) => sum + sumOf(n), 0)]);
  return Object.fromEntries(counts) as Counts;
}

export interface Spans {
  readonly settlesMs: DurationMs;
  readonly observedMs: DurationMs;
  /** Overrides the lifetime of links. Renewals are much of an idle hub's work. */
  readonly leaseMs?: DurationMs;
}

/** Returns each hub's work per hour, excluding the row that the first scrape writes. `restMs` is the beat interval. */
export async function countedWork(
  planet: LocalPlanet,
  { settlesMs, observedMs }: Spans,
  restMs: DurationMs,
): Promise<Map<string, HubWork>> {
  const hubs = planet.state.regions.flatMap(({ region, hubs }) => hubs.map((hub) => ({ region, hub })));
  const look = async () =>
    new Map(
      await Promise.all(
        hubs.map(
          async ({ region, hub }) => [hub, { at: Date.now(), counts: await countsOf(planet, region, hub) }] as const,
        ),
      ),
    );
  await sleepBetweenBeats(settlesMs, restMs);
  const before = await look();
  await sleepBetweenBeats(observedMs, restMs);
  const work = new Map<string, HubWork>();
  for (const [hub, { at, counts }] of await look()) {
    const first = before.get(hub);
    if (!first) continue;
    const perHour = (key: keyof Counts): number =>
      Math.round(((counts[key] - first.counts[key]) * HOUR_MS) / (at - first.at));
    work.set(hub, {
      awakeMs: Math.min(HOUR_MS, 1_000 * perHour("awakeSeconds")),
      requests: perHour("requests"),
      messagesReceived: perHour("messagesReceived"),
      alarmsRung: perHour("alarmsRung"),
      alarmsSet: perHour("alarmsSet"),
      rowsWritten: perHour("rowsWritten") - Math.round(HOUR_MS / (at - first.at)),
      rowsRead: 0,
    });
  }
  return work;
}

/** Sleeps for about `ms` and ends between two beats, so that chance does not decide whether a beat is counted. */
function sleepBetweenBeats(ms: DurationMs, restMs: DurationMs): Promise<void> {
  if (restMs === 0) return sleep(ms);
  const now = Date.now();
  return sleep((Math.floor((now + ms) / restMs) + 0.5) * restMs - now);
}
