import { beforeEach, expect, test } from "vitest";
import { hash32 } from "../base/random.ts";
import type { Hub } from "../hub/hub.ts";
import { HubWorld } from "../hub/hub-world.test-helper.ts";
import type { DeclaredCluster } from "../services/declaration/declaration.ts";
import type { TrafficBatch } from "../services/traffic/batches.ts";
import { replacementsOf } from "./replacements.ts";
import { Applier, answerOf, cluster, declaration, service } from "./sites.test-helper.ts";

const API = { namespace: "default", service: "api" };
const fra = cluster("fra", "east", { jurisdiction: "eu" });
const ams = cluster("ams", "east", { jurisdiction: "eu" });
const iad = cluster("iad", "west");

let world: HubWorld;
let api: Applier;
let batches = 0;

beforeEach(() => {
  world = new HubWorld([
    { id: "g", region: "east", tier: "global", parent: null },
    { id: "r", region: "west", tier: "regional", parent: "g" },
  ]);
  api = new Applier(world);
  world.run(10_000);
});

const file = (...clusters: DeclaredCluster[]) => ({ ...declaration([service("api", clusters)]), sites: [] });

/** The reports arrive at another hub than the questions. */
function report(more: Partial<TrafficBatch>): void {
  const nothing = { counts: { counters: [], histograms: [] }, decisions: [], mirror: null, revokedDigest: null };
  api.send("r", { kind: "edge-sync", ...nothing, traffic: { sender: "edge", number: ++batches, rows: [], ...more } });
  world.run(1_000);
}

function visitFromEu(): void {
  const filter = [{ name: "jurisdiction", values: ["eu"] }];
  report({ filters: [{ ...API, filter, visitors: [1, 2, 3], isServed: true, hasFailed: false }] });
  world.run(2_000);
}

function failVisitorsAt(failing: string): void {
  for (let second = 0; second < 25; second++) {
    const samples = ["fra", "ams", "iad"].map((cluster) => {
      const id = hash32(`${cluster} ${world.now}`);
      const request = { id, at: world.now, visitor: id, page: id, kind: id % 7, isDocument: true, isRepeat: false };
      const result = cluster === failing ? "failed" : "served";
      return { ...API, cluster, endpoint: hash32(`https://${cluster}.example`), ...request, result, ms: 5 } as const;
    });
    report({ samples });
  }
  expect(answerOf(api.ask("g", { kind: "cluster-get", clusterId: failing })).sick_endpoints).toHaveLength(1);
}

function replacements(replacing: string): string[] {
  const page = answerOf(api.ask("g", { kind: "cluster-list", ...API, replacing }));
  return (page.replacements ?? []).map(
    ({ filter, clusters }) => `${filter}: ${clusters.map(({ cluster_id }) => cluster_id).sort()}`,
  );
}

function planWindow(clusterId: string): string {
  const period = { startsAt: world.now + 600_000, endsAt: world.now + 900_000 };
  const reply = api.ask("g", { kind: "cluster-maintenance", clusterId, ...period });
  return reply.ok ? "planned" : reply.problem.detail;
}

const stranded = (...clusters: DeclaredCluster[]): (string | undefined)[] =>
  answerOf(api.plan("g", file(...clusters))).otherRisks.map(({ filter }) => filter);

test("SERVE-5: the only copy in the EU has no replacement once EU tenants visit, also after all hubs have restarted", () => {
  api.apply("g", file(fra, iad));
  world.run(3_000);
  expect([replacements("fra"), stranded(iad)]).toEqual([[": iad"], []]);
  visitFromEu();
  for (const hub of ["g", "r"]) world.restart(hub);
  world.run(30_000);
  expect([replacements("fra"), replacements("iad")]).toEqual([[": iad", "jurisdiction eu: "], [": fra"]]);
  expect(stranded(iad)).toEqual(["jurisdiction eu"]);
  expect(stranded({ ...fra, jurisdiction: "us" }, iad)).toEqual(["jurisdiction eu"]);
  expect(stranded(fra)).toEqual([]);
  expect(planWindow("fra")).toContain("api for visits with jurisdiction eu");
});

test("SERVE-5: two windows do not take both copies of a filter in use", () => {
  api.apply("g", file(fra, ams, iad));
  visitFromEu();
  expect([planWindow("fra"), planWindow("ams")]).toEqual(["planned", expect.stringContaining("jurisdiction eu")]);
});

test("SERVE-5: a copy that fails its visitors replaces none, and may itself be taken out", () => {
  api.apply("g", file(fra, ams, iad));
  visitFromEu();
  failVisitorsAt("ams");
  expect(replacements("fra")).toEqual([": iad", "jurisdiction eu: "]);
  expect([stranded(ams, iad), stranded(ams), stranded(fra, iad)]).toEqual([
    ["jurisdiction eu"],
    [undefined, "jurisdiction eu"],
    [],
  ]);
  expect([planWindow("fra"), planWindow("ams")]).toEqual([expect.stringContaining("jurisdiction eu"), "planned"]);
});

test("SERVE-5: a token of another namespace learns neither replacements nor filters", () => {
  api.apply("g", file(fra, iad));
  visitFromEu();
  const caller = { subject: "ada", role: "viewer", namespaces: ["other"] } as never;
  const reply = api.ask("g", { kind: "cluster-list", ...API, replacing: "fra" }, caller);
  expect(JSON.stringify(reply)).not.toMatch(/iad|jurisdiction/);
});

test("SERVE-5: a copy that no live hub confirms replaces none", () => {
  api.apply("g", file(fra, iad));
  world.run(3_000);
  const { registry } = world.hubs.get("g") as Hub;
  const unconfirmed = [...registry.catalog.clusters()].map((each) => ({ ...each, vouched: false }));
  const state = { splits: {}, activeOf: () => undefined, sick: [], filtersOf: () => [], allowsLastResorts: () => true };
  const catalog = { clustersOffering: () => unconfirmed };
  expect(replacementsOf({ ...state, catalog }, { ...API, id: "fra" }, world.now)).toEqual([
    { filter: "", clusters: [] },
  ]);
});
