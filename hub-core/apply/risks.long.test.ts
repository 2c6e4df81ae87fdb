import { beforeEach, describe, expect, test } from "vitest";
import { plainQuestion } from "../catalog/routing/testing/question.ts";
import type { Hub } from "../hub/hub.ts";
import { HubWorld } from "../hub/hub-world.test-helper.ts";
import type { Declaration, DeclaredCluster, DeclaredService } from "../services/declaration/declaration.ts";
import { Applier, answerOf, cluster, declaration, service } from "./sites.test-helper.ts";

type Wanted = Parameters<Applier["plan"]>[1];

const WEB = { namespace: "default", service: "web" };
const ROLLBACK = { kind: "rollback" } as const;
const a = cluster("a", "east", { version: "1.0.0" });
const b = cluster("b", "east", { version: "2.0.0" });
const swapped = (one: DeclaredCluster, other: DeclaredCluster): DeclaredCluster[] => [
  { ...one, endpoints: other.endpoints },
  { ...other, endpoints: one.endpoints },
];

let world: HubWorld;
let api: Applier;

beforeEach(() => {
  world = new HubWorld([{ id: "g", region: "east", tier: "global", parent: null }]);
  api = new Applier(world);
  world.run(5_000);
});

/** The host belongs to the first service. */
function file(first: DeclaredService, ...others: DeclaredService[]): Declaration {
  return { ...declaration([first, ...others]), sites: [{ hosts: ["shop.example"], service: first.name, paths: [] }] };
}

function objections(wanted: Wanted): string[] {
  const { revived } = answerOf(api.plan("g", wanted));
  return revived.flatMap(({ cluster_id, hold, allowed }) => (allowed ? [] : [`${cluster_id} ${hold}`])).sort();
}

function accept(wanted: Wanted): void {
  expect(objections(wanted)).toEqual([]);
  api.apply("g", wanted);
}

