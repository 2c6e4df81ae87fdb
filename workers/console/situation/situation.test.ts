import { expect, test } from "vitest";
import runbooks from "../../../docs/operation/RUNBOOKS.md?raw";
import type { SiteList } from "../../../hub-core/apply/answers.ts";
import { trafficOf } from "../figures.test-helper.ts";
import type { PlanetNode } from "../planet.ts";
import { bannerTone, faultsOf } from "./faults.ts";
import { impactOnClients, impactOnWrites } from "./impact.ts";
import { dueHubs, type GroupReport, type HubStatus, type Reports, reportOf, withReport } from "./reports.ts";
import { calmHeadline, sickFaults, visitorFaults } from "./visitors.ts";
import { writesOf } from "./writes.ts";

const position = { latitude: 0, longitude: 0 };

function hub(id: string, state = "alive", more: Partial<PlanetNode> = {}): PlanetNode {
  return { id, kind: "hub", tier: "regional", region: id, position, state, ...more };
}

function cluster(state: string, services: string[], namespace = "default"): PlanetNode {
  return { id: state, kind: "cluster", region: "eu", position, state, services, namespace };
}

function status(global: Partial<GroupReport> = {}, fault?: string): HubStatus {
  const passing = { status: "healthy", details: "routine" } as const;
  const check = fault ? ({ status: "degraded", details: `${fault}; routine` } as const) : passing;
  const quorum = { have: 3, need: 2 };
  return {
    status: check.status,
    draining: false,
    checks: { gossip_protocol: passing, membership_protocol: passing, consensus_manager: check },
    consensus: { global: { role: "follower", term: 1, leader: "us", voters: ["us", "eu", "ap"], quorum, ...global } },
  };
}

function reportsOf(statuses: Record<string, HubStatus | null>): Reports {
  return new Map(Object.entries(statuses).map(([id, one]) => [id, reportOf(one, undefined, 1_000)]));
}

test.each<[string, string, string[], Record<string, HubStatus | null>]>([
  ["checking", "no hub was polled yet", [], {}],
  ["unreachable", "no hub answers", ["ap"], { us: null, eu: null }],
  ["working", "one of three voters failed", ["ap"], { us: status() }],
  ["working", "only an older term has no leader", [], { us: status({ leader: null }), eu: status({ term: 2 }) }],
  ["no quorum", "two voters failed after the last report", ["eu", "ap"], { us: status() }],
  ["no leader", "the leader failed after the last report", ["us"], { eu: status() }],
  ["storage fault", "a disk is full", [], { us: status({}, "the disk is full") }],
])("writes are '%s' when %s", (state, _, failed, statuses) => {
  const hubs = ["us", "eu", "ap"].map((id) => hub(id, failed.includes(id) ? "failed" : "alive"));
  expect(writesOf(hubs, reportsOf(statuses))[0]).toMatchObject({ group: "global", state });
});

test("the operator is warned when the global group has no spare voter", () => {
  const impact = (have: number): string =>
    impactOnWrites([{ group: "global", state: "working", votes: { have, need: 2 } }]);
  expect(impact(3)).toBe("Working in every scope.");
  expect(impact(2)).toBe("Working in every scope. Global writes stop if one more voter fails.");
});

test("a draining cluster or a cluster of another namespace does not take over a service", () => {
  const others = [cluster("warning", ["a"]), cluster("draining", ["b"]), cluster("passing", ["c"], "staging")];
  expect(impactOnClients([cluster("critical", ["a", "b", "c"]), ...others])).toEqual({
    outage: "No cluster is left for b, c.",
    details: "Rerouted away from eu: a.",
  });
});

test("a degraded hub has a reason and the time of its first report, until it fails", () => {
  const degraded = status({}, "the disk is full");
  const report = reportOf(degraded, reportOf(degraded, undefined, 1), 2);
  const since = { at: 1, isExact: false };
  expect(withReport(hub("us"), report)).toMatchObject({ state: "degraded", reason: "the disk is full", since });
  expect(withReport(hub("us", "failed"), report).state).toBe("failed");
});

test("a lost region is one fault that dates from its first failure, and a shutdown is no fault", () => {
  const failed = [9, 7].map((at) => hub(`eu-${at}`, "failed", { region: "eu", since: { at, isExact: true } }));
  expect(faultsOf([hub("us", "degraded"), hub("ap", "left"), ...failed], [], [])).toMatchObject([
    { title: "eu is down", tone: "bad", since: { at: 7 } },
    { title: "us is degraded", tone: "doubtful" },
  ]);
});

test("a region that reaches few others is warned that it may be cut off itself", () => {
  expect(faultsOf([hub("us"), hub("eu", "failed"), hub("ap", "failed")], [], [])).toMatchObject([
    { title: "2 regions cannot be reached from here", advice: expect.stringContaining("cut off") },
  ]);
});

test("a cluster that no hub checks is reported as unknown", () => {
  expect(impactOnClients([{ ...cluster("unverified", ["a"]), id: "london-1" }]).details).toContain(
    "Health is unknown for london-1.",
  );
});

test("every runbook that the advice names exists", () => {
  const states = ["failed", "unhealthy", "degraded", "unreachable", "draining"];
  const hubs = [hub("eu", "failed"), ...states.map((state) => hub(state, state, { region: "us" }))];
  const faults = faultsOf(hubs, [{ group: "global", state: "no quorum", votes: null }], []);
  expect(faults).toHaveLength(7);
  for (const { runbook } of faults) expect(runbooks).toContain(`# ${runbook}\n`);
});

