/** Second opinions over real links, with the latency of a planet. */
import { expect, test } from "vitest";
import type { Profile } from "../../hub-core/base/config/profiles.ts";
import { realHubs } from "./hub-kind.ts";
import type { SimHub } from "./sim-hub.ts";
import { federation } from "./topology.ts";
import { World } from "./world.ts";

const INTERVAL_MS = 5_000;

function scenario(profile: Profile) {
  const world = new World({ seed: 1, topology: federation(5, profile, 2), kind: realHubs });
  const owner = world.hubs.find(({ identity }) => identity.tier === "local") as SimHub;
  const { region, coordinates } = owner.identity;
  for (const hub of world.hubs) world.start(hub);
  world.run(10_000);
  let isFailing = (_: SimHub): boolean => false;
  const passed = { kind: "answered", status: 200, latencyMs: 100 } as const;
  world.answerCheck = (hub) => ({
    after: hub === owner ? 5 : 100,
    outcome: isFailing(hub) ? { kind: "refused" } : passed,
  });
  const healthCheck = { url: "https://a.example/health", intervalMs: INTERVAL_MS, timeoutMs: 1_000 };
  const cluster = { clusterId: "a", region, coordinates, endpoints: [], services: [], healthCheck };
  world.ask(owner, { kind: "cluster-register", cluster, assigned: true }, (reply) => expect(reply.ok).toBe(true));
  world.run(1_000);
  /** Makes checks fail for some hubs, and returns the states that the cluster has from then on. */
  const statesWhile = (fails: (hub: SimHub) => boolean, forMs: number): unknown[] => {
    isFailing = fails;
    world.ask(owner, { kind: "cluster-check", clusterId: "a" }, () => undefined);
    const states = new Set<unknown>();
    for (let ms = 0; ms < forMs; ms += 50) {
      world.run(50);
      states.add(world.inspect(owner)?.catalog.cluster("a")?.record.state);
    }
    return [...states];
  };
  return { owner, statesWhile };
}

test.each<Profile>(["responsive", "economy"])(
  "REG-141: with the profile %s, a cluster that only its own region cannot reach stays in use until it dies",
  (profile) => {
    const { owner, statesWhile } = scenario(profile);
    expect(statesWhile(({ identity }) => identity.region === owner.identity.region, 12_000)).toEqual([
      "passing",
      "warning",
    ]);
    expect(statesWhile(() => true, 1_000)).toEqual(["warning", "critical"]);
  },
);
