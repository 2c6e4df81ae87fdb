import { expect, test } from "vitest";
import { EMPTY, HubWorld, TWO_REGIONS } from "../hub-world.test-helper.ts";
import { metricsOf } from "./metrics.ts";

test("two builds of one version are told apart, as during an update", () => {
  const world = new HubWorld(TWO_REGIONS);
  const info = (build: string) => {
    const hub = world.boot("g", EMPTY, 1, { build });
    const { gauges } = metricsOf(hub, world.now);
    return gauges.find(({ name }) => name === "federation_build_info")?.labels;
  };
  expect([info("old"), info("new")]).toEqual([
    { version: "test", build: "old" },
    { version: "test", build: "new" },
  ]);
});
