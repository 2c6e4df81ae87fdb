import { expect, test } from "vitest";
import { checkedUrls, standingOf, usableEndpoints } from "../../../base/checks/endpoints.ts";
import { contextAt } from "../../../base/machine/context.test-helper.ts";
import type { ClusterRecord, OfferedService } from "../../../base/wire/catalog.ts";
import { World } from "../federation.test-helper.ts";
import { planet } from "../planet.test-helper.ts";

const OWNER = "r1-l1";
const CHECKED = { healthCheck: { url: "https://a.example/health", intervalMs: 2_000, timeoutMs: 1_000 } };
const letterOf = (url: string): string => url.charAt("https://".length);

function fixture(more: object = CHECKED) {
  const world = new World({ hubs: planet(2, 1) });
  const register = (letters: string) =>
    world.register(OWNER, "web", {
      endpoints: [...letters].map((name) => ({ url: `https://${name}.example` })),
      ...more,
    });
  const ask = (kind: "cluster-check" | "cluster-heartbeat", failingEndpoints?: string[]) => {
    const request = { kind, clusterId: "web", failingEndpoints };
    world.registry(OWNER).request(request, contextAt(world.now, world.outbox(world.node(OWNER))));
  };
  /** Lets the named endpoints refuse connections, and returns what another region then knows. */
  const after = (dead: string, ms = 6_000, seenBy?: string) => {
    world.outcome = (_, url, by) =>
      dead.includes(letterOf(url)) && by === (seenBy ?? by)
        ? { kind: "refused" }
        : { kind: "answered", status: 200, latencyMs: 10 };
    world.run(ms);
    const record = world.registry("r2-l1").catalog.cluster("web")?.record as ClusterRecord;
    return `${record.state} ${usableEndpoints(record)
      .map(({ url }) => letterOf(url))
      .join("")}`;
  };
  world.run(1_000);
  register("abc");
  return { world, register, ask, after };
}

test("REG-150: each endpoint leaves and returns by its own check, and the cluster fails with the last", () => {
  const { after } = fixture();
  expect(["a", "bc", "abc", "ac", ""].map((dead) => after(dead, 30_000))).toEqual([
    "passing bc",
    "passing a",
    "critical abc",
    "passing b",
    "passing abc",
  ]);
});

test("REG-150: an endpoint that another region reaches stays in use", () => {
  expect(fixture().after("b", 6_000, OWNER)).toBe("passing abc");
});

test("REG-150: a failure stays with its address through a restart and a new order", () => {
  const { world, register, after } = fixture();
  after("a");
  world.start(OWNER);
  for (let i = 0; i < 30; i++) expect(after("a", 100)).toBe("passing bc");
  register("dca");
  expect(after("a", 200)).toBe("passing dc");
});

test.each(["a", "ab"])(
  "REG-150: a draining cluster with the endpoints %s shows its failure, also after a restart",
  (letters) => {
    const { world, register, after } = fixture();
    register(letters);
    world
      .registry(OWNER)
      .request({ kind: "cluster-drain", clusterId: "web" }, contextAt(world.now, world.outbox(world.node(OWNER))));
    const forSessions = (dead: string, ms?: number): string => {
      expect(after(dead, ms)).toMatch(/^draining/);
      const record = world.registry("r2-l1").catalog.cluster("web")?.record as ClusterRecord;
      return standingOf(record, record.services[0] as OfferedService, true);
    };
    expect([forSessions(""), forSessions(letters)]).toEqual(["usable", "failing"]);
    world.start(OWNER);
    for (let i = 0; i < 30; i++) expect(forSessions(letters, 100)).toBe("failing");
    expect(forSessions("")).toBe("usable");
  },
);

test("PASSIVE-9: an ejection concerns one service, and a hub that does not know of it ends it", () => {
  const { world } = fixture({ services: [{ name: "sho" }, { name: "shop" }] });
  const ejected = [{ clusterId: "web", service: "shop", url: "https://b.example" }];
  world.registry(OWNER).setEjected(ejected, contextAt(world.now, world.outbox(world.node(OWNER))));
  const usable = (service: string): number => {
    world.run(1_000);
    return usableEndpoints(world.registry("r2-l1").catalog.cluster("web")?.record as ClusterRecord, service).length;
  };
  expect([usable("shop"), usable("sho")]).toEqual([2, 3]);
  world.start(OWNER);
  expect(usable("shop")).toBe(3);
});

test("REG-150: without a check, a report has every endpoint probed", () => {
  const { ask, after } = fixture({});
  expect(after("b")).toBe("passing abc");
  ask("cluster-check");
  expect([after("b"), after("", 31_000)]).toEqual(["passing ac", "passing abc"]);
});

test("REG-150: an endpoint that flaps is held back, unless the others fail", () => {
  const { ask, after } = fixture({ ttlMs: 600_000 });
  const report = (letters: string): string => {
    ask(
      "cluster-heartbeat",
      [...letters].map((name) => `https://${name}.example`),
    );
    return after("", 200);
  };
  expect(["a", ""].map(report)).toEqual(["passing bc", "passing abc"]);
  expect(["a", "", "a", "", "a", "", "bc"].map(report).slice(-2)).toEqual(["passing bc", "passing a"]);
});

test("REG-150: a check is repeated once for each server of its protocol, unless it is at none of them", () => {
  const endpoints = ["http://a/x", "http://a/y", "https://b:8443", "tcp://c:1", "tcp://d:1"];
  const urls = (url: string) => [...checkedUrls(url, endpoints).keys()];
  expect(urls("http://A:80/up?all")).toEqual(["http://a/up?all", "https://b:8443/up?all"]);
  expect(urls("tcp://d:1")).toEqual(["tcp://c:1", "tcp://d:1"]);
  expect(urls("http://a:9000/up")).toEqual(["http://a:9000/up"]);
});
