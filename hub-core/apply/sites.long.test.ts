import { describe, expect, test } from "vitest";
import type { Caller } from "../base/caller.ts";
import type { Reply } from "../base/problem.ts";
import { Random } from "../base/random.ts";
import type { HubId } from "../base/types.ts";
import { NEWEST_VERSION } from "../base/wire/versions.ts";
import type { Hub } from "../hub/hub.ts";
import { HubWorld, TWO_REGIONS, type WorldHub } from "../hub/hub-world.test-helper.ts";
import { type Declaration, KEPT_SECRET } from "../services/declaration/declaration.ts";
import { MAX_VERSIONS } from "../services/store/stored-form.ts";
import { Applier, answerOf, cluster, declaration, service } from "./sites.test-helper.ts";

const SINGLE: readonly WorldHub[] = [{ id: "g", region: "east", tier: "global", parent: null }];
const TWO_NODES: readonly WorldHub[] = [...SINGLE, { id: "r-west", region: "west", tier: "regional", parent: "g" }];
const WITH_LOCAL: readonly WorldHub[] = [
  ...TWO_NODES,
  { id: "r-south", region: "south", tier: "regional", parent: "g" },
  { id: "l-west", region: "west", tier: "local", parent: "r-west" },
];

let world: HubWorld;
let api: Applier;

function start(hubs: readonly WorldHub[]): void {
  world = new HubWorld(hubs);
  api = new Applier(world);
  world.run(5_000);
}

const hub = (id: HubId): Hub => world.hubs.get(id) as Hub;
const recordOf = (seenBy: HubId, id: string) => hub(seenBy).registry.catalog.cluster(id)?.record;
const ownersAt = (seenBy: HubId) =>
  Object.fromEntries(
    [...hub(seenBy).registry.catalog.clusters()].map(({ record, owner }) => [record.clusterId, owner]),
  );
const versionAt = (at: HubId) => answerOf(api.ask(at, { kind: "sites-export", namespace: "default" })).version;
const codeOf = (reply: Reply | undefined) => (reply?.ok ? "ok" : reply?.problem.code);
const operator = (...namespaces: string[]): Caller => {
  return { subject: "ada", role: "operator", tokenId: null, issuedAt: null, namespaces, requestId: "r", trace: null };
};
const web = (...clusters: Parameters<typeof service>[1]): Declaration => declaration([service("web", clusters)]);
const registering = (clusterId: string, more = {}) =>
  ({
    kind: "cluster-register",
    assigned: true,
    cluster: { clusterId, endpoints: [{ url: "https://own.example" }], services: [{ name: "web" }], ...more },
  }) as const;
const east = cluster("a", "east");
const west = cluster("b", "west");
const moved = { ...west, endpoints: [{ url: "https://moved.example" }] };