describe("after a promotion from a to b", () => {
  const single = (name: string, clusters = [a, b]) => service(name, clusters, { failover: "single_active" });
  const promote = (name: string, clusterId: string): void => {
    const options = { force: false, skipPromotion: false, idempotencyKey: `key ${world.now}` };
    answerOf(api.ask("g", { kind: "active-promote", ...WEB, service: name, clusterId, ...options }));
  };
  const settled = (): string => {
    world.run(6_000);
    const { leases } = answerOf(api.ask("g", { kind: "active-leases" }));
    return leases.map((each) => `${each.service} ${each.cluster_id}@${each.epoch}`).join();
  };
  const renamed = [a, b].map((each) => ({ ...each, id: `new-${each.id}` }));

  beforeEach(() => {
    accept(file(service("web", [a])));
    accept(file(single("web")));
    promote("web", "b");
    expect(settled()).toBe("web b@2");
  });

  test("SITE-18: the decision follows a rename of the service and its clusters, and the rollback of that", () => {
    accept(file(single("shop", renamed)));
    expect(settled()).toBe("shop new-b@2");
    promote("shop", "new-a");
    accept(ROLLBACK);
    expect(settled()).toBe("web a@3");
  });

  test("SITE-18: a service that is removed, and added under other names after a restart, keeps its decision", () => {
    accept(declaration([]));
    world.restart("g");
    world.run(5_000);
    expect(objections(file(service("shop", renamed)))).toEqual(["new-a standby"]);
    accept(file(single("shop", renamed)));
    expect(settled()).toBe("shop new-b@2");
  });

  test("SITE-18: a host that moves to other servers gets a higher epoch", () => {
    const other = single("other", [cluster("c", "east")]);
    accept(file(single("web"), other));
    accept(file(other));
    expect(settled()).toBe("other c@3");
    accept(file(single("third", [cluster("d", "east")])));
    expect(settled()).toBe("third d@4");
  });

  test("SITE-18: a rename that was planned before a promotion is planned again", () => {
    const plan = answerOf(api.plan("g", file(single("shop"))));
    promote("web", "a");
    const written = api.write("g", plan);
    world.run(100);
    expect(written()).toMatchObject({ problem: { code: "prefix_changed" } });
  });

  test("SITE-17: every edit that leads back to a is refused", () => {
    const respelled = { ...a, id: "c", endpoints: [{ url: "https://A.example:443/" }] };
    expect(objections(ROLLBACK)).toEqual(["a standby"]);
    expect(objections(file(service("web", [{ ...a, priority: 1 }, b])))).toEqual(["a standby"]);
    expect(objections(file(single("web", [a])))).toEqual(["a standby"]);
    expect(objections(file(single("shop", [a])))).toEqual(["a standby"]);
    expect(objections(file(single("web", swapped(a, b))))).toEqual(["a standby", "b standby"]);
    expect(objections(file(service("plain", [respelled]), single("web")))).toEqual(["c standby"]);
    accept(file(service("web", [b])));
    expect(objections(file(service("web", [a, b])))).toEqual(["a standby"]);
  });

  test("SITE-17: a rollback does not undo a move of the active cluster, unless the new address fails", () => {
    const at = (...urls: string[]) =>
      file({
        ...single("web", [a, { ...b, endpoints: urls.map((url) => ({ url })) }]),
        check: { path: "/" },
        automatic_failover: false,
      });
    accept(at("https://b.example", "https://second.example"));
    accept(at("https://b.example"));
    accept(ROLLBACK);
    accept(at("https://moved.example"));
    expect(objections(ROLLBACK)).toEqual(["b standby"]);
    world.answerCheck = () => ({ kind: "refused" });
    world.run(20_000);
    accept(ROLLBACK);
  });

  test("SITE-17: a rollback does not undo a move when the new server fails after it has worked", () => {
    accept(file({ ...single("web", [{ ...b, endpoints: [{ url: "https://moved.example" }] }]), check: { path: "/" } }));
    world.run(130_000);
    world.answerCheck = () => ({ kind: "refused" });
    world.run(20_000);
    expect(objections(ROLLBACK)).toEqual(["b standby"]);
  });

  test.each([
    ["a rename", (moved: DeclaredCluster) => single("shop", [a, moved])],
    ["the end of single_active", (moved: DeclaredCluster) => service("web", [moved])],
    ["new names for everything", (moved: DeclaredCluster) => single("shop", [{ ...moved, id: "c" }])],
    ["all of these", (moved: DeclaredCluster) => service("shop", [{ ...moved, id: "c" }])],
  ])("SITE-17: a rollback does not undo a move that came with %s", (_, edited) => {
    accept(file(edited({ ...b, endpoints: [{ url: "https://moved.example" }] })));
    world.run(6_000);
    expect(objections(ROLLBACK)).toEqual(["b standby"]);
  });

  test("SITE-18: the agent of a standby that offers a new name first is not promoted for that", () => {
    const register = ({ id: clusterId, endpoints }: DeclaredCluster) =>
      answerOf(
        api.ask("g", { kind: "cluster-register", cluster: { clusterId, endpoints, services: [{ name: "shop" }] } }),
      );
    accept(file(single("shop", [])));
    register(a);
    world.run(120_000);
    register(b);
    expect(settled()).toBe("shop b@2");
    answerOf(api.ask("g", { kind: "cluster-drain", clusterId: "b" }));
    expect(settled()).toBe("shop a@3");
  });

  test("SITE-17: an id does not pass to another server of the service, also in two steps", () => {
    accept(file(single("web", renamed)));
    expect(objections(file(single("web", swapped(a, b))))).toEqual(["a standby", "b standby"]);
  });

  test("SITE-17: a service may be allowed to use the standby, but that does not cover the primary's host", () => {
    const reports = service("reports", [{ ...a, id: "c" }]);
    api.allow = ["c"];
    accept(file(single("web"), reports));
    api.allow = [];
    accept(file(single("web"), { ...reports, affinity: "cookie" }));
    expect(objections(file(reports, single("web")))).toEqual(["c standby"]);
  });

  test("SITE-17: the active cluster may move, but a forced wrong address must not cause a failover", () => {
    const moved = { ...b, endpoints: [{ url: "https://typo.example" }] };
    expect(answerOf(api.plan("g", file(single("web", [a, moved]))))).toMatchObject({
      revived: [],
      risks: [{ fallback: [{ cluster_id: "a", allowed: false }] }],
    });
  });
});

