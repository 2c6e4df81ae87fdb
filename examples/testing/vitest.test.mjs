// Run with: npx vitest run vitest.test.mjs
import { connect } from "mpreg/client";
import { startFederation } from "mpreg/testing";
import { afterAll, beforeAll, expect, test } from "vitest";

let federation;

beforeAll(async () => {
  federation = await startFederation({ topology: new URL("shop.yaml", import.meta.url) });
}, 120_000);

afterAll(() => federation?.stop());

test("clients in London go to Ashburn while Dublin is down", { timeout: 180_000 }, async () => {
  const mpreg = connect({ edges: [federation.url], token: federation.token });
  const chosen = async () => (await mpreg.route({ service: "checkout", from: "London" })).chosen.cluster_id;
  await expect.poll(chosen, { timeout: 60_000 }).toBe("dublin");

  await federation.killRegion("eu-west");
  await expect.poll(chosen, { timeout: 60_000 }).toBe("ashburn");

  await federation.startRegion("eu-west");
  await expect.poll(chosen, { timeout: 60_000 }).toBe("dublin");
});