describe("storing", () => {
  test("SITE-1, SITE-3 and SITE-7: every hub gets an apply, and the nearest ones register its clusters", () => {
    start(TWO_REGIONS);
    const { changes } = api.apply("r-west", web(east, west));
    expect(changes.map(({ action, name }) => `${action} ${name}`)).toEqual([
      "add web.default.test",
      "add web",
      "add a",
      "add b",
    ]);
    for (const { id } of TWO_REGIONS) {
      expect(versionAt(id)).toBe(1);
      expect(ownersAt(id)).toEqual({ a: "l-east-1", b: "l-west-1" });
    }
    expect(recordOf("g", "a")).toMatchObject({ deregisterAfterMs: 0, ttlMs: null });
    expect(api.apply("g", web(west, east))).toMatchObject({ version: 1, changes: [], write: null });
  });

  test("SITE-1: a declaration of the largest size arrives whole, and a larger one is refused", () => {
    start(WITH_LOCAL);
    const random = new Random(1);
    const noise = (words: number): string => Array.from({ length: words }, () => random.uint48().toString(36)).join("");
    const sites = declaration(Array.from({ length: 1_000 }, (_, i) => service(`s${i}`, [])));
    const large = { ...sites, pages: { "down.html": noise(68_000) } };
    expect(api.apply("r-south", large).write?.writes).toHaveLength(11);
    expect(answerOf(api.ask("l-west", { kind: "sites-export", namespace: "default" })).declaration).toEqual(large);
    const larger = { ...large, sites: [], pages: { "down.html": noise(80_000) } };
    expect(codeOf(api.plan("g", larger))).toBe("declaration_too_large");
  });

  test("SITE-2: of two applies that were planned at the same time, the second is planned again and refused", () => {
    start(TWO_NODES);
    const claiming = (namespace: string, host: string): Declaration => ({
      ...declaration([service("web", [])], namespace),
      sites: [{ hosts: [host], service: "web", paths: [] }],
    });
    const one = claiming("one", "*.shop.test");
    const other = claiming("other", "a.b.shop.test");
    const plans = [answerOf(api.plan("g", one)), answerOf(api.plan("r-west", other))] as const;
    const writes = [api.write("g", plans[0]), api.write("r-west", plans[1])];
    world.run(500);
    expect(writes.map((reply) => codeOf(reply()))).toEqual(["ok", "prefix_changed"]);
    const outcomes = [
      "a.b.shop.test",
      "*.b.shop.test",
      "*.test",
      "api.mpreg.test",
      "*.mpreg.test",
      "hub.test",
      "shop.test",
    ].map((host) => codeOf(api.plan("r-west", claiming("other", host))));
    expect(outcomes).toEqual([...Array(6).fill("host_taken"), "ok"]);
  });

  test("SITE-2: a declaration takes over a cluster that was registered by hand, but none of an agent or another namespace", () => {
    start(SINGLE);
    api.apply("g", declaration([service("web", [cluster("theirs", "east")])], "other"));
    for (const [id, more] of [
      ["by-hand", {}],
      ["agent", { ttlMs: 9_000 }],
      ["foreign", { namespace: "x" }],
    ] as const)
      answerOf(api.ask("g", registering(id, more)));
    for (const id of ["theirs", "agent", "foreign", "g"])
      expect(codeOf(api.plan("g", web(cluster(id, "east"))))).toBe("id_taken");
    expect(codeOf(api.plan("g", web(cluster("a", "eats"))))).toBe("region_unknown");
    const many = Array.from({ length: 100 }, (_, i) => cluster(`c${i}`, "east"));
    expect(codeOf(api.plan("g", web(...many)))).toBe("capacity_exhausted");
    api.apply("g", web(cluster("by-hand", "east")));
    expect(recordOf("g", "by-hand")?.endpoints[0]?.url).toBe("https://by-hand.example");
  });

  test("SITE-2: a token that is limited to namespaces reads and changes only those", () => {
    start(SINGLE);
    api.apply("g", web(east));
    api.apply("g", declaration([service("api", [])], "team"), operator("team"));
    expect(codeOf(api.plan("g", web(), operator("team")))).toBe("forbidden");
    for (const kind of ["sites-export", "sites-versions", "sites-list"] as const)
      expect(codeOf(api.ask("g", { kind, namespace: "default" }, operator("team")))).toBe("forbidden");
    const { sites } = answerOf(api.ask("g", { kind: "sites-list" }, operator("team")));
    expect(sites).toMatchObject([{ hosts: ["api.team.test"], state: "down" }]);
  });

  test.each(["g", "r-west", "l-west"])(
    "SITE-3: %s restarts alone, and knows the last apply and all its clusters",
    (alone) => {
      start(WITH_LOCAL);
      api.apply("g", web(east));
      api.apply("g", web(east, west));
      for (const { id } of WITH_LOCAL) world.kill(id);
      world.restart(alone);
      expect(versionAt(alone)).toBe(2);
      expect(hub(alone).registry.declared.isComplete(world.now)).toBe(false);
      world.run(40_000);
      expect(ownersAt(alone)).toEqual({ a: alone, b: alone });
      expect(hub(alone).registry.declared.isComplete(world.now)).toBe(true);
    },
  );

  test("SITE-4: ten versions are kept, a rollback stores one again, and its retry does not", () => {
    start(SINGLE);
    expect(codeOf(api.plan("g", { kind: "rollback" }))).toBe("version_unknown");
    for (let weight = 1; weight <= 12; weight++) api.apply("g", web({ ...east, weight }));
    expect(hub("g").agreement.all()[0]?.state.keyValues.secrets().size).toBe(MAX_VERSIONS + 1);
    expect(codeOf(api.plan("g", { kind: "rollback", version: 2 }))).toBe("version_unknown");
    const cookieKey = hub("g").features.view.declarations.rules.rules[0]?.cookie_key;
    for (const _ of ["call", "retry"]) api.apply("g", { kind: "rollback" }, operator("default"), "same");
    expect(codeOf(api.plan("g", web(), undefined, "same"))).toBe("idempotency_key_reused");
    expect(recordOf("g", "a")?.services[0]?.weight).toBe(11);
    const { versions } = answerOf(api.ask("g", { kind: "sites-versions", namespace: "default" }));
    expect(versions[0]).toMatchObject({ version: 13, restores: 11, applied_by: "ada" });
    expect(hub("g").features.view.declarations.rules.rules[0]?.cookie_key).toBe(cookieKey);
  });

  const keyed = (key: string): Declaration => declaration([service("web", [east], { request_headers: { key } })]);
  const second = cluster("c", "east");

  test.each([
    ["cluster c was added", web(east), web(east, second)],
    ["cluster c was removed", web(east, second), web(east)],
    ["weight of cluster a was set to 2", web(east), web({ ...east, weight: 2 })],
    ["request_headers.key of service web was set to (secret)", keyed("old"), keyed("new")],
  ])("SITE-33: an old file is refused after %s, and a merged one is not", (change, old, theirs) => {
    start(SINGLE);
    const { receipt = "" } = api.apply("g", old);
    api.apply("g", theirs, operator("default"));
    api.seen = [receipt];
    const detail = expect.stringContaining(`your version 1: ${change}. Version 2 was applied by ada`);
    expect(api.plan("g", old)).toMatchObject({ problem: { code: "changes_unseen", detail } });
    const services = theirs.services.map((each) => ({ ...each, timeout_ms: 5_000 }));
    api.seen = [api.apply("g", { ...theirs, services }).receipt ?? ""];
    expect(codeOf(api.plan("g", old))).toBe("ok");
  });

  const at = (...hosts: string[]) => ({
    ...east,
    endpoints: hosts.map((host) => ({ url: `https://${host}.example` })),
  });
  const weighing = (weight: number) => ({ ...east, weight });

  test.each([
    ["edits a field of a change that it has pulled", "ok", [web(weighing(2), second)], web(weighing(3), second)],
    ["adds to a list that it has pulled", "ok", [web(at("x", "y"))], web(at("x", "y", "z"))],
    ["has its own edit of that list", "changes_unseen", [web(at("x", "y"))], web(at("x", "z"))],
    ["has its own edit of that field", "changes_unseen", [web(weighing(2), second)], web(weighing(3))],
    ["has copied only a part", "changes_unseen", [web(weighing(2), second)], web(east, second)],
    ["lacks the last pull", "changes_unseen", [web(east, second), web(weighing(2), second)], web(weighing(3), second)],
    ["has its own new secret", "changes_unseen", [keyed("theirs")], keyed("ours")],
  ])("SITE-33: a file that %s gets %s", (_, code, theirs, ours) => {
    start(SINGLE);
    const { receipt = "" } = api.apply("g", web(east));
    for (const each of theirs) api.apply("g", each);
    api.seen = [receipt];
    expect(codeOf(api.plan("g", ours))).toBe(code);
  });

  test("SITE-33: after a restore into a new federation, only a folder that is older than the backup is refused", () => {
    start(SINGLE);
    const receipts = [1, 2].map((weight) => api.apply("g", web(weighing(weight))).receipt);
    const { declarations } = answerOf(api.ask("g", { kind: "sites-backup" }));
    receipts.push(api.apply("g", web(weighing(3))).receipt);
    start(SINGLE);
    world.run(60_000);
    for (const saved of declarations) api.apply("g", { kind: "restore", ...saved });
    const outcomes = receipts.map((receipt = "") => {
      api.seen = [receipt];
      return codeOf(api.plan("g", web(weighing(4))));
    });
    expect(outcomes).toEqual(["changes_unseen", "ok", "ok"]);
  });

  test("SITE-33: a receipt counts only in its federation, also when its version is gone, and a rollback renews only a current one", () => {
    start(SINGLE);
    const receipts = Array.from({ length: 12 }, (_, i) => api.apply("g", web({ ...east, weight: i + 1 })).receipt);
    const outcomes = ["1.1.1", "always", receipts[0], receipts[11]].map((receipt) => {
      api.seen = [receipt ?? ""];
      return [codeOf(api.plan("g", web(east))), Boolean(answerOf(api.plan("g", { kind: "rollback" })).receipt)].join();
    });
    expect(outcomes).toEqual(["ok,false", "changes_unseen,false", "changes_unseen,false", "ok,true"]);
  });

  test("SITE-4: an apply after the clock was set back still replaces the one before", () => {
    start(TWO_NODES);
    api.apply("g", web(east, west));
    world.stepClock(-600_000);
    world.run(10_000);
    api.apply("g", web(moved));
    expect(Object.keys(ownersAt("g"))).toEqual(["b"]);
    expect(recordOf("g", "b")?.endpoints[0]?.url).toBe("https://moved.example");
  });
});