test("SITE-17: a stopped version stays stopped through renames, exchanges and a removal, until it is updated", () => {
  accept(file(service("web", [a, b])));
  answerOf(api.ask("g", { kind: "canary-stop", id: "stop", version: "2.0.0", ...WEB }));
  expect(objections(file(service("shop", [a, b])))).toEqual(["b stopped"]);
  expect(objections(file(service("web", [b])))).toEqual(["b stopped"]);
  const direct = { hosts: ["shop.example"], service: "web", paths: [], delivery: "dns" } as const;
  expect(objections({ ...file(service("web", [a, b])), sites: [direct] })).toEqual(["b stopped"]);
  const [listed] = answerOf(api.ask("g", { kind: "sites-list" })).services;
  expect(listed?.clusters.map(({ withheld }) => withheld)).toEqual([undefined, "stopped"]);
  expect(objections(file(service("web", swapped(a, b))))).toEqual(["a stopped"]);
  expect(objections(file(service("web", [a, { ...b, version: undefined }])))).toEqual(["b stopped"]);
  expect(objections(file(service("web", [b, a], { failover: "single_active" })))).toEqual(["b stopped"]);
  expect(objections(file(service("web", [a, { ...b, id: "c" }])))).toEqual([]);
  accept(file(service("shop", [a])));
  expect(objections(file(service("shop", [a, b])))).toEqual(["b stopped"]);
  accept(file(service("shop", [a, { ...b, version: "2.0.1" }])));
});

describe("after a server with a stopped version was updated, and the canary was cleared", () => {
  const running = (version: string, id = "b") => file(service("web", [a, { ...b, id, version }]));

  beforeEach(() => {
    for (const version of ["2.0.0", "3.0.0"]) {
      accept(running(version));
      answerOf(api.ask("g", { kind: "canary-stop", id: version, version, ...WEB }));
    }
    accept(running("4.0.0"));
    answerOf(api.ask("g", { kind: "canary-clear", ...WEB }));
  });

  test("SITE-17: allowing one stopped version does not allow another", () => {
    api.allow = ["b"];
    accept(running("3.0.0"));
    api.allow = [];
    expect(objections(running("2.0.0"))).toEqual(["b stopped"]);
    accept(running("4.0.0"));
    accept(running("3.0.0"));
  });

  test("SITE-17: it can be renamed and updated again", () => {
    accept(running("4.0.0", "c"));
    accept(running("5.0.0", "c"));
    expect(objections(running("2.0.0", "c"))).toEqual(["c stopped"]);
  });
});

test("SITE-17: a rename ends neither a running canary nor a drain", () => {
  accept(file(service("web", [a, b])));
  const plan = { version: "2.0.0", steps: [5, 100], everyMs: 1_000, minRequests: 9, slowMs: null };
  answerOf(api.ask("g", { kind: "canary-start", id: "run", ...plan, ...WEB }));
  answerOf(api.ask("g", { kind: "cluster-drain", clusterId: "a" }));
  expect(objections(file(service("shop", [a, b])))).toEqual(["b trial"]);
  expect(objections(file(service("web", [{ ...a, id: "c" }, b])))).toEqual(["c drained"]);
});

test("SITE-6: a plan names a host that loses its site, also while that is down, unless a wildcard takes it over", () => {
  const web = service("web", [a]);
  const planFor = (host: string) =>
    answerOf(api.plan("g", { ...file(web), sites: [{ hosts: [host], service: "web", paths: [] }] }));
  accept(file(web));
  expect(["shpo.example", "elsewhere.example", "*.example"].map(planFor)).toMatchObject([
    { droppedHosts: ["shop.example"], typos: [{ hosts: ["shop.example"] }] },
    { droppedHosts: ["shop.example"], typos: [] },
    { droppedHosts: [], typos: [] },
  ]);
  answerOf(api.ask("g", { kind: "cluster-drain", clusterId: "a" }));
  expect(planFor("shpo.example")).toMatchObject({ droppedHosts: ["shop.example"], typos: [{ service: "web" }] });
});

