import { expect, test } from "vitest";
import { profileValues } from "../../hub-core/base/config/resolve-settings.ts";
import { demandOf, shortageOf } from "./demand.ts";
import { loadTopology } from "./topology.ts";

const topology = (name: string) => loadTopology(`${import.meta.dirname}/../topologies/${name}.yaml`);
const small = { cores: 2, memoryMb: 8_192 };
const withProfile = async (name: string, profile: "responsive" | "economy") => {
  const federation = await topology(name);
  const { membership } = profileValues(profile);
  return {
    ...federation,
    settings: { ...federation.settings, membership: { ...federation.settings.membership, ...membership } },
  };
};

test("the estimate is near to what was measured", async () => {
  const planet = demandOf(await topology("planet"), 500);
  expect(planet.cores).toBeCloseTo(0.7, 0);
  expect(planet.memoryMb).toBeGreaterThan(1_500);
  expect(planet.memoryMb).toBeLessThan(2_500);
  expect(demandOf(await topology("largest"), 8_500).memoryMb / 1_024).toBeCloseTo(5.2, 0);
});

test("no warning for a planet that the machine can run", async () => {
  expect(shortageOf(await topology("planet"), small)).toBeNull();
  expect(shortageOf(await topology("largest"), { cores: 64, memoryMb: 65_536 })).toBeNull();
});

test("a planet that the machine can run, but not start at once, is announced with the time that it takes", async () => {
  const warning = shortageOf(await topology("largest"), small);
  expect(warning).toMatch(/^warning: 211 hubs are many for 2 cores and 8\.0 GB of memory\..* about 6 min/);
});

test("a warning has the numbers of the planet and of the machine, and the setting that would do", async () => {
  const warning = shortageOf(await withProfile("largest", "responsive"), small);
  expect(warning).toMatch(/211 hubs need about 6\.3 cores and 5\.0 GB of memory, and there are 2 cores and 8\.0 GB/);
  expect(warning).toContain("With `profile: economy` it needs about 0.4 cores.");
});

test("a machine with too little memory is warned about as well", async () => {
  const warning = shortageOf(await topology("largest"), { cores: 16, memoryMb: 4_096 });
  expect(warning).toContain("there are 16 cores and 4.0 GB");
  expect(warning).toContain("Start fewer regions or hubs.");
});
