import { expect, test } from "vitest";
import { MAX_CHECKS_AT_ONCE } from "../../hub-core/base/machine/outbox.ts";
import { realHubs } from "./hub-kind.ts";
import { flatGroup } from "./topology.ts";
import { World } from "./world.ts";

const CLUSTERS = 100;
const HUNG = 60;

test.each([
  ["economy", 10_000, 30_000],
  ["responsive", 2_000, 10_000],
] as const)(
  "REG-34: with %s and checks every %i ms, 60 hung clusters of 100 are critical within %i ms, and no other is",
  (profile, intervalMs, withinMs) => {
    const world = new World({ seed: 1, topology: flatGroup(1, profile), kind: realHubs });
    const [hub] = world.hubs;
    if (!hub) throw new Error("a hub");
    let hangs = false;
    let running = 0;
    let most = 0;
    world.answerCheck = (_, { clusterId, timeoutMs }) => {
      const isHung = hangs && Number(clusterId.slice(1)) < HUNG;
      const after = isHung ? timeoutMs : 20;
      most = Math.max(most, ++running);
      world.clock.after(after - 0.5, () => void running--);
      return { after, outcome: isHung ? { kind: "timeout" } : { kind: "answered", status: 200, latencyMs: after } };
    };
    world.start(hub);
    for (let i = 0; i < CLUSTERS; i++) {
      const healthCheck = { url: `http://c${i}.example/health`, intervalMs };
      const cluster = { clusterId: `c${i}`, region: hub.identity.region, endpoints: [], services: [], healthCheck };
      world.ask(hub, { kind: "cluster-register", cluster }, (reply) => expect(reply.ok).toBe(true));
    }
    const count = (state: string) =>
      [...(world.inspect(hub)?.catalog.clusters() ?? [])].filter(({ record }) => record.state === state).length;
    world.run(2 * intervalMs + 1_000);
    expect([count("passing"), most]).toEqual([CLUSTERS, MAX_CHECKS_AT_ONCE]);
    hangs = true;
    world.run(withinMs);
    expect([count("critical"), count("passing")]).toEqual([HUNG, CLUSTERS - HUNG]);
  },
);