test("new hubs are polled first, and healthy local followers rarely", () => {
  const hubs = [hub("us"), ...["follower", "orphan", "new"].map((id) => hub(id, "alive", { tier: "local" }))];
  const reports = reportsOf({ us: status(), follower: status(), orphan: status({ leader: "gone" }) });
  expect(dueHubs(hubs, reports, 2_000)).toEqual(["new"]);
  expect(dueHubs(hubs, reports, 6_000)).toEqual(["new", "us", "orphan"]);
  expect(dueHubs(hubs, reports, 30_000)).toContain("follower");
});

test("a small service that fails is a fault, however many requests of other services succeed", () => {
  expect(visitorFaults(null, trafficOf({ "default/web": [1_000_000, 3], "shop/pay": [8, 2] }))).toMatchObject([
    { tone: "bad", title: "25 % of the recent requests to pay failed", link: ["service", { namespace: "shop" }] },
  ]);
});

test("a path without a healthy cluster is a fault before any visitor has asked for it", () => {
  const sites = [
    { namespace: "a", hosts: ["shop.example"], service: "web", paths: [{ prefix: "/api", service: "api" }] },
  ];
  const services = ["a", "b"].map((namespace) => ({
    namespace,
    name: namespace === "a" ? "api" : "web",
    state: "down",
  }));
  expect(visitorFaults({ sites, services } as unknown as SiteList, null)).toMatchObject([
    { title: "shop.example/api has no healthy cluster" },
  ]);
});

test("all is well only if every region is known to have counted no error", () => {
  const calm = trafficOf({ "default/web": [1_000_000, 0] });
  expect(calmHeadline(calm, "3 hubs")).toEqual({ isWell: true, text: "All is well: 3 hubs" });
  const partial = { ...calm, missing: [{ region: "eu", hub_id: "eu-1" }] };
  for (const traffic of [null, partial, trafficOf({ "default/web": [1_000_000, 1] })])
    expect(calmHeadline(traffic, "3 hubs")).toEqual({ isWell: false, text: expect.not.stringContaining("well") });
});

test("a healthy standby does not count as rerouting", () => {
  const nodes = [cluster("critical", ["a"]), cluster("passing", ["a"])];
  expect(impactOnClients(nodes, [{ namespace: "default", name: "a", state: "down" }])).toEqual({
    outage: "No cluster is left for a.",
    details: "",
  });
});

test("the banner follows an open incident about filters and last resorts, which the map does not show", () => {
  const services = [{ namespace: "default", name: "a" }];
  const impact = "Visitors of a with jurisdiction eu get errors.";
  const where = { namespace: "default", region: null, cluster_id: null, seen: [] };
  const faults = [{ kind: "service", name: "a", ...where, began_at: "", ended_at: null, outcome: null }] as const;
  const half = [cluster("critical", ["a"]), cluster("passing", ["a"])];
  expect(impactOnClients(half, [], undefined, [{ services, faults, impact, visitors_affected: true }])).toEqual({
    outage: impact,
    details: "",
  });
  const warning = {
    services,
    faults: [],
    impact: "Visitors of a can be served by the last resort c.",
    visitors_affected: false,
  };
  expect(impactOnClients([cluster("critical", ["a"])], [], undefined, [warning]).outage).toBe("");
});

test("the banner of a large federation counts the clusters and services that its nodes leave out", () => {
  const nodes = [hub("eu"), cluster("critical", ["web"])];
  const omitted = {
    clusters: [
      { region: "eu", state: "critical", vouched: true, count: 1_999 },
      { region: "us", state: "passing", vouched: true, count: 18_000 },
    ],
    unserved: { count: 0, names: [] },
    rerouted: { count: 200, names: ["a", "b", "c", "web"], regions: ["eu"] },
  } as const;
  expect(faultsOf(nodes, [], [], omitted)).toMatchObject([{ title: "2,000 of 20,000 clusters are down" }]);
  expect(impactOnClients(nodes, [], omitted)).toEqual({
    outage: "",
    details: "Rerouted away from eu: a, b, c and 197 more.",
  });
});

test("a lost region or cluster turns the banner red only if clients are harmed", () => {
  const nodes = [
    hub("eu"),
    hub("us", "failed"),
    hub("ap", "draining"),
    cluster("critical", ["a"]),
    cluster("passing", ["a"]),
  ];
  expect(
    faultsOf(nodes, [], []).map((fault) => [fault.title, bannerTone(fault, false), bannerTone(fault, true)]),
  ).toEqual([
    ["us is down", "doubtful", "bad"],
    ["1 of 2 clusters is down", "doubtful", "bad"],
    ["ap is draining", "resting", "bad"],
  ]);
});

test("the banner names the sick copy that keeps its visitors before those that have lost them", () => {
  const sick = { service: "web", url: "", since_at: "2027-01-01T00:00:00Z", reason: "7 of 7 failed", seen_by: "h" };
  const lost = { cluster_id: "a", sick_endpoints: [{ ...sick, ejected: true }] };
  const keeping = { cluster_id: "b", sick_endpoints: [{ ...sick, ejected: false }] };
  expect(sickFaults([{ cluster_id: "c" }])).toEqual([]);
  expect(sickFaults([lost])).toMatchObject([{ title: "a has lost the visitors of web (7 of 7 failed)" }]);
  expect(sickFaults([lost, keeping])).toMatchObject([
    { tone: "bad", link: ["cluster", { id: "b" }], reason: "Endpoints of a are sick too." },
  ]);
});
