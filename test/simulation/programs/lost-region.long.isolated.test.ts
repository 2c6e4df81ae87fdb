/** Locks of the real client, with the profile economy and three regions. All times are virtual. */
import { expect, test } from "vitest";
import { connect } from "../../../client/index.ts";
import { pause, sleep } from "../../../lib/waits.ts";
import { realHubs } from "../hub-kind.ts";
import type { SimHub } from "../sim-hub.ts";
import { federation } from "../topology.ts";
import { World } from "../world.ts";
import { onVirtualTime } from "./run.ts";

const OUTAGE_MS = 45_000;
const LOSSES: Readonly<Record<string, (world: World, hub: SimHub) => void>> = {
  freeze: (world, hub) => world.freeze(hub, OUTAGE_MS),
  crash: (world, hub) => world.kill(hub, "process"),
  "lose power": (world, hub) => world.kill(hub, "silent"),
};

for (const [how, lose] of Object.entries(LOSSES))
  for (const knows of ["all edges", "one edge"])
    test.each([0, 1, 2])(
      `CLIENT-2: a holder with ${knows} keeps its lock when the hubs of region %i ${how}`,
      async (lost) => {
        // Each holder is alone, so that no other request starts the search for it.
        for (const home of [0, 1, 2]) {
          const seed = Number(process.env.SEED ?? 0) * 9 + 3 * lost + home + 1;
          const world = new World({ seed, topology: federation(4, "economy", 3), kind: realHubs });
          await onVirtualTime(world, "economy", 300_000, (internet) => {
            const own = internet.edges[home] as string;
            const failing = internet.edges[lost] as string;
            const edges = knows === "one edge" ? [own] : [...new Set([own, ...internet.edges])];
            return internet.run("holder", own, async () => {
              const kept = connect({ edges }).lock("job", async ({ signal }) => {
                await sleep(5_000 + world.random("phase").below(9_000));
                if (edges.length > 1) internet.silent.add(`holder ${failing}`);
                for (const hub of world.hubs) {
                  if (hub.identity.region !== internet.hubAt(failing).identity.region) continue;
                  hub.trouble();
                  lose(world, hub);
                }
                return pause(OUTAGE_MS + 15_000, signal);
              });
              expect(await kept.catch(String), `seed ${seed}, holder in region ${home}`).toBe(true);
            });
          });
        }
      },
    );