describe("secrets", () => {
  const withSecret = (secret: string): Declaration =>
    declaration([
      service("web", [east], {
        request_headers: { "x-key": secret },
        check: { path: "/", headers: { "x-check": secret } },
      }),
    ]);

  test("SITE-5: no secret appears in keys, watches, answers, an apply's list of changes, logs or the audit trail", () => {
    start(WITH_LOCAL);
    api.apply("g", withSecret("hunter1"));
    const { changes } = api.apply("g", withSecret("hunter2"));
    expect(changes[0]?.fields).toContainEqual({ field: "request_headers.x-key", from: "(secret)", to: "(secret)" });
    const key = "mpreg/sites/default/head";
    for (const [at, group] of [
      ["g", "global"],
      ["l-west", "west"],
    ] as const) {
      expect(hub(at).agreement.of(group)?.state.keyValues.secrets().has(key)).toBe(true);
      const read = { group, prefix: "", consistency: "stale" } as const;
      expect(answerOf(api.ask(at, { kind: "state-list", ...read })).keys).toEqual([]);
      expect(answerOf(api.ask(at, { kind: "state-watch", group, prefix: "", since: 0, waitMs: 0 })).changes).toEqual(
        [],
      );
      expect(codeOf(api.ask(at, { kind: "state-get", group, key, consistency: "stale" }))).toBe("key_unknown");
      expect(codeOf(api.ask(at, { kind: "state-put", group, key, value: 1 }))).toBe("key_reserved");
      expect(
        codeOf(api.ask(at, { kind: "state-transaction", group, conditions: [], writes: [{ kind: "delete", key }] })),
      ).toBe("key_reserved");
    }
    expect(codeOf(api.ask("g", { kind: "proposal-create", proposalKind: "ballot", key, value: 1 }))).toBe(
      "invalid_decision",
    );
    const mirror = answerOf(api.ask("g", { kind: "mirror", standing: null, protocolVersion: NEWEST_VERSION }));
    const seen = JSON.stringify([
      changes,
      new TextDecoder().decode(mirror.whole as Uint8Array),
      (["sites-export", "sites-versions", "sites-list", "cluster-list", "audit-list", "config", "status"] as const).map(
        (kind) => answerOf<unknown>(api.ask("g", { kind, namespace: "default" })),
      ),
      world.trace.flatMap(({ effects }) => effects.filter(({ kind }) => kind === "log")),
    ]);
    expect(seen).toContain("sites.apply");
    expect(seen).not.toMatch(/hunter|cookie key/);
  });

  test("SITE-5: an export is applied without a change, and its marker needs a stored value", () => {
    start(SINGLE);
    expect(codeOf(api.plan("g", withSecret(KEPT_SECRET)))).toBe("secret_unknown");
    api.apply("g", withSecret("hunter1"));
    const exported = answerOf(api.ask("g", { kind: "sites-export", namespace: "default" })).declaration;
    expect(exported).toEqual(withSecret(KEPT_SECRET));
    expect(api.apply("g", exported).write).toBeNull();
    api.apply("g", { ...exported, sites: [] });
    expect(hub("g").features.view.declarations.of("default")?.declaration.services).toEqual(
      withSecret("hunter1").services,
    );
  });
});

