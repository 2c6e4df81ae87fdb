/** Only the new region is deployed with the extended federation file. The others keep the old file. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { until } from "../planet/local-planet.ts";
import { everyoneAlive } from "./answers.ts";
import { call, Planet, SOON } from "./region.ts";

const REGION = (id: string, longitude: number) =>
  `  - { id: ${id}, coordinates: { latitude: 40, longitude: ${longitude} } }\n`;
const BEFORE = `
federation: { name: test-planet, profile: responsive }
regions:
${REGION("us-east", -77)}hubs:
  - { id: global-hub, region: us-east, hub_tier: global }
  - { id: regional-us, region: us-east, hub_tier: regional, parent_hub: global-hub }
`;
const AFTER = `${BEFORE.replace("hubs:\n", `${REGION("eu-west", -6)}hubs:\n`)}  - { id: regional-eu, region: eu-west, hub_tier: regional, parent_hub: global-hub }
  - { id: local-lon, region: eu-west, hub_tier: local, parent_hub: regional-eu }
`;

let planet: Planet;

beforeAll(async () => {
  planet = await Planet.start(["us-east", "eu-west"], {
    variables: (region): Record<string, string> =>
      region === "us-east" ? { MPREG_FEDERATION: BEFORE, MPREG_REGION_URLS: "" } : { MPREG_FEDERATION: AFTER },
  });
}, 60_000);

afterAll(() => planet.stop());

test("the hubs of a new region join, are voted in, and are found from regions whose file does not name them", async () => {
  const us = planet.region("us-east");
  const eu = planet.region("eu-west");
  for (const region of [eu, us]) await everyoneAlive(region, 4);
  const { status, body } = await call(us, "/hubs/local-lon/health");
  expect(status).toBe(200);
  expect(body).toMatchObject({ node_id: "local-lon", region: "eu-west" });
  await until("the new region votes in the group global", SOON, async () => {
    const { body } = await call(us, "/hubs/global-hub/api/status", { role: "viewer" });
    const { consensus } = body as unknown as { consensus: Record<string, { voters?: string[] }> };
    return consensus.global?.voters?.includes("regional-eu");
  });
});
