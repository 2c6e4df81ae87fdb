/** Map lines for rerouted traffic, aggregated by source and target. */
import type { Flow } from "../../parts/planet/flows.tsx";
import type { Consequences } from "./scenario.ts";

const MOST = 40;

export function flowsOf(consequences: Consequences | null): Flow[] {
  const ways = new Map<string, { flow: Omit<Flow, "weight">; inFlight: number }>();
  for (const { from, position, in_flight, before, after } of consequences?.moves ?? []) {
    for (const [to, part] of Object.entries(after)) {
      const more = part - (before[to] ?? 0);
      if (more <= 0) continue;
      const key = `${from} ${to}`;
      const known = ways.get(key);
      const flow = { key, from: [position.longitude, position.latitude] as const, to };
      ways.set(key, { flow, inFlight: (known?.inFlight ?? 0) + more * in_flight });
    }
  }
  const heaviest = [...ways.values()].sort((a, b) => b.inFlight - a.inFlight).slice(0, MOST);
  const all = heaviest.reduce((sum, { inFlight }) => sum + inFlight, 0);
  return heaviest.map(({ flow, inFlight }) => ({ ...flow, weight: inFlight / all }));
}
