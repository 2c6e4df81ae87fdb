/** Polls the status of running hubs, a few at a time. */
import { type Signal, signal } from "@preact/signals";
import { answer, hubApi } from "../api.ts";
import type { PlanetNode } from "../planet.ts";
import { dueHubs, type HubStatus, type Report, type Reports, reportOf } from "./reports.ts";

/**
 * Maximum concurrent status requests. They can hang in a partition, and must not use up the browser's six HTTP/1.1
 * connections.
 */
const CONNECTIONS = 3;
const HUBS_PER_ROUND = 12;
const TIMEOUT_MS = 5_000;

export const reports: Signal<Reports> = signal(new Map());

/** Runs one round, and forgets the reports of hubs that no longer run. */
export async function pollHubs(running: readonly PlanetNode[]): Promise<void> {
  const next = new Map<string, Report>([...reports.peek()].filter(([id]) => running.some((hub) => hub.id === id)));
  const queue = dueHubs(running, next, Date.now()).slice(0, HUBS_PER_ROUND);
  if (queue.length === 0 && next.size === reports.peek().size) return;
  const deadline = Date.now() + TIMEOUT_MS;
  const work = async (): Promise<void> => {
    for (let id = queue.shift(); id !== undefined && Date.now() < deadline; id = queue.shift())
      next.set(id, reportOf(await statusOf(id), next.get(id), Date.now()));
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, work));
  reports.value = next;
}

function statusOf(hub: string): Promise<HubStatus | null> {
  const request = hubApi(hub).api.status.$get({}, { init: { signal: AbortSignal.timeout(TIMEOUT_MS) } });
  return answer(request).then(
    (status) => status as unknown as HubStatus,
    () => null,
  );
}
