import { expect, test } from "vitest";
import { type Replaced, type Replacement, replacementLosses } from "./losses.ts";

const DUBLIN = { latitude: 53.35, longitude: -6.26 };
const ITS_AIRPORT = { latitude: 53.42, longitude: -6.27 };
const TOKYO = { latitude: 35.68, longitude: 139.69 };
const at = (...hosts: string[]) => hosts.map((host) => ({ url: `https://${host}.example` }));
const SAME = {
  namespace: "shop",
  coordinates: DUBLIN,
  endpoints: at("a"),
  services: [{ name: "web", version: "1.0.0", tags: ["eu"], capacity: 10 }],
  health_check: { url: "https://a.example/health" },
  ttl_ms: 5_000,
  jurisdiction: "eu",
  metadata: { team: "a", routing: { priority: 1 } },
};
const BEFORE: Replaced = { ...SAME, cluster_id: "web-1", state: "passing" };

const losses = (after: Partial<Replacement>, before: Partial<Replaced> = {}) =>
  replacementLosses({ ...BEFORE, ...before }, { ...SAME, ...after }, [TOKYO]).join();

test.each<[string, Partial<Replacement>, Partial<Replaced>?]>([
  ["the same fields", {}],
  ["a new version and check", { services: [{ ...SAME.services[0], name: "web", version: "2" }], health_check: {} }],
  ["a new address at the same place", { endpoints: at("b"), coordinates: ITS_AIRPORT }],
  ["a further endpoint", { endpoints: at("b", "a") }],
  ["a corrected place", { coordinates: TOKYO, endpoints: [{ url: "https://A.example/" }] }],
  ["a move of a drained cluster", { endpoints: at("b"), coordinates: TOKYO }, { state: "draining" }],
  ["no place, if it had none", { coordinates: undefined }, { coordinates: TOKYO }],
])("a registration with %s loses nothing", (_, after, before) => {
  expect(losses(after, before)).toBe("");
});

test.each<[Partial<Replacement>, string, Partial<Replaced>?]>([
  [{ services: [{ name: "wbe" }] }, "its service web"],
  [{ services: [{ name: "web" }] }, "the version 1.0.0 of web, the tags of web, the capacity of web"],
  [{ endpoints: at("b"), coordinates: TOKYO }, "its endpoint https://a.example"],
  [{ endpoints: at("b") }, "its endpoint https://a.example", { endpoints: at("a", "b") }],
  [{ health_check: undefined, ttl_ms: undefined }, "its check https://a.example/health, its ttl"],
  [{ coordinates: undefined }, "its place"],
  [{ jurisdiction: undefined }, "its jurisdiction eu"],
  [{ metadata: { routing: { last_resort: false } } }, "its metadata.team, its metadata.routing.priority"],
])("a registration with %j loses %s", (after, lost, before) => {
  expect(losses(after, before)).toBe(`web-1 exists already, and would lose ${lost}`);
});

test("a registration without a namespace moves the cluster to the default one", () => {
  expect(losses({ namespace: undefined })).toBe(
    "web-1 exists in the namespace shop, and would move to the namespace default",
  );
});
