/** The economy profile under the platform's limits. `npm run bench -- call-chains` does the same with ten regions. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { onPlanet } from "../bench/hub-hours/measure.ts";
import { callChainPhases } from "./call-chains.ts";

test("REST-4, REST-5: no chain is deeper than 8 and no write fails, before and after a region is lost and returns", async () => {
  const topology = await readFile(join(import.meta.dirname, "agreement.yaml"), "utf8");
  await onPlanet(topology.replace("profile: responsive", "profile: economy"), async (planet) => {
    for await (const phase of callChainPhases(planet, 25)) {
      expect(phase).toMatchObject({ failures: [], exceeded: [] });
      expect(phase.deepest).toBeGreaterThan(2);
      expect(phase.deepest, `${phase.name}: ${phase.deepestCall}`).toBeLessThanOrEqual(8);
    }
    const regions = planet.state.regions.map(({ region }) => region);
    expect(await planet.counter("federation_socket_messages_total", regions)).toBeGreaterThan(0);
  });
});