test("SITE-6: a plan names the working hosts whose service keeps no healthy cluster, and the clusters to try", () => {
  start(TWO_NODES);
  const risks = (wanted: Declaration) =>
    answerOf(api.plan("g", wanted)).risks.map(({ service: name, untried }) => [
      name,
      ...untried.map(({ clusterId }) => clusterId),
    ]);
  expect(risks(web(east, west))).toEqual([]);
  api.apply("g", web(east, west));
  expect(risks(web({ ...east, weight: 5 }, moved))).toEqual([]);
  expect(risks(declaration([]))).toEqual([]);
  expect(risks(web())).toEqual([["web"]]);
  expect(risks(web(moved, cluster("c", "east")))).toEqual([["web", "b", "c"]]);
  expect(risks(declaration([service("web", [east, west], { check: { path: "/new" } })]))).toEqual([["web", "a", "b"]]);
  const paths = [{ prefix: "/api", service: "api", strip: false }];
  const split = {
    ...declaration([service("web", [east]), service("api", [])]),
    sites: [{ hosts: ["web.default.test"], service: "web", paths }],
  };
  expect(risks(split)).toEqual([["api"]]);
  answerOf(api.ask("g", { kind: "cluster-drain", clusterId: "a" }));
  expect(risks(web({ ...east, endpoints: moved.endpoints }))).toEqual([["web"]]);
  answerOf(api.ask("g", registering("of-agent", { ttlMs: 60_000 })));
  expect(risks(web())).toEqual([]);
});

