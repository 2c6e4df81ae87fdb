/** The agent of a healthy server. It has the timing of the released agent, which hubs must go on supporting. */
import { type Backoff, delayOf, withJitter } from "../../../hub-core/base/time/backoff.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { Request } from "../../../hub-core/hub/index.ts";
import type { SimHub } from "../sim-hub.ts";
import { converse } from "../workload/conversation.ts";
import type { World } from "../world.ts";
import { reachableFrom } from "./site-worker.ts";
import { applicationOf, type Server } from "./sites-file.ts";

const RECONNECT: Backoff = { firstMs: 500, longestMs: 30_000 };
const TTL_MS: DurationMs = 15_000;

export function runAgent(world: World, home: SimHub, clusterId: Server, priority: number): void {
  const random = world.random(`agent ${clusterId}`);
  const { region, coordinates } = home.identity;
  const offer = {
    endpoints: [{ url: `https://${clusterId}.example` }],
    services: [{ name: applicationOf(clusterId) }],
  };
  const cluster = { clusterId, region, coordinates, ...offer, ttlMs: TTL_MS, metadata: { routing: { priority } } };
  let failures = 1;
  const request = (redirects: number): Request => ({
    ...(failures > 0 ? { kind: "cluster-register", cluster } : { kind: "cluster-heartbeat", clusterId }),
    assigned: redirects > 0,
    redirects,
  });
  const pause = (hasSucceeded: boolean): void => {
    failures = hasSucceeded ? 0 : failures + 1;
    world.clock.after(hasSucceeded ? TTL_MS / 3 : withJitter(delayOf(RECONNECT, failures), random.float()), report);
  };
  const report = (): void => {
    const [hub] = reachableFrom(world, home);
    if (hub) converse(world, hub, request, ({ reply }) => pause(reply?.ok === true));
    else pause(false);
  };
  report();
}