test("SITE-6: clusters are tried again under another host_header or authority, also in a rollback", () => {
  const web = (more: Partial<DeclaredService>) => file(service("web", [a], { check: { path: "/" }, ...more }));
  const tried = (wanted: Wanted) => answerOf(api.plan("g", wanted)).risks.flatMap(({ untried }) => untried).length;
  accept(web({}));
  accept(web({ host_header: "site" }));
  const edits = [{ host_header: "typo.example" }, { ca: "other" }, { public: true }];
  expect([ROLLBACK, ...edits.map((edit) => web({ host_header: "site", ...edit }))].map(tried)).toEqual([1, 1, 1, 0]);
});

test("SITE-4: affinity cookies stay valid after a restore into a new federation", () => {
  api.apply("g", file(service("web", [a])), undefined, "first");
  const { declarations } = answerOf(api.ask("g", { kind: "sites-backup" }));
  const fresh = new HubWorld([{ id: "g", region: "east", tier: "global", parent: null }]);
  fresh.run(5_000);
  for (const saved of declarations) new Applier(fresh).apply("g", { kind: "restore", ...saved });
  expect(fresh.hubs.get("g")?.features.view.declarations.rules.rules).toMatchObject([
    { cookie_key: "cookie key first" },
  ]);
});

test.each([
  ["the same server", [a], [{ ...a, id: "c" }], true],
  ["agents", [], [], true],
  ["another server", [a], [b], false],
])("SITE-32: maintenance follows the application when host and service are renamed, with %s", (_, old, next, stays) => {
  accept(file(service("web", old)));
  api.maintain("g", "shop.example", true);
  accept(declaration([service("shop", next)]));
  expect(answerOf(api.ask("g", { kind: "sites-list" })).sites[0]?.maintenance_since !== undefined).toBe(stays);
});

test("REG-39: neither a stopped version nor another namespace stands in during maintenance", () => {
  const maintain = (clusterId: string) =>
    api.ask("g", { kind: "cluster-maintenance", clusterId, startsAt: world.now, endsAt: world.now + 60_000 });
  accept(file(service("web", [a, b])));
  accept(declaration([service("web", [cluster("c", "east")])], "staging"));
  answerOf(api.ask("g", { kind: "canary-stop", id: "stop", version: "2.0.0", ...WEB }));
  expect(maintain("a")).toMatchObject({ problem: { code: "capacity_unsafe" } });
  expect(maintain("b").ok).toBe(true);
});

describe("while the hub of a standby has not heard of an apply", () => {
  const far = cluster("far", "west", { priority: 1 });
  const single = (name: string) => file(service(name, [a, far], { failover: "single_active" }));

  beforeEach(() => {
    world = new HubWorld([
      { id: "g", region: "east", tier: "global", parent: null },
      { id: "r", region: "west", tier: "regional", parent: "g" },
      { id: "l", region: "west", tier: "local", parent: "r" },
    ]);
    api = new Applier(world);
    world.run(15_000);
    accept(single("web"));
    world.run(6_000);
    world.island = new Set(["l"]);
  });

  test("SITE-18: the former name of its service does not lead to it", () => {
    accept(single("shop"));
    const question = plainQuestion("web", { latitude: 0, longitude: 0 });
    expect(api.ask("g", { kind: "route", question })).toMatchObject({ problem: { code: "no_active_cluster" } });
  });

  test("SITE-17: rules that have removed it are not complete", () => {
    accept(file(service("web", [a])));
    const { declared } = (world.hubs.get("g") as Hub).registry;
    expect(declared.isComplete(world.now)).toBe(false);
    world.run(10_000);
    expect(declared.isComplete(world.now)).toBe(true);
  });
});
