/** After a deployment the edge is new at once, but running hubs may keep their code and variables for 300 s. */
import { expect, onTestFinished, test } from "vitest";
import { LIMITS } from "../../infra/local/platform/limits.ts";
import { everyoneAlive } from "../hubs/answers.ts";
import { call, Planet, US_ONLY } from "../hubs/region.ts";

const PATIENCE = { timeout: 120_000 };

test("a new region joins, votes and writes while the running hubs still have the file that does not name it", async () => {
  let deployed: Record<string, string> = {
    MPREG_BUILD: "old",
    MPREG_FEDERATION: US_ONLY,
    MPREG_REGION_URLS: "",
  };
  // The hubs of eu-west do not start before its edge is called.
  const planet = await Planet.start(["us-east", "eu-west"], {
    platformLimits: "strict",
    variables: (region) => (region === "us-east" ? deployed : {}),
  });
  onTestFinished(() => planet.stop());
  const us = planet.region("us-east");
  const eu = planet.region("eu-west");
  const put = { method: "PUT", role: "operator", body: 1 } as const;
  await everyoneAlive(us, 3);
  await expect.poll(async () => (await call(us, "/api/state/before", put)).status, PATIENCE).toBeLessThan(300);

  deployed = { MPREG_BUILD: "new" };
  await us.stop();
  await us.start(LIMITS.code_update_delay_ms);

  for (const region of [eu, us]) await everyoneAlive(region, 5);
  await expect
    .poll(async () => (await call(us, "/hubs/global-hub/api/status", { role: "viewer" })).body, PATIENCE)
    .toMatchObject({ consensus: { global: { voters: expect.arrayContaining(["regional-eu"]) } } });
  await expect.poll(async () => (await call(eu, "/api/state/after", put)).status, PATIENCE).toBeLessThan(300);
  expect((await call(eu, "/api/state/before", { role: "viewer" })).body).toMatchObject({ value: 1 });
  expect((await call(us, "/hubs/global-hub/health")).body).toMatchObject({ build: "old" });
  expect([...us.lines, ...eu.lines].filter(({ event }) => event === "platform_limit_exceeded")).toEqual([]);
});
