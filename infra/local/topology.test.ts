import { join } from "node:path";
import { expect, test } from "vitest";
import { DEFAULT_TOPOLOGY } from "../base/layout.ts";
import { loadTopology, regionPairsOf, withOpenPaths } from "./topology.ts";

const planet = await loadTopology(DEFAULT_TOPOLOGY);

test("the planet has at least 5 regions, each with a regional hub and 2 local ones, and one global hub", () => {
  expect(planet.regions.length).toBeGreaterThanOrEqual(5);
  expect(planet.hubs.filter((hub) => hub.tier === "global")).toHaveLength(1);
  for (const { id } of planet.regions) {
    const inRegion = planet.hubs.filter((hub) => hub.region === id);
    expect(inRegion.filter((hub) => hub.tier === "regional")).toHaveLength(1);
    expect(inRegion.filter((hub) => hub.tier === "local").length).toBeGreaterThanOrEqual(2);
  }
});

test("the planet has at least 60 clusters in every region and 6 services, none of them everywhere", () => {
  expect(planet.clusters.length).toBeGreaterThanOrEqual(60);
  expect(new Set(planet.clusters.map((cluster) => cluster.region)).size).toBe(planet.regions.length);
  const offers = planet.clusters.map((cluster) => new Set(cluster.services.map((service) => service.name)));
  const names = new Set(offers.flatMap((offered) => [...offered]));
  expect(names.size).toBeGreaterThanOrEqual(6);
  for (const name of names) expect(offers.some((offered) => !offered.has(name))).toBe(true);
});

test("every pair of regions has the same round-trip time in both directions", () => {
  const pairs = regionPairsOf(planet);
  expect(pairs).toHaveLength(planet.regions.length * (planet.regions.length - 1));
  for (const { from, to, rttMs } of pairs) {
    expect(pairs).toContainEqual({ from: to, to: from, rttMs });
  }
});

const topologies = join(import.meta.dirname, "../topologies");

test.each(["planet", "largest", "smallest"])(
  "%s.yaml: no round trip outlasts the probe time-out, so that distance alone makes nobody suspect",
  async (name) => {
    const federation = await loadTopology(join(topologies, `${name}.yaml`));
    const pairs = regionPairsOf(federation);
    expect(pairs).toHaveLength(federation.regions.length * (federation.regions.length - 1));
    for (const { rttMs } of pairs) expect(rttMs).toBeLessThan(federation.settings.membership.probeTimeoutMs);
  },
);

test("a planet opens every path, unless its file lists the open ones", async () => {
  const unusual = await loadTopology(join(import.meta.dirname, "../../test/planet/unusual.yaml"));
  const openIn = (federation: typeof planet) => federation.settings.security.open;
  expect(openIn(planet)).toEqual(["/health", "/openapi.json"]);
  expect(openIn(withOpenPaths(planet))).toEqual(["/health", "/api/route", "/proxy", "/openapi.json"]);
  expect(openIn(withOpenPaths(unusual))).toEqual([]);
});
