import { expect, test } from "vitest";
import type { Reply } from "../../hub-core/base/problem.ts";
import type { ClusterPage } from "../histories/workload.ts";
import { realHubs } from "./hub-kind.ts";
import { PROFILES } from "./hub-settings.ts";
import { federation } from "./topology.ts";
import { World } from "./world.ts";

const CLUSTERS_EACH = 5;
const FIRST_SEED = Number(process.env.SEED ?? 1);

/** The global hub is in us-east. */
const CASES = PROFILES.flatMap((profile) =>
  ["us-east", "eu-west"].flatMap((region) => [500, 4_000].map((downMs) => [region, downMs, profile] as const)),
).map((each, index) => [...each, FIRST_SEED + index] as const);

test.each(CASES)(
  "REG-107: after %s has lost all disks and returned in %i ms, a hub that is synced has all clusters (%s, seed %i)",
  (region, downMs, profile, seed) => {
    const world = new World({ seed, topology: federation(7, profile, 3), kind: realHubs });
    world.answerCheck = () => ({ after: 5, outcome: { kind: "answered", status: 200, latencyMs: 5 } });
    for (const hub of world.hubs) world.start(hub);
    world.run(15_000);
    for (const hub of world.hubs)
      for (let count = 0; count < CLUSTERS_EACH; count++) {
        const offer = { endpoints: [{ url: "https://app.example" }], services: [{ name: "web" }] };
        const cluster = { clusterId: `web-${hub.index}-${count}`, ...offer };
        world.ask(hub, { kind: "cluster-register", cluster, assigned: true }, () => undefined);
      }
    world.run(3_000);
    const lost = world.hubs.filter(({ identity }) => identity.region === region);
    for (const hub of lost) {
      world.kill(hub, "process");
      world.lostDisks.erase(hub);
    }
    world.run(downMs);
    for (const hub of lost) world.start(hub);

    const counts = new Map(lost.map(({ id }) => [id, new Set<number>()]));
    for (let ms = 0; ms < 10_000; ms += 100) {
      for (const hub of lost)
        world.ask(hub, { kind: "cluster-list" }, (reply: Reply) => {
          const page = reply.ok && reply.synced !== false && (reply.value as ClusterPage);
          if (page) counts.get(hub.id)?.add(page.clusters.length);
        });
      world.run(100);
    }
    expect(counts).toEqual(new Map(lost.map(({ id }) => [id, new Set([world.hubs.length * CLUSTERS_EACH])])));
  },
);