describe("declared clusters", () => {
  test("SITE-7 and SITE-8: an apply changes and removes clusters, and leaves drains, windows and other clusters alone", () => {
    start(TWO_NODES);
    api.apply("g", web(east, west, cluster("gone", "west")));
    answerOf(api.ask("g", registering("of-agent")));
    answerOf(api.ask("r-west", { kind: "cluster-drain", clusterId: "b" }));
    const window = { startsAt: world.now + 60_000, endsAt: world.now + 90_000 };
    answerOf(api.ask("g", { kind: "cluster-maintenance", clusterId: "a", ...window }));
    for (const at of ["g", "r-west"]) {
      expect(codeOf(api.ask(at, { kind: "cluster-remove", clusterId: "b" }))).toBe("cluster_declared");
      expect(codeOf(api.ask(at, registering("b")))).toBe("cluster_declared");
    }
    api.apply("g", web(east, moved));
    expect(Object.keys(ownersAt("g")).sort()).toEqual(["a", "b", "of-agent"]);
    expect(recordOf("g", "a")?.maintenance).toEqual(window);
    expect(recordOf("g", "b")).toMatchObject({ state: "draining", endpoints: moved.endpoints });
    expect(codeOf(api.ask("g", registering("gone")))).toBe("ok");
  });

  test("SITE-7 and SITE-12: a cluster without a place gets one owner, and clusters that exceed a hub's room go to the next", () => {
    start(TWO_NODES);
    const many = Array.from({ length: 110 }, (_, i) => cluster(`c${i}`, "west"));
    api.apply("r-west", web(...many, { id: "anywhere", endpoints: east.endpoints }));
    expect([hub("g").registry.clustersOwned, hub("r-west").registry.clustersOwned]).toEqual([11, 100]);
    expect(hub("g").registry.declared.pending("default")).toEqual([]);
    world.kill("r-west");
    world.restart("g");
    world.run(40_000);
    expect(hub("g").registry.declared.pending("default")).toHaveLength(11);
    expect(hub("g").registry.declared.isComplete(world.now)).toBe(false);
  });

  test("SITE-7: the old cluster of a service is removed only after its new one is there", () => {
    start(WITH_LOCAL);
    api.apply("g", web(east));
    api.write("g", answerOf(api.plan("g", web(west))));
    for (let ms = 0; ms < 500; ms++) {
      world.run(1);
      expect(ownersAt("g")).not.toEqual({});
    }
    expect(ownersAt("g")).toEqual({ b: "l-west" });
  });

  test("SITE-9: a hub that missed an apply brings no cluster back, and the others act in its place", () => {
    start(WITH_LOCAL);
    api.apply("g", web(east, west, cluster("gone", "east"), cluster("gone-too", "west")));
    world.island = new Set(["r-west", "l-west"]);
    world.run(20_000);
    api.apply("g", web(east, moved));
    world.run(20_000);
    expect(versionAt("l-west")).toBe(1);
    expect(recordOf("g", "b")?.endpoints).toMatchObject(moved.endpoints);
    answerOf(api.ask(ownersAt("l-west").b as HubId, { kind: "cluster-drain", clusterId: "b" }));
    world.island = new Set();
    world.run(40_000);
    for (const { id } of WITH_LOCAL) {
      expect(ownersAt(id)).toEqual({ a: "g", b: "l-west" });
      expect(recordOf(id, "b")).toMatchObject({ state: "draining", endpoints: moved.endpoints });
    }
  });

  test("SITE-9: an apply takes effect in a region whose regional hub is down, and that region's feed stands back", () => {
    const locals = ["l-west-2", "l-west-3"].map(
      (id) => ({ id, region: "west", tier: "local", parent: "r-west" }) as const,
    );
    start([...WITH_LOCAL, ...locals]);
    api.apply("g", web(west, cluster("gone", "west")));
    world.kill("r-west");
    world.run(15_000);
    api.apply("g", web(moved, cluster("new", "west")));
    world.run(20_000);
    expect(versionAt("l-west")).toBe(1);
    for (const at of ["g", "l-west"]) {
      expect(Object.keys(ownersAt(at)).sort()).toEqual(["b", "new"]);
      expect(recordOf(at, "b")?.endpoints).toMatchObject(moved.endpoints);
    }
    expect(["g", "l-west"].map((at) => hub(at).registry.declared.isComplete(world.now))).toEqual([true, false]);
  });
});
