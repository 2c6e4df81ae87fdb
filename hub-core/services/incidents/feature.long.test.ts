import { expect, test, vi } from "vitest";
import { Applier, answerOf, declaration, service } from "../../apply/sites.test-helper.ts";
import type { Caller } from "../../base/caller.ts";
import type { ClusterView } from "../../base/machine/catalog-view.ts";
import { hash32 } from "../../base/random.ts";
import type { HubId } from "../../base/types.ts";
import { MAX_RECORD_BYTES } from "../../catalog/registry/limits.ts";
import type { ClusterRegistration } from "../../catalog/registry/owned/registration.ts";
import { RULES, stateRule } from "../../catalog/routing/admission.ts";
import type { HubOptions } from "../../hub/contract.ts";
import type { Hub } from "../../hub/hub.ts";
import { EMPTY, HubWorld, storedAfter, type WorldHub } from "../../hub/hub-world.test-helper.ts";
import type { Request } from "../../hub/requests/requests.ts";
import { Servers, THREE_SERVERS } from "../../hub/servers.test-helper.ts";
import type { OutsideResult } from "../../sites/outside/check.ts";
import type { Site } from "../declaration/declaration.ts";
import type { SickEndpointAnswer } from "../passive-health/answers.ts";
import type { SickEndpoint } from "../passive-health/sick-endpoint.ts";
import type { VisitorFilter } from "../serving/visitor-filter.ts";
import { addResponse, noFigures } from "../traffic/figures.ts";
import { RECENT_MS } from "../traffic/recent-visits.ts";
import { MAX_VISITED } from "../traffic/records.ts";
import type { Series, TrafficRow } from "../traffic/rows.ts";
import type { Sample } from "../traffic/samples.ts";
import { countedOf } from "./feature.ts";
import type { IncidentAnswer } from "./index.ts";
import { Recorder } from "./recorder.ts";

const TWO: readonly WorldHub[] = [
  { id: "east", region: "east", tier: "global", parent: null },
  { id: "west", region: "west", tier: "regional", parent: "east" },
];
const THREE: readonly WorldHub[] = [...TWO, { id: "south", region: "south", tier: "regional", parent: "east" }];
const DAY = 86_400_000;
const ADMIN: Caller = { subject: "ada", role: "admin", tokenId: null, issuedAt: 0, trace: null, requestId: "r" };

/** Each region has a cluster of the service `web`, and the namespace `default` has a receiver. */
class Lab {
  readonly world: HubWorld;
  readonly api: Applier;
  readonly dead = new Set<string>();
  readonly messages: { readonly id: string; readonly type: string; readonly text: string }[] = [];

  constructor(hubs = TWO, options: Partial<HubOptions> = {}) {
    this.world = new HubWorld(hubs, options);
    this.api = new Applier(this.world);
    this.world.answerCheck = (id) =>
      this.dead.has(id) ? { kind: "refused" } : { kind: "answered", status: 200, latencyMs: 5 };
    this.world.receive = ({ body }) => {
      const { type, data } = JSON.parse(body);
      this.messages.push({ id: data.id, type, text: data.text });
      return { kind: "answered", status: 200, retryAfterMs: 0, text: "" };
    };
    this.world.run(4_000);
    this.declare();
    for (const region of new Set(hubs.map((hub) => hub.region))) this.register(region, `web-${region}`);
    this.world.run(1_500);
  }

  declare(site: Partial<Site> = {}, services = [service("web", [])]): void {
    const hook = { name: "hook", type: "webhook", url: "https://hook.example/", secret: "hush".repeat(8) } as const;
    const file = declaration(services);
    this.api.apply(
      "east",
      { ...file, sites: file.sites.map((each) => ({ ...each, ...site })), notifications: [hook] },
      ADMIN,
    );
  }

  register(region: string, clusterId: string, more: Partial<ClusterRegistration> = {}): void {
    const endpoints = [{ url: `https://${clusterId}.example` }];
    const cluster = { clusterId, region, endpoints, services: [{ name: "web" }], healthCheck: endpoints[0], ...more };
    this.api.send(region, { kind: "cluster-register", cluster, assigned: true } as Request);
  }

  do(at: HubId, request: Request): unknown {
    return answerOf(this.api.ask(at, request, ADMIN));
  }

  /** Reports ten requests a second for each cluster, of which the given number fail. */
  serve(seconds: number, at: HubId, failures: Record<string, number>): void {
    const rows = Object.entries(failures).map(([id, failed]) => ({
      ...{ namespace: "default", service: "web", clusterId: id || null },
      ...{ requests: 10, failed, failovers: 0 },
    }));
    for (let second = 0; second < seconds; second++) {
      this.world.act(at, (hub, { now }) => hub.features.view.incidents.counted(rows, now));
      this.world.run(1_000);
    }
  }

  /** Reports one visit a second to each cluster, as a count and as a sample. */
  visit(seconds: number, at: HubId, results: Record<string, "served" | "failed" | "unanswered">): void {
    for (let second = 0; second < seconds; second++) {
      for (const [cluster, result] of Object.entries(results))
        this.world.act(at, ({ features: { view } }, { now }) => {
          const name = {
            namespace: "default",
            service: cluster.split("-")[0] ?? "",
            cluster,
            endpoint: hash32(`https://${cluster}.example`),
          };
          const id = hash32(`${cluster} ${now}`);
          const request = { id, at: now, visitor: id, page: id, kind: 1, isDocument: true, isRepeat: false };
          view.passiveHealth.sampled([{ ...name, ...request, result, ms: result === "unanswered" ? 9_000 : 5 }], now);
          const counts = { requests: 1, failed: Number(result === "failed"), failovers: 0 };
          view.incidents.counted([{ ...name, clusterId: cluster, ...counts }], now);
        });
      this.world.run(1_000);
    }
  }

  get state(): string | undefined {
    return answerOf(this.api.ask("west", { kind: "sites-list" })).sites[0]?.state;
  }

  list(at: HubId = "west", caller = ADMIN): readonly IncidentAnswer[] {
    return answerOf(this.api.ask(at, { kind: "incident-list", limit: 100 }, caller)).incidents;
  }

  get texts(): string[] {
    return this.messages.map(({ text }) => text);
  }
}

const faultsOf = (incident: IncidentAnswer | undefined) => incident?.faults.map(({ kind, name }) => `${kind} ${name}`);

test("INC-1, INC-6: a dead cluster is one incident, with both checks, announced at its start and its end", () => {
  const lab = new Lab();
  lab.dead.add("web-west");
  lab.world.run(3_000);
  const detail = "cannot connect to https://web-west.example: does anything listen there?";
  expect(lab.list()).toMatchObject([{ state: "open", kind: "cluster", severity: "warning", visitors_affected: false }]);
  expect(lab.list()[0]?.faults[0]?.seen).toEqual(["west", "east"].map((id) => ({ hub_id: id, region: id, detail })));
  lab.dead.clear();
  lab.world.run(8_000);
  expect(lab.texts).toEqual([
    `Cluster web-west failed (${detail}). Visitors of web can be served by web-east.`,
    expect.stringMatching(/^Cluster web-west recovered after \d s\. No requests were counted, but /),
  ]);
  expect(lab.list("east")).toMatchObject([{ state: "ended", faults: [{ outcome: "recovered" }] }]);
  expect(lab.list("east")).toEqual(lab.list("west"));
});

test("INC-2: drains, windows, removals and a new cluster's start open nothing", () => {
  const lab = new Lab();
  lab.do("west", { kind: "cluster-drain", clusterId: "web-west" });
  lab.dead.add("web-west");
  lab.register("east", "api", { services: [{ name: "api", healthy: false }], healthCheck: undefined });
  lab.register("east", "job", { services: [{ name: "job" }] });
  lab.register("east", "job-2", { services: [{ name: "job" }] });
  lab.do("east", {
    kind: "cluster-maintenance",
    clusterId: "job",
    startsAt: lab.world.now,
    endsAt: lab.world.now + DAY,
  });
  lab.dead.add("job");
  lab.do("east", { kind: "cluster-drain", clusterId: "web-east" });
  lab.do("east", { kind: "cluster-remove", clusterId: "web-east" });
  lab.do("west", { kind: "drain" });
  lab.world.run(2_000);
  lab.world.kill("west");
  lab.world.run(5_000);
  expect(lab.list("east")).toEqual([]);
  lab.world.stepClock(60_000);
  lab.world.run(50_000);
  expect(lab.list("east").map(faultsOf)).toEqual([["cluster api", "service api"]]);
});

test("INC-3, INC-5, INC-9: errors are an incident of their own beside a dead cluster, with the counts of all hubs", () => {
  const lab = new Lab(THREE);
  lab.dead.add("web-south");
  lab.world.run(3_000);
  lab.serve(3, "west", { "web-west": 5, "web-east": 0 });
  lab.serve(2, "south", { "web-west": 10 });
  lab.world.run(3_000);
  const [errors, dead] = lab.list();
  expect([faultsOf(errors), faultsOf(dead)]).toEqual([["errors web"], ["cluster web-south"]]);
  expect(errors).toMatchObject({
    severity: "critical",
    visitors_affected: true,
    traffic: { requests: 80, failed: 35 },
  });
  expect(errors?.traffic.clusters.map(({ requests }) => requests)).toEqual([50, 30]);
  expect(errors?.faults[0]?.seen.map(({ hub_id }) => hub_id)).toEqual(["west", "south"]);
  expect(dead?.traffic).toMatchObject({ requests: 80, failed: 0 });
  lab.do("west", { kind: "cluster-drain", clusterId: "web-west" });
  lab.world.run(3_000);
  expect(lab.texts.slice(1)).toEqual([
    "Errors of the service web rose at cluster web-west (at least 10 of 20 counted requests failed). Some visitors of web get errors.",
    "The errors of the service web ended after 8 s, when cluster web-west was drained. At least 35 of 80 counted requests failed. Slow responses and visitors who could not reach MPREG are not counted as failures.",
  ]);
});

test("INC-13: a site is degraded for as long as its errors are critical", () => {
  const lab = new Lab();
  lab.serve(4, "east", { "web-west": 10 });
  expect(lab.state).toBe("degraded");
  lab.serve(1, "east", { "web-west": 0 });
  lab.world.run(27_000);
  lab.serve(6, "east", { "web-west": 0 });
  expect([lab.state, lab.list()[0]?.state]).toEqual(["up", "ended"]);
});

test("INC-13, PASSIVE-6: errors at both copies are announced as an outage, which ends although only one is visited again", () => {
  const lab = new Lab();
  lab.visit(3, "east", { "web-east": "failed" });
  lab.visit(30, "east", { "web-east": "failed", "web-west": "failed" });
  expect(lab.state).toBe("down");
  const both = "at clusters web-east and web-west (web-east: at least 6 of 6 counted requests failed).";
  expect(lab.texts.slice(1)).toEqual([
    `Errors of the service web rose ${both} Visitors of web get errors, and no other cluster can take over.`,
  ]);
  expect(lab.list()).toMatchObject([{ summary: `Service web went down, with errors ${both}` }]);
  lab.visit(80, "east", { "web-east": "served" });
  expect([lab.state, lab.list()]).toMatchObject(["up", [{ state: "ended" }]]);
});

test("INC-5: two services that go down together in one region each keep their own incident", () => {
  const lab = new Lab();
  lab.declare({}, [service("web", []), service("api", [])]);
  lab.register("east", "api-east", { services: [{ name: "api" }] });
  lab.world.run(2_000);
  lab.visit(30, "east", { "web-east": "failed", "web-west": "failed", "api-east": "failed" });
  expect(new Set(lab.list().map(faultsOf))).toEqual(
    new Set([
      ["errors api", "service api"],
      ["errors web", "errors web", "service web"],
    ]),
  );
});

test("INC-13: a standby is no remedy for errors at an active cluster that passes its check", () => {
  const lab = new Lab();
  lab.declare({}, [service("web", [], { failover: "single_active" })]);
  lab.world.run(15_000);
  const active = lab.world.hubs.get("east")?.features.view.active.of("default", "web")?.cluster_id ?? "";
  lab.serve(4, "east", { [active]: 10 });
  expect(lab.texts.at(-1)).toMatch(/ Visitors of web get errors, and no other cluster can take over\.$/);
});

test("a second cluster that fails during an incident is announced, with the cluster that is left", () => {
  const lab = new Lab(THREE);
  lab.dead.add("web-east");
  for (let n = 0; n < 200 && lab.messages.length === 0; n++) lab.world.run(100);
  lab.dead.add("web-west");
  lab.world.run(20_000);
  expect(lab.messages.map(({ type }) => type)).toEqual(["incident.opened", "notice"]);
  expect(lab.texts[1]).toMatch(/web-east and web-west failed.* can be served by web-south\./);
});

test("INC-5: the warning about an ejected copy becomes critical when the other copy fails too", () => {
  const lab = new Lab();
  for (let n = 0; n < 8; n++) {
    lab.visit(1, "east", { "web-east": "unanswered" });
    lab.visit(2, "east", { "web-west": "served" });
  }
  expect(lab.list()).toMatchObject([{ kind: "endpoint", visitors_affected: false }]);
  lab.visit(30, "east", { "web-west": "failed" });
  expect(lab.list()).toMatchObject([{ severity: "critical", visitors_affected: true }]);
  expect(lab.messages.map(({ type }) => type)).toEqual(["incident.opened", "incident.worsened"]);
  expect(lab.texts[1]).toMatch(/no other cluster can take over\.$/);
  expect(lab.list()[0]?.summary).toMatch(/^Service web went down, with errors at clusters web-west and web-east /);
});

test("PASSIVE-6, INC-14: pages that hang stay critical while another hub sees them, and without visitors", () => {
  const lab = new Lab();
  lab.visit(30, "east", { "web-east": "unanswered", "web-west": "unanswered" });
  for (let n = 0; n < 10; n++) {
    lab.visit(10, "east", { "web-east": "served" });
    lab.visit(1, "west", { "web-west": "unanswered" });
  }
  const sick = () => lab.world.hubs.get("east")?.features.view.passiveHealth.sick;
  expect(sick()).toMatchObject([{ clusterId: "web-west", hubId: "west" }]);
  lab.world.stepClock(1_900_000);
  lab.world.run(10_000);
  expect([sick(), lab.list()]).toMatchObject([[], [{ state: "open", severity: "critical" }]]);
});

test("INC-14: an incident about errors ends while a service of the same name fails in another namespace", () => {
  const lab = new Lab();
  lab.api.apply("east", declaration([service("web", [])], "other"), ADMIN);
  lab.register("east", "web-other", { namespace: "other" });
  lab.world.run(1_500);
  const serve = (seconds: number, failedInDefault: number): void => {
    const row = { service: "web", clusterId: null, requests: 10, failovers: 0 };
    const rows = [
      { ...row, namespace: "default", failed: failedInDefault },
      { ...row, namespace: "other", failed: 10 },
    ];
    for (let second = 0; second < seconds; second++) {
      lab.world.act("east", (hub, { now }) => hub.features.view.incidents.counted(rows, now));
      lab.world.run(1_000);
    }
  };
  const states = () => Object.fromEntries(lab.list().map(({ faults, state }) => [faults[0]?.namespace, state]));
  serve(4, 10);
  expect(states()).toEqual({ default: "open", other: "open" });
  serve(45, 0);
  expect(states()).toEqual({ default: "ended", other: "open" });
});

test("INC-3: a hub that returns with an old alarm opens no second incident, but new errors do", () => {
  const lab = new Lab();
  const errors = () => lab.list().filter(({ kind }) => kind === "errors");
  lab.serve(3, "east", { "web-west": 10 });
  lab.world.kill("east");
  lab.world.run(70_000);
  expect(errors()).toMatchObject([{ state: "open" }]);
  lab.serve(3, "west", { "web-west": 0 });
  lab.world.restart("east");
  lab.world.run(10_000);
  expect(lab.list()).toMatchObject([
    { kind: "region", state: "ended", severity: "warning" },
    { kind: "errors", state: "ended" },
  ]);
  lab.serve(4, "east", { "web-west": 10 });
  expect(errors()).toMatchObject([{ state: "open" }, { state: "ended" }]);
});

test.each([
  ["ends if another hub sees successes", 0, "ended"],
  ["stays if another hub sees no requests", null, "open"],
])("INC-3: an alarm at a hub that gets no more requests %s", (_, failed, state) => {
  const lab = new Lab();
  lab.serve(3, "west", { "": 10 });
  const serve = (seconds: number) => lab.serve(seconds, "east", failed === null ? {} : { "web-east": failed });
  serve(70);
  expect(lab.list()).toMatchObject([{ state: "open", severity: "critical" }]);
  serve(10);
  expect(lab.list()).toMatchObject([{ state }]);
});

test("INC-3: successes at another hub do not end an alarm in the usual pause between its requests", () => {
  const lab = new Lab();
  const row = { namespace: "default", service: "web", clusterId: null, requests: 2, failed: 2, failovers: 0 };
  for (let n = 0; n < 4; n++) {
    lab.world.act("west", (hub, { now }) => hub.features.view.incidents.counted([row], now));
    lab.serve(90, "east", { "web-east": 0 });
  }
  expect(lab.list()).toMatchObject([{ state: "open", severity: "critical" }]);
});

test("INC-1, INC-6: the loss of the last cluster is announced as an outage, also if it was drained", () => {
  const lab = new Lab();
  lab.dead.add("web-west");
  lab.world.run(14_000);
  lab.do("east", { kind: "cluster-drain", clusterId: "web-east" });
  lab.world.run(1_000);
  expect(lab.list().map(faultsOf)).toEqual([["cluster web-west", "service web"]]);
  expect(lab.texts.at(-1)).toContain("Visitors of web get errors, because no healthy cluster is left to serve them.");
  lab.do("east", { kind: "cluster-undrain", clusterId: "web-east" });
  lab.world.run(1_000);
  lab.dead.add("web-east");
  lab.world.run(3_000);
  expect(faultsOf(lab.list()[0])).toEqual(["cluster web-east", "service web"]);
  expect(lab.messages.map(({ id }) => id === lab.messages[0]?.id)).toEqual([true, true, true, false]);
});

test("INC-4, INC-5, INC-10: the loss of the recorder's region with forty clusters and the quorum is one incident", () => {
  const lab = new Lab();
  const clusters = Array.from({ length: 40 }, (_, i) => `${"c".repeat(100)}-${i}`);
  for (const id of clusters) lab.register("east", id);
  lab.world.run(2_000);
  for (const id of clusters) lab.dead.add(id);
  lab.world.kill("east");
  lab.world.run(5_000);
  expect(lab.texts).toEqual([
    "Region east became unreachable, and at least 14 clusters failed, and the group global lost its quorum. Visitors of web can be served by web-west, but changes that need a quorum are refused.",
  ]);
  lab.world.run(5_000);
  const [incident, ...others] = lab.list();
  expect([others, incident?.recorded_by, lab.messages.length]).toEqual([[], "west", 1]);
  expect(incident?.unlisted_faults).toBeGreaterThan(0);
  expect((incident?.faults.length ?? 0) + (incident?.unlisted_faults ?? 0)).toBe(42);
  const stored = storedAfter(lab.world.trace.flatMap(({ hub, effects }) => (hub === "west" ? effects : [])));
  expect(stored.records.get("incident/0")?.length).toBeLessThan(MAX_RECORD_BYTES);

  lab.dead.clear();
  lab.world.restart("east");
  lab.world.run(15_000);
  expect(lab.list("east")).toMatchObject([{ id: incident?.id, state: "ended" }]);
  expect(lab.texts.slice(1)).toEqual([expect.stringMatching(/^Region east recovered after \d+ s\./)]);
});

test("INC-1: a group that loses its quorum is an incident although its region lives", () => {
  const locals = ["west-1", "west-2"].map((id) => ({ id, region: "west", tier: "local", parent: "west" }) as const);
  const lab = new Lab([...TWO, ...locals]);
  lab.world.kill("west-1");
  lab.world.run(3_000);
  expect(lab.list()).toEqual([]);
  lab.world.kill("west-2");
  lab.world.run(5_000);
  expect(lab.texts).toEqual([
    "The group west lost its quorum (1 of the 2 required votes, no answer from west-1, west-2). No cluster is affected, but changes that need a quorum are refused.",
  ]);
});

test("INC-7, INC-12: both sides of a partition give a fault the same id, and agree afterwards", () => {
  const lab = new Lab(THREE);
  lab.dead.add("web-west");
  while (lab.world.hubs.get("south")?.registry.catalog.cluster("web-west")?.record.state !== "critical")
    lab.world.run(20);
  lab.world.island = new Set(["east"]);
  lab.world.run(10_000);
  const ofCluster = (at: HubId) => lab.list(at).filter(({ kind }) => kind === "cluster");
  expect(ofCluster("east")).toMatchObject([{ recorded_by: "east" }]);
  expect(ofCluster("west")).toMatchObject([{ id: ofCluster("east")[0]?.id, recorded_by: "south" }]);
  lab.world.island = new Set();
  lab.world.run(25_000);
  expect(lab.list("east")).toEqual(lab.list("west"));
  expect(lab.list().flatMap((incident) => (incident.state === "open" ? [faultsOf(incident)] : []))).toEqual([
    ["cluster web-west"],
  ]);
});

test.each([0, 8])(
  "NOTIFY-7: both alerts close if a hub that knew of no harm ends the incident after %i days",
  (days) => {
    const lab = new Lab();
    const alerts = new Set<string>();
    lab.world.receive = ({ body }) => {
      const { event_action, dedup_key } = JSON.parse(body);
      if (event_action === "trigger") alerts.add(dedup_key);
      if (event_action === "resolve") alerts.delete(dedup_key);
      return { kind: "answered", status: 202, retryAfterMs: 0, text: "" };
    };
    const pager = { name: "pager", type: "pagerduty", secret: "k".repeat(32) } as const;
    lab.api.apply("east", { ...declaration([service("web", [])]), notifications: [pager] }, ADMIN);
    lab.world.run(1_500);
    lab.dead.add("web-east");
    lab.world.run(5_000);
    const id = lab.list()[0]?.id;
    const open = () => [...alerts].filter((key) => key.startsWith(`${id}/`));
    lab.world.kill("east");
    lab.dead.add("web-west");
    lab.world.run(20_000);
    lab.dead.delete("web-west");
    lab.world.run(20_000);
    expect(open()).toHaveLength(2);
    lab.world.kill("west");
    lab.dead.clear();
    lab.world.stepClock(days * DAY);
    lab.world.restart("east");
    lab.world.run(60_000);
    expect(open()).toEqual([`${id}/critical/default`]);
    lab.world.restart("west");
    lab.world.run(30_000);
    expect(open()).toEqual([]);
  },
);

test("INC-7: an outage that begins during a partition is one incident afterwards, and is not announced as over", () => {
  const lab = new Lab();
  lab.world.island = new Set(["east"]);
  lab.world.run(400_000);
  lab.dead.add("web-west").add("web-east");
  lab.world.run(10_000);
  const outages = (at: HubId) => lab.list(at).filter(({ kind }) => kind === "cluster");
  expect(new Set([...outages("east"), ...outages("west")].map(({ id }) => id)).size).toBe(2);
  lab.world.island = new Set();
  lab.world.run(60_000);
  expect(outages("west")).toMatchObject([{ state: "open", severity: "critical" }]);
  expect(lab.texts).toContainEqual(expect.stringMatching(/^Two hubs had opened .* goes on in another incident\.$/));
});

test("INC-8: a namespace is not shown what another one did with an id that it has now", () => {
  const lab = new Lab();
  lab.register("west", "box", { namespace: "payroll" });
  lab.do("west", { kind: "cluster-remove", clusterId: "box" });
  lab.world.run(1_000);
  lab.register("west", "box");
  lab.world.run(1_000);
  lab.do("west", { kind: "cluster-drain", clusterId: "box" });
  lab.dead.add("web-west");
  lab.world.run(3_000);
  const seenBy = (namespaces: string[] | null): string =>
    JSON.stringify(lab.api.ask("east", { kind: "incident-list", limit: 10 }, { ...ADMIN, namespaces }));
  expect(seenBy(null)).toContain("box was removed");
  expect(seenBy(["default"])).toContain("box was drained");
  expect(seenBy(["default"])).not.toContain("box was removed");
});

test("INC-8, INC-10: the evidence and the decisions outlast restarts, 89 days and the recorder's disk", () => {
  const lab = new Lab();
  const value = { routing: { splits: { web: [{ version: "2.0.0", share: 0.25 }] } } };
  lab.do("east", { kind: "proposal-create", proposalKind: "ballot", key: "mpreg/config", value });
  lab.world.run(3_000);
  lab.register("west", "web-west", { services: [{ name: "web", version: "2.0.0" }] });
  lab.register("west", "spare");
  lab.register("west", "unrelated", { services: [{ name: "api" }] });
  // A registration can be stamped a few milliseconds late (REG-60).
  lab.world.run(10);
  for (const clusterId of ["spare", "unrelated"]) lab.do("west", { kind: "cluster-drain", clusterId });
  lab.dead.add("web-west");
  lab.world.run(3_000);
  const { changes, decisions } = lab.list()[0] as IncidentAnswer;
  expect(changes.map(({ summary, by }) => `${summary} ${by}`)).toEqual([
    "Cluster spare was drained. ada",
    "Cluster spare was registered. null",
    "Cluster web-west was registered with web 2.0.0. null",
    "The configuration was changed. The split of web sends 25 % to 2.0.0. ada",
    "Cluster web-east was registered. null",
    "A sites file was applied in the namespace default. ada",
  ]);
  expect(decisions).toMatchObject([{ service: "web", near: "west", cluster_id: "web-east" }]);
  const replay = { kind: "decision-replay", decisionId: decisions[0]?.decision_id as string } as const;
  const first = JSON.stringify(lab.do("east", replay));
  expect(first).toContain("web-west");

  lab.do("west", { kind: "cluster-remove", clusterId: "web-west" });
  lab.world.run(3_000);
  const ended = lab.list()[0];
  expect(ended?.resolution).toMatch(/^Cluster web-west was removed after/);
  lab.world.kill("east");
  lab.world.stepClock(89 * DAY);
  lab.world.restart("west");
  lab.world.boot("east", EMPTY);
  lab.world.run(5_000);
  expect(lab.list("east")).toEqual([{ ...ended, recorded_by: "west" }]);
  expect(JSON.stringify(lab.do("east", replay))).toBe(first);
});

test("INC-6, INC-12: an open incident outlasts a restart in which its cluster's hub comes late, and then rests", () => {
  const lab = new Lab();
  lab.dead.add("web-west");
  lab.world.run(3_000);
  lab.world.kill("west");
  lab.world.stepClock(-600_000);
  lab.world.run(40_000);
  lab.world.restart("west");
  lab.world.run(5_000);
  expect(lab.list()).toMatchObject([{ state: "open", kind: "cluster" }]);
  lab.dead.clear();
  lab.world.run(10_000);
  expect([lab.list()[0]?.state, lab.messages.length]).toEqual(["ended", 2]);
  for (const hub of lab.world.hubs.values())
    expect(hub.features.view.incidents.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

test("INC-11: a tenant sees a lost region without the other tenants' things, and no names of callers", () => {
  const lab = new Lab(THREE);
  lab.register("south", "secret-1", { namespace: "team", services: [{ name: "secret" }] });
  lab.register("west", "secret-2", { namespace: "team", services: [{ name: "secret-too" }] });
  lab.world.run(2_000);
  lab.dead.add("secret-1").add("secret-2");
  lab.world.kill("south");
  lab.world.run(8_000);
  const viewer = { ...ADMIN, role: "viewer", namespaces: ["default"] } as const;
  const all = lab.list();
  expect(all.map(faultsOf).sort()).toEqual([
    ["cluster secret-2", "service secret-too"],
    ["region south", "cluster secret-1", "service secret"],
  ]);
  expect(lab.list("west", viewer)).toMatchObject([{ kind: "region", severity: "warning" }]);
  expect(JSON.stringify([lab.list("west", viewer), lab.messages])).not.toMatch(/secret|ada/);
  const incidentId = all.find(({ kind }) => kind === "cluster")?.id as string;
  expect(lab.api.ask("west", { kind: "incident-get", incidentId }, viewer)).toMatchObject({ problem: { status: 404 } });

  const page = (cursor?: string) => answerOf(lab.api.ask("west", { kind: "incident-list", limit: 1, cursor }));
  const second = page(page().next_cursor ?? undefined);
  expect([page().incidents[0]?.id, second.incidents[0]?.id, second.next_cursor]).toEqual([
    all[0]?.id,
    all[1]?.id,
    null,
  ]);
});

test("INC-6: the return of visitors is announced, and so is each further outage of the same incident", () => {
  const lab = new Lab();
  lab.dead.add("web-west");
  lab.world.run(3_000);
  for (const kind of ["cluster-drain", "cluster-undrain", "cluster-drain"] as const) {
    lab.do("east", { kind, clusterId: "web-east" });
    lab.world.run(1_000);
    expect(lab.list()).toMatchObject([{ severity: kind === "cluster-drain" ? "critical" : "warning" }]);
  }
  expect(lab.messages.map(({ type }) => type)).toEqual([
    "incident.opened",
    "incident.worsened",
    "notice",
    "incident.worsened",
  ]);
  expect(lab.texts[2]).toMatch(/^No longer critical: Cluster web-west failed .* served by web-east\.$/);
});

test("INC-14: an outage outlasts the removal of its last cluster and a restart, until another cluster serves", () => {
  const lab = new Lab(TWO.slice(0, 1));
  lab.dead.add("web-east");
  lab.world.run(4_000);
  lab.do("east", { kind: "cluster-remove", clusterId: "web-east" });
  lab.world.restart("east");
  lab.world.run(10_000);
  expect(lab.list("east")).toMatchObject([{ state: "open", severity: "critical" }]);
  lab.register("east", "web-new");
  lab.world.run(4_000);
  expect(lab.texts).toHaveLength(1);
  lab.world.run(7_000);
  expect(lab.texts.slice(1)).toEqual([expect.stringMatching(/^Service web recovered after/)]);
});

test("INC-15: a person ends an incident at any hub, and only a new failure opens another", () => {
  const lab = new Lab();
  lab.dead.add("web-west");
  lab.world.run(3_000);
  const end = { kind: "incident-end", incidentId: lab.list()[0]?.id as string } as const;
  expect(lab.api.ask("west", end, { ...ADMIN, namespaces: ["team"] })).toMatchObject({ problem: { status: 404 } });
  expect(lab.do("west", end)).toMatchObject({ state: "ended", faults: [{ outcome: "dismissed" }] });
  expect(lab.do("west", end)).toMatchObject({ state: "ended" });
  lab.world.run(1_000);
  lab.world.restart("east");
  lab.world.run(5_000);
  expect(lab.texts.slice(1)).toEqual([expect.stringMatching(/^An operator ended .* MPREG has not seen it recover\.$/)]);
  lab.dead.clear();
  lab.world.run(5_000);
  lab.dead.add("web-west");
  lab.world.run(4_000);
  expect(lab.list().map(({ state }) => state)).toEqual(["open", "ended"]);
  lab.world.kill("east");
  lab.world.run(5_000);
  const shared = { ...end, incidentId: lab.list()[0]?.id as string };
  expect(lab.api.ask("west", shared, { ...ADMIN, namespaces: ["default"] })).toMatchObject({
    problem: { status: 403 },
  });
});

test("INC-13: a sick endpoint is critical while it keeps its visitors, and a warning once it is ejected", () => {
  const lab = new Lab();
  const { passiveHealth } = (lab.world.hubs.get("east") as Hub).features.view;
  const sick = vi.spyOn(passiveHealth, "sick", "get");
  const name = { namespace: "default", service: "web", clusterId: "web-west", url: "https://web-west.example" };
  const verdict = { ...name, since: lab.world.now, hubId: "west", detail: "7 requests hung" };
  const impacts = [[false], [true], []].map((states) => {
    sick.mockReturnValue(states.map((isEjected) => ({ ...verdict, isEjected })));
    lab.world.run(4_000);
    return `${lab.list()[0]?.severity}: ${lab.list()[0]?.impact}`;
  });
  expect(impacts[1]).toBe("warning: Visitors of web can be served by web-east.");
  expect(lab.texts).toEqual([
    expect.stringMatching(/at cluster web-west \(7 requests hung.* Some visitors of web get errors\.$/),
    expect.stringMatching(/^Cluster web-west recovered/),
  ]);
});

test("INC-13: an ejected cluster whose service is renamed is not reported as recovered", () => {
  const lab = new Lab();
  const sick = vi.spyOn((lab.world.hubs.get("east") as Hub).features.view.passiveHealth, "sick", "get");
  const name = { namespace: "default", service: "web", clusterId: "web-west", url: "https://web-west.example" };
  sick.mockReturnValue([{ ...name, since: lab.world.now, hubId: "west", detail: "7 requests hung", isEjected: true }]);
  lab.world.run(4_000);
  lab.register("west", "web-west", { services: [{ name: "shop" }] });
  lab.world.run(1_000);
  sick.mockReturnValue([]);
  lab.world.run(8_000);
  expect(lab.messages.at(-1)?.text).toMatch(/^Cluster web-west was removed from web after/);
});

test("PASSIVE-9: routes leave an ejected cluster for that service, until its last peer fails", () => {
  const lab = new Lab();
  lab.register("west", "web-west", { services: [{ name: "web" }, { name: "api" }] });
  for (let id = 0; id < 30; id++) {
    const [cluster, result] = id % 2 ? (["web-west", "failed"] as const) : (["web-east", "served"] as const);
    const name = { namespace: "default", service: "web", cluster, endpoint: hash32(`https://${cluster}.example`) };
    const sample = { ...name, id, visitor: id, page: id, kind: 1, isDocument: true, isRepeat: false, result, ms: 5 };
    lab.world.act("east", (hub, { now }) => hub.features.view.passiveHealth.sampled([{ ...sample, at: now }], now));
    lab.world.run(500);
  }
  const removedBy = () => {
    const cluster = (lab.world.hubs.get("east") as Hub).registry.catalog.cluster("web-west");
    return cluster?.record.services.map((offered) => RULES[stateRule({ cluster, offered }) - 1]);
  };
  expect(removedBy()).toEqual(["health", undefined]);
  expect(faultsOf(lab.list()[0])).toEqual(["endpoint web-west"]);
  lab.dead.add("web-east");
  lab.world.run(3_000);
  expect(removedBy()).toEqual([undefined, undefined]);
});

test("INC-13: a sick endpoint is not named as the one that takes over", () => {
  const lab = new Lab(THREE);
  const name = { namespace: "default", service: "web", clusterId: "web-west", url: "https://web-west.example" };
  const verdict = { ...name, since: lab.world.now, hubId: "west", detail: "7 requests hung", isEjected: false };
  vi.spyOn((lab.world.hubs.get("east") as Hub).features.view.passiveHealth, "sick", "get").mockReturnValue([verdict]);
  lab.dead.add("web-east");
  lab.world.run(4_000);
  expect(lab.texts).toContainEqual(expect.stringMatching(/^Cluster web-east failed .* can be served by web-south\.$/));
});

test("INC-13: checks that time out are critical only once visitors give up waiting", () => {
  const lab = new Lab(TWO.slice(0, 1));
  const play = (status: number, tookMs: number): string => {
    const row = {
      ...noFigures(),
      at: lab.world.now,
      namespace: "default",
      service: "web",
      site: "",
      cluster: "web-east",
    };
    addResponse(row, status, tookMs, "east");
    for (let second = 0; second < 8; second++) {
      lab.world.act("east", (hub, { now }) => hub.features.view.incidents.counted(countedOf([row], now), now));
      lab.world.run(1_000);
    }
    return `${answerOf(lab.api.ask("east", { kind: "sites-list" })).sites[0]?.state} ${lab.list("east")[0]?.severity}`;
  };
  const { answerCheck } = lab.world;
  lab.world.answerCheck = () => ({ kind: "timeout" });
  expect([play(200, 2_000), play(404, 5)]).toEqual(["degraded warning", "degraded warning"]);
  expect(play(400, 10_000)).toBe("down critical");
  lab.world.answerCheck = answerCheck;
  lab.world.run(10_000);
  expect(lab.texts.at(-1)).toMatch(/Slow responses .* are not counted as failures\.$/);
});

test("INC-13: failing checks stay critical while failed and served requests alternate", () => {
  const lab = new Lab(TWO.slice(0, 1));
  lab.world.answerCheck = () => ({ kind: "answered", status: 500, latencyMs: 5 });
  lab.serve(8, "east", { "web-east": 10 });
  const sent = lab.messages.length;
  for (let n = 0; n < 20; n++) lab.serve(1, "east", { "web-east": n % 2 ? 8 : 3 });
  expect(lab.texts.slice(sent)).toEqual([]);
  lab.serve(12, "east", { "web-east": 0 });
  expect(lab.texts.slice(sent)).toEqual([expect.stringMatching(/^No longer critical/)]);
});

test("INC-1: an endpoint that fails its check beside a working one is a warning", () => {
  const lab = new Lab();
  lab.register("west", "web-west", {
    endpoints: ["web-west", "second"].map((id) => ({ url: `https://${id}.example` })),
  });
  const { answerCheck } = lab.world;
  lab.world.answerCheck = (id, url) => (url.includes("second") ? { kind: "refused" } : answerCheck(id, url));
  lab.world.run(6_000);
  expect(lab.list()).toMatchObject([
    { kind: "endpoint", severity: "warning", summary: expect.stringContaining("second") },
  ]);
  lab.world.answerCheck = answerCheck;
  lab.world.run(10_000);
  expect(lab.messages.map(({ type }) => type)).toEqual(["incident.opened", "incident.ended"]);
});

const SHOP = { outside_check: "https://web.default.test" };
const result = (address: string, isServed: boolean, more: Partial<OutsideResult> = {}): OutsideResult => ({
  ...{ address, state: isServed ? "served" : "failing", detail: isServed ? "" : "refused", certificate: null },
  ...more,
});

test("INC-16: an address that two regions cannot reach is critical, but only once the site has served", () => {
  const lab = new Lab(TWO, { outside: "by-address" });
  const play = (seconds: number, serves: (address: string, from: HubId) => boolean) => {
    lab.world.answerOutside = (_, from) => ["a", "b"].map((address) => result(address, serves(address, from)));
    lab.world.run(seconds * 1_000);
    const [site] = answerOf(lab.api.ask("west", { kind: "sites-list" })).sites;
    return [site?.state, ...(site?.outside ?? []).map(({ state }) => state), lab.messages.length].join(" ");
  };
  expect(play(1, () => false)).toBe("up 0");
  lab.declare(SHOP);
  expect(play(16, () => false)).toBe("up pending pending 0");
  expect(play(6, () => true)).toBe("up up up 0");
  expect(play(11, (address, from) => address === "a" || from === "east")).toBe("up up unconfirmed 0");
  expect(play(11, (address) => address === "a")).toBe("degraded up down 1");
  for (const id of ["east", "west"]) lab.world.restart(id);
  expect(play(8, () => false)).toBe("down down down 1");
  expect(play(9, () => true)).toBe("up up up 2");
  expect(lab.texts).toEqual([
    "Site web.default.test failed the check from outside (b: refused). Visitors of web.default.test whom DNS sends to a failing address do not get through.",
    expect.stringMatching(
      /^Site web.default.test recovered .* visitors who could not reach MPREG are not counted as failures\.$/,
    ),
  ]);
});

test("INC-16: one of two servers cannot tell a dead peer from a broken connection, and counts from the first miss", () => {
  const lab = new Lab(TWO, { outside: "by-address" });
  lab.world.answerOutside = () => [result("b", true)];
  lab.declare(SHOP);
  lab.world.run(2_000);
  lab.world.kill("west");
  let missedAt = 0;
  lab.world.answerOutside = () => {
    missedAt ||= lab.world.now;
    return [result("b", false)];
  };
  lab.world.run(15_000);
  expect(lab.texts.at(-1)).toMatch(/\(b: refused\), unless only the connection from east has failed\.$/);
  expect(lab.world.hubs.get("east")?.features.view.outside.addresses()[0]?.seen[0]?.since).toBeLessThan(
    missedAt + 1_000,
  );
});

test("INC-16: a firewall's page instead of the site is only a warning, which ends when the check is turned off", () => {
  const lab = new Lab(TWO.slice(0, 1), { outside: "by-name" });
  lab.world.answerOutside = () => [result("", true)];
  lab.declare(SHOP);
  lab.world.run(1_000);
  lab.world.answerOutside = () => [result("", false, { state: "other", detail: "HTTP 403" })];
  lab.world.run(135_000);
  expect(lab.list("east")).toMatchObject([{ kind: "address", state: "open", severity: "warning" }]);
  lab.declare({ outside_check: false });
  lab.world.run(3_000);
  expect(lab.list("east")).toMatchObject([{ state: "ended" }]);
});

test("INC-17: certificates and a disk are warnings of their own, which end with the remedy", () => {
  const lab = new Lab(TWO.slice(0, 1), { outside: "by-address" });
  lab.declare(SHOP);
  for (const daysLeft of [15, 13, 89]) {
    const certificate = { from: (daysLeft - 90) * DAY, until: daysLeft * DAY };
    lab.world.answerOutside = () => [result("a", true, { certificate })];
    lab.world.act("east", (hub, { now }) =>
      hub.features.view.incidents.measured({ isDiskLow: daysLeft === 13, certificate }, now),
    );
    lab.world.run(10_000);
  }
  expect(lab.list("east").map(({ severity }) => severity)).toEqual(["warning", "warning", "warning"]);
  expect(lab.texts.map((text) => text.split(". ")[0]).sort()).toEqual([
    "The certificate of east is about to expire (valid until 1970-01-14T00:00:00Z)",
    "The certificate of east was renewed",
    "The certificate of web.default.test is about to expire (a: valid until 1970-01-14T00:00:00Z)",
    "The certificate of web.default.test was renewed",
    "The disk of east has room again",
    "The disk of hub east is nearly full (it holds the state directory)",
  ]);
});

test("INC-5: a region that has just returned announces the loss of the one that recorded its absence", () => {
  const lab = new Lab();
  lab.world.kill("west");
  for (let i = 0; i < 100 && lab.texts.length === 0; i++) lab.world.run(100);
  lab.world.restart("west");
  lab.world.run(1_500);
  expect(lab.list()).toMatchObject([{ state: "open" }]);
  lab.world.kill("east");
  lab.world.run(40_000);
  expect(lab.texts).toContainEqual(expect.stringMatching(/^Region east became unreachable/));
});

test("without sites, the heartbeats during an incident cause reviews only at the recorder", () => {
  const lab = new Lab();
  lab.api.apply("east", { ...declaration([service("web", [])]), sites: [] }, ADMIN);
  lab.dead.add("web-west");
  lab.world.run(20_000);
  expect(lab.list()).toMatchObject([{ state: "open" }]);
  const [east, west] = [...lab.world.hubs.values()].map(({ features }) => vi.spyOn(features.view.incidents, "tick"));
  lab.do("east", { kind: "cluster-heartbeat", clusterId: "web-east", load: 0.6 });
  lab.world.run(2_000);
  expect(east).toHaveBeenCalled();
  expect(west).not.toHaveBeenCalled();
});

test("SITE-32: an application that is stopped during maintenance is reported only if it outlasts it", () => {
  const lab = new Lab();
  const turn = (on: boolean): void => {
    const asked = { kind: "sites-switch", namespace: "default", host: "web.default.test", on, pass: "p" } as const;
    const { write } = answerOf(lab.api.ask("east", asked));
    if (write) lab.do("east", { kind: "sites-write", action: "maintenance_on", idempotencyKey: String(on), ...write });
    lab.world.run(3_000);
  };
  turn(true);
  lab.dead.add("web-east").add("web-west");
  lab.world.run(20_000);
  expect(lab.texts).toEqual([]);
  turn(false);
  expect(lab.texts[0]).toMatch(/^Clusters .* failed \(web-\w+: cannot connect/);
  expect(lab.list()).toMatchObject([{ state: "open", severity: "critical" }]);
});

test.each(["pause", "restart"])("INC-18: no duration is claimed for what the only hub missed in a %s", (how) => {
  const lab = new Lab(TWO.slice(0, 1));
  const { world, dead } = lab;
  const miss = (): void => {
    world.stepClock(60_000);
    if (how === "restart") world.restart("east");
  };
  const outage = (missed?: "start" | "end") => {
    dead.add("web-east");
    if (missed === "start") miss();
    world.run(60_000);
    dead.clear();
    if (missed === "end") miss();
    world.run(60_000);
    return lab.list("east")[0]?.resolution;
  };
  expect(outage("start")).toMatch(/recovered after at least \d+ s \(hub east was not running shortly before\)\./);
  expect(outage("end")).toContain("recovered after an unknown time (hub east was not running for part of it).");
  expect(outage()).toMatch(/recovered after \d+ s\./);
});

test.each(["east", "west"])("INC-2: an undrained cluster gets its 10 s although the clock of %s is ahead", (hub) => {
  const lab = new Lab();
  lab.world.aheadMs[hub] = 25_000;
  lab.world.run(10_000);
  lab.do("west", { kind: "cluster-drain", clusterId: "web-west" });
  lab.dead.add("web-west");
  lab.world.run(5_000);
  lab.do("west", { kind: "cluster-undrain", clusterId: "web-west" });
  lab.do("east", { kind: "cluster-drain", clusterId: "web-east" });
  lab.world.run(7_000);
  expect(lab.texts).toEqual([]);
  lab.world.run(5_000);
  expect(lab.list().map(faultsOf)).toEqual([["cluster web-west", "service web"]]);
});

test("INC-2: a copy that dies while all hubs restart does not get the time of an added server", () => {
  const servers = new Servers(THREE_SERVERS).start("a", "b");
  const { api, world } = servers;
  const healthCheck = { url: "http://b.test.node.internal:3000" };
  const offer = { endpoints: [healthCheck], healthCheck, services: [{ name: "web" }] };
  answerOf(api.ask("b", { kind: "cluster-register", cluster: { clusterId: "dies", region: "west", ...offer } }));
  answerOf(api.ask("a", { kind: "cluster-register", cluster: { clusterId: "lives", region: "east", ...offer } }));
  world.run(5_000);
  world.answerCheck = (id) => (id === "dies" ? { kind: "refused" } : { kind: "answered", status: 200, latencyMs: 5 });
  world.island = new Set(["a"]);
  servers.stop("a", "b").boot("a", "b");
  world.run(3_000);
  servers.cutOff();
  const { incidents } = answerOf(api.ask("a", { kind: "incident-list", limit: 10 }));
  expect(incidents.flatMap(({ faults }) => faults.map(({ name }) => name))).toContain("dies");
});

test.each([
  [0, "warning"],
  [10, "critical"],
])("INC-13: after a restart with a failing check, %i failures a second give a %s incident", (failed, severity) => {
  const lab = new Lab(TWO.slice(0, 1));
  lab.world.answerCheck = () => ({ kind: "answered", status: 500, latencyMs: 5 });
  lab.serve(10, "east", { "web-east": 0 });
  lab.world.restart("east");
  while (!lab.world.hubs.get("east")?.catchUp.done(lab.world.now)) lab.world.run(500);
  lab.world.run(2_000);
  lab.serve(12, "east", { "web-east": failed });
  expect(lab.list("east")).toMatchObject([{ severity }]);
  expect(faultsOf(lab.list("east")[0])?.includes("service web")).toBe(failed > 0);
});

test("INC-19: a large catalog is searched for faults less often", () => {
  const lab = new Lab();
  const review = vi.spyOn(Recorder.prototype, "review");
  const reviewsOfFailures = (prefix: string): number => {
    review.mockClear();
    for (let i = 0; i < 30; i++) {
      lab.dead.add(`${prefix}-${i}`);
      lab.register("west", `${prefix}-${i}`);
      lab.world.run(300);
    }
    return review.mock.calls.length;
  };
  expect(reviewsOfFailures("few")).toBeGreaterThan(20);
  vi.spyOn((lab.world.hubs.get("east") as Hub).registry.catalog, "clusterCount", "get").mockReturnValue(100_000);
  expect(reviewsOfFailures("many")).toBe(3);
  review.mockRestore();
});

/** The service `api` has no site. Its cluster `api-1` is deregistered 15 s after it has failed. */
class ApiLab extends Lab {
  constructor(hubs = TWO) {
    super(hubs);
    this.add("api-1");
  }

  add(id: string, more: Partial<ClusterRegistration> = {}): void {
    this.register("west", id, { services: [{ name: "api" }], deregisterAfterMs: 15_000, ...more });
    this.world.run(2_000);
  }

  fail(id: string, forMs: number): void {
    this.dead.add(id);
    this.world.run(forMs);
  }

  plan(clusterId: string): void {
    this.do("west", { kind: "cluster-maintenance", clusterId, startsAt: this.world.now, endsAt: this.world.now + DAY });
  }

  /** Registers `api-1` and reports its health, as Consul's API does for each change of a check. */
  publish(healthy: boolean, type = "http", clusterId = "api-1"): void {
    const more = { services: [{ name: "api", healthy }], healthCheck: undefined };
    this.register("west", clusterId, {
      ...more,
      metadata: { consul: { checks: [{ type, status: healthy ? "passing" : "critical" }] } },
    });
    this.do("west", { kind: "cluster-heartbeat", clusterId, services: { api: { healthy } } });
  }

  get outage(): IncidentAnswer | undefined {
    return this.list().find(({ faults }) => faults.some(({ name }) => name.startsWith("api")));
  }

  gauges(metric = "traffic_cluster_up", at: HubId = "west", caller = ADMIN): string[] {
    return answerOf(this.api.ask(at, { kind: "metrics" }, caller))
      .gauges.filter(({ name, labels }) => name === metric && labels.service !== "web")
      .map(({ labels, value }) => [...Object.values(labels), value].join(" "));
  }
}

const DOWN = [{ state: "open", severity: "critical" }, ["default api api-1 0"]];

test.each(["a new cluster", "an operator"])("INC-14: a deregistration keeps the outage and its metric for %s", (by) => {
  const lab = new ApiLab();
  lab.fail("api-1", 30_000);
  expect(lab.api.ask("west", { kind: "cluster-get", clusterId: "api-1" }).ok).toBe(false);
  for (const hub of ["east", "west"]) lab.world.restart(hub);
  lab.world.run(10_000);
  expect([lab.outage, lab.gauges()]).toMatchObject(DOWN);
  expect(lab.gauges("traffic_cluster_up", "west", { ...ADMIN, namespaces: ["team"] })).toEqual([]);
  if (by === "an operator") lab.do("west", { kind: "incident-end", incidentId: lab.outage?.id as string });
  else lab.add("api-2");
  lab.world.run(10_000);
  expect(lab.messages.map(({ type }) => type)).toEqual(["incident.opened", "incident.ended"]);
  expect(lab.gauges()).not.toContain("default api api-1 0");
});

test("INC-14: the outage of a deregistered cluster outlasts its recorder's disk and a restart of all hubs", () => {
  const lab = new ApiLab(THREE);
  lab.fail("api-1", 30_000);
  expect(lab.outage?.recorded_by).toBe("east");
  lab.world.kill("east");
  for (const hub of ["south", "west"]) lab.world.restart(hub);
  lab.world.boot("east", EMPTY, 50);
  lab.world.run(40_000);
  expect([lab.outage, lab.gauges()]).toMatchObject(DOWN);
});

test.each([
  ["an operator removes", { kind: "cluster-remove" }, "ended"],
  ["its agent removes", { kind: "cluster-remove", byAgent: true }, "open"],
  ["an operator drains", { kind: "cluster-drain" }, "open"],
] as const)("INC-14: only retiring a service ends its outage, here when %s the dead cluster", (_, request, state) => {
  const lab = new ApiLab();
  lab.fail("api-1", 5_000);
  lab.do("west", { ...request, clusterId: "api-1" });
  lab.world.run(5_000);
  expect(lab.outage).toMatchObject({ state, severity: "critical" });
});

test("INC-14: a drained cluster does not make the outage of a deregistered one look planned", () => {
  const lab = new ApiLab();
  lab.add("api-2");
  lab.do("west", { kind: "cluster-drain", clusterId: "api-2" });
  lab.fail("api-1", 30_000);
  expect([lab.outage, lab.gauges(), lab.gauges("traffic_service_in_maintenance")]).toMatchObject([...DOWN, []]);
});

test.each([5_000, 30_000])("INC-14: a last resort in its window is a warning until it stops after %i ms", (afterMs) => {
  const lab = new ApiLab();
  lab.add("api-2");
  lab.plan("api-2");
  lab.fail("api-1", afterMs);
  expect(lab.outage).toMatchObject({ severity: "warning", impact: "Visitors of api can be served by api-2." });
  lab.fail("api-2", 5_000);
  expect([lab.outage, lab.gauges()]).toMatchObject(DOWN);
  lab.dead.delete("api-2");
  lab.world.run(10_000);
  expect(lab.outage).toMatchObject({ state: "open", severity: "warning" });
  lab.do("west", { kind: "cluster-maintenance-end", clusterId: "api-2" });
  lab.world.run(10_000);
  expect(lab.outage?.state).toBe("ended");
});

test("INC-3: the errors of a last resort in its window are critical", () => {
  const lab = new ApiLab();
  lab.plan("web-west");
  lab.fail("web-east", 5_000);
  lab.serve(4, "east", { "web-west": 10 });
  expect(lab.list()[0]).toMatchObject({ kind: "errors", severity: "critical" });
});

test("INC-2: Consul's maintenance raises no alert, and its end gets the time of an undrain", () => {
  const lab = new ApiLab();
  lab.publish(false, "maintenance");
  lab.world.run(70_000);
  expect([lab.gauges(), lab.gauges("traffic_service_in_maintenance")]).toEqual([[], ["default api 1"]]);
  lab.publish(false);
  lab.world.run(7_000);
  expect(lab.texts).toEqual([]);
  lab.world.run(5_000);
  expect([lab.outage, lab.gauges()]).toMatchObject(DOWN);
});

test("INC-2: repeated maintenance through Consul's API raises no alert while flap damping delays the return", () => {
  const lab = new ApiLab();
  for (let n = 0; n < 4; n++) {
    lab.publish(false, "maintenance");
    lab.publish(true);
  }
  lab.world.run(11_000);
  expect(lab.gauges()).toEqual(["default api api-1 0"]);
  lab.world.run(120_000);
  expect([lab.texts, lab.gauges()]).toEqual([[], ["default api api-1 1"]]);
});

test("INC-2: a change of a Consul check neither begins nor ends the time for a start", () => {
  const lab = new ApiLab();
  for (const _ of [1, 2]) {
    lab.publish(false, "http", "api-new");
    lab.world.run(5_000);
  }
  expect(lab.texts).toEqual([]);
  for (const _ of [1, 2]) lab.publish(false);
  lab.world.run(2_000);
  expect(faultsOf(lab.outage)).toEqual(["cluster api-1", "service api"]);
});

test("INC-2: the metrics tell a shutdown from a failure, and a hub that has left reports nothing about others", () => {
  const lab = new ApiLab(THREE);
  lab.do("south", { kind: "shutdown" });
  lab.world.run(10_000);
  lab.world.kill("west");
  lab.world.run(10_000);
  expect(lab.gauges("federation_planned_stop", "east")).toEqual(["south south 1", "south  1"]);
  for (const name of ["traffic_cluster_up", "consensus_has_quorum"]) expect(lab.gauges(name, "south")).toEqual([]);
});

test("INC-14: abandoned services leave room for the incident of a new outage", () => {
  const lab = new Lab(THREE);
  for (let n = 0; n < 200; n++) {
    lab.dead.add(`job-${n}`);
    lab.register(THREE[n % 3]?.id as string, `job-${n}`, { namespace: `team-${n}`, deregisterAfterMs: 10_000 });
  }
  lab.world.run(25_000);
  expect(answerOf(lab.api.ask("east", { kind: "incident-list", state: "open", limit: 500 })).incidents).toHaveLength(
    192,
  );
});

test.each(["refused", "timeout", "silent"] as const)("INC-14: registering a dead cluster ends nothing (%s)", (kind) => {
  const lab = new ApiLab();
  const { answerCheck } = lab.world;
  const more = { services: [{ name: "api" }], ...(kind === "silent" && { healthCheck: undefined, ttlMs: 5_000 }) };
  lab.fail("api-1", 30_000);
  if (kind === "timeout")
    lab.world.answerCheck = (id, ...rest) => (id === "api-1" ? { kind } : answerCheck(id, ...rest));
  // The third registration finds the second one still in the catalog.
  for (const pauseMs of [40_000, 10_000, 40_000]) {
    lab.register("west", "api-1", { ...more, deregisterAfterMs: 15_000 });
    lab.world.run(100);
    expect(lab.gauges()).toEqual(DOWN[1]);
    lab.world.run(pauseMs);
  }
  expect(lab.messages.map(({ type }) => type)).toEqual(["incident.opened"]);
  lab.dead.clear();
  lab.world.answerCheck = answerCheck;
  lab.register("west", "api-1", more);
  for (let n = 0; n < 6; n++) {
    lab.world.run(2_000);
    lab.do("west", { kind: "cluster-heartbeat", clusterId: "api-1" });
  }
  expect([lab.outage?.state, lab.gauges()]).toEqual(["ended", ["default api api-1 1"]]);
});

test("INC-13: neither an alert nor a metric plays down the clusters of a hub that is away", () => {
  const lab = new ApiLab();
  lab.register("east", "api-2", { services: [{ name: "api" }] });
  lab.do("east", { kind: "cluster-drain", clusterId: "api-2" });
  lab.world.kill("west");
  lab.world.restart("east");
  lab.world.run(70_000);
  expect.soft(lab.list("east")[0]?.impact).toMatch(/^MPREG cannot tell which clusters are affected/);
  expect(lab.gauges("traffic_service_in_maintenance", "east")).toEqual([]);
});

test.each(["", "web-west"])("INC-3: errors at the cluster '%s' are critical while records are missing", (id) => {
  const lab = new Lab();
  lab.do("east", { kind: "cluster-drain", clusterId: "web-east" });
  lab.world.kill("west");
  lab.world.restart("east");
  lab.world.run(70_000);
  lab.serve(5, "east", { [id]: 10 });
  expect(lab.list("east")[0]).toMatchObject({ kind: "errors", severity: "critical" });
  lab.serve(90, "east", { "web-west": 0 });
  expect(lab.list("east")[0]?.resolution).toMatch(/^The errors of the service web ended after [^,]*$/);
});

test("INC-14: another dead cluster does not make an outage a warning", () => {
  const lab = new ApiLab();
  lab.add("api-1", { deregisterAfterMs: DAY });
  lab.fail("api-1", 20_000);
  lab.dead.add("api-2");
  lab.add("api-2");
  lab.world.run(10_000);
  expect(lab.messages.map(({ type }) => type)).toEqual(["incident.opened"]);
});

test("INC-2: a service is not in maintenance while it has a healthy cluster that no hub vouches for", () => {
  const lab = new ApiLab();
  lab.register("east", "api-2", { services: [{ name: "api" }] });
  lab.do("east", { kind: "cluster-drain", clusterId: "api-2" });
  lab.add("api-1", { healthCheck: undefined, ttlMs: 60_000 });
  lab.world.kill("west");
  lab.fail("api-1", 10_000);
  for (const name of ["traffic_cluster_up", "traffic_service_in_maintenance"])
    expect(lab.gauges(name, "east")).toEqual([]);
});

test("INC-14: an active cluster that stops in its window is an outage if its standby has died", () => {
  const lab = new ApiLab();
  lab.declare({}, [service("web", [], { failover: "single_active" })]);
  lab.world.run(15_000);
  const active = lab.world.hubs.get("east")?.features.view.active.of("default", "web")?.cluster_id ?? "";
  const startsAt = lab.world.now + 60_000;
  lab.do("east", { kind: "cluster-maintenance", clusterId: active, startsAt, endsAt: startsAt + DAY });
  lab.fail(active === "web-east" ? "web-west" : "web-east", 65_000);
  lab.fail(active, 10_000);
  expect(lab.list()).toMatchObject([{ state: "open", severity: "critical" }]);
});

type Result = "served" | "failed" | "unanswered";

/** The service `api` is only registered, and is visited through `mpreg.fetch` at the hub that is not the recorder. */
class FetchLab extends ApiLab {
  #batches = 0;

  /** Sends one request a second to each cluster, as an edge reports it. The cluster "" stands for no cluster. */
  fetch(seconds: number, results: Record<string, Result>, more: Partial<Series> = {}): void {
    for (let second = 0; second < seconds; second++) {
      const { now } = this.world;
      const all = Object.entries(results).map(([cluster, result]) => {
        const series = { namespace: "default", service: "api", site: "", cluster, isVisit: true, ...more };
        const row = { ...noFigures(), ...series, at: now };
        const id = hash32(`${cluster} ${now}`);
        const ms = result === "unanswered" ? 9_000 : 5;
        addResponse(row, result === "failed" ? 500 : 200, ms, "DE");
        const request = { id, at: now, visitor: id, page: id, kind: 1, isDocument: true, isRepeat: false };
        const endpoint = hash32(`https://${cluster}.example`);
        const { namespace, service } = series;
        return {
          row,
          samples: series.isVisit ? [{ namespace, service, cluster, endpoint, ...request, result, ms }] : [],
        };
      });
      this.report(
        all.map(({ row }) => row),
        all.flatMap(({ samples }) => samples),
      );
      this.world.run(1_000);
    }
  }

  report(rows: readonly TrafficRow[], samples: readonly Sample[] = [], at: HubId = "west"): void {
    const traffic = { sender: "edge", number: ++this.#batches, rows, samples };
    const nothing = { counts: { counters: [], histograms: [] }, decisions: [], mirror: null, revokedDigest: null };
    this.api.send(at, { kind: "edge-sync", ...nothing, traffic });
  }

  remove(clusterId: string, more: { byAgent?: true } = {}): void {
    this.do("west", { kind: "cluster-remove", clusterId, ...more });
  }

  /** Lets time pass in jumps, because simulating each second of it takes long. */
  wait(ms: number): void {
    this.world.stepClock(ms);
    this.world.run(20_000);
  }

  sickAt(hub: HubId, clusterId: string): unknown {
    return answerOf(this.api.ask(hub, { kind: "cluster-get", clusterId })).sick_endpoints;
  }

  get visitWrites(): number {
    const effects = this.world.trace.flatMap((step) => (step.hub === "west" ? step.effects : []));
    return effects.filter((effect) => JSON.stringify(effect).includes('"key":"visits"')).length;
  }
}

test("INC-21: every hub and an alert say which registered copy has lost its visitors, and why", () => {
  const lab = new FetchLab(THREE);
  lab.add("api-2");
  const began = lab.world.now;
  lab.fetch(20, { "api-1": "unanswered", "api-2": "served" });
  expect(lab.texts).toEqual([
    expect.stringMatching(
      /^An endpoint of cluster api-1 lost the visitors of api \(\d+ of \d+ sampled requests were slow or got no response at https:\/\/api-1\.example\)\. Visitors of api can be served by api-2\.$/,
    ),
  ]);
  for (const hub of ["east", "west", "south"]) {
    const [sick] = lab.sickAt(hub, "api-1") as SickEndpointAnswer[];
    expect(sick).toMatchObject({ service: "api", url: "https://api-1.example", ejected: true, seen_by: "west" });
    expect(sick?.reason).toMatch(/sampled requests were slow/);
    expect(Date.parse(sick?.since_at ?? "") - began).toBeLessThan(3_000);
    expect(lab.sickAt(hub, "api-2")).toBeUndefined();
  }
  const listed = (caller: Caller): string[] =>
    answerOf(lab.api.ask("south", { kind: "cluster-list", endpoints: "sick" }, caller)).clusters.flatMap(
      ({ cluster_id, sick_endpoints }) => (sick_endpoints ? cluster_id : "without evidence"),
    );
  expect([listed(ADMIN), listed({ ...ADMIN, namespaces: ["team"] })]).toEqual([["api-1"], []]);
  const searched = answerOf(lab.api.ask("south", { kind: "cluster-list", search: "Lost visitors" })).clusters;
  expect(searched.map(({ cluster_id }) => cluster_id)).toEqual(["api-1"]);
  lab.fetch(40, { "api-1": "served", "api-2": "served" });
  expect(lab.texts.slice(1)).toEqual([expect.stringMatching(/^Cluster api-1 recovered after/)]);
  expect([lab.sickAt("east", "api-1"), listed(ADMIN)]).toEqual([undefined, []]);
});

test("INC-21: the only copy of a registered service is shown as one that keeps its visitors", () => {
  const lab = new FetchLab();
  lab.fetch(30, { "api-1": "unanswered" });
  expect(lab.sickAt("east", "api-1")).toMatchObject([{ service: "api", ejected: false }]);
  expect(lab.texts).toEqual([expect.stringMatching(/^Service api went down, with errors at cluster api-1 \(\d+ of/)]);
});

test("INC-21: a copy that loses the visitors of a second service stays one alert, and its incident names both", () => {
  const lab = new FetchLab();
  for (const id of ["api-1", "api-2"]) lab.add(id, { services: [{ name: "api" }, { name: "pay" }] });
  for (const service of ["api", "pay"]) lab.fetch(20, { "api-1": "unanswered", "api-2": "served" }, { service });
  expect(lab.texts).toEqual([expect.stringContaining("api-1 lost the visitors of api (")]);
  expect(lab.list()[0]?.summary).toContain("api-1 lost the visitors of api and pay (");
  expect(lab.list()).toMatchObject([{ services: [{ name: "api" }, { name: "pay" }] }]);
});

test.each([
  ["only visitors use it", true, "warning"],
  ["callers of plain /proxy still get its errors", false, "critical"],
])("INC-3: the incident about an ejected copy without a site, if %s", (_, isVisit, severity) => {
  const lab = new FetchLab();
  lab.add("api-2");
  lab.fetch(20, { "api-1": "failed", "api-2": "served" });
  expect(lab.sickAt("east", "api-1")).toMatchObject([{ ejected: true }]);
  lab.fetch(30, { "api-1": "failed", "api-2": "served" }, { isVisit });
  expect(lab.list()).toMatchObject([{ state: "open", severity }]);
});

test("INC-13: a registered service whose checks time out is only a warning while its visitors are served", () => {
  const lab = new FetchLab();
  lab.add("api-1", { deregisterAfterMs: 0 });
  lab.fetch(2, { "api-1": "served" });
  const { answerCheck } = lab.world;
  lab.world.answerCheck = (id, url) => (id === "api-1" ? { kind: "timeout" } : answerCheck(id, url));
  lab.fetch(15, { "api-1": "served" });
  expect(lab.messages.map(({ type }) => type)).toEqual(["incident.opened"]);
  expect(lab.outage).toMatchObject({ severity: "warning", visitors_affected: false });
  lab.fetch(4, { "": "failed" });
  expect(lab.outage).toMatchObject({ severity: "critical", visitors_affected: true });
});

test.each([
  ["an operator removes", (lab: FetchLab) => lab.remove("api-1")],
  ["its agent removes", (lab: FetchLab) => lab.remove("api-1", { byAgent: true })],
  ["a registration renames", (lab: FetchLab) => lab.add("api-1", { services: [{ name: "other" }] })],
])("INC-20: a visited service is an outage until it returns, when %s its last healthy cluster", (_, leave) => {
  const lab = new FetchLab();
  lab.fetch(2, { "api-1": "served" });
  leave(lab);
  lab.world.run(12_000);
  expect(lab.texts).toEqual([
    expect.stringMatching(
      /^Service api had no healthy cluster left \(none is registered, and it had visitors at \S+\)\. Visitors of api get errors, .* If the service was retired on purpose, end this incident\.$/,
    ),
  ]);
  lab.wait(2 * RECENT_MS);
  for (const hub of ["east", "west"]) lab.world.restart(hub);
  lab.world.run(10_000);
  expect(lab.outage).toMatchObject({ state: "open", severity: "critical", faults: [{ has_vanished: true }] });
  lab.add("api-2");
  lab.world.run(12_000);
  expect(lab.texts.at(-1)).toMatch(/^Service api recovered after .* Their requests were not counted\.$/);
});

test("INC-20: a service that vanishes is an outage for the callers of plain /proxy too, who are no visitors", () => {
  const lab = new FetchLab();
  lab.fetch(2, { "api-1": "served" }, { isVisit: false });
  expect(lab.world.hubs.get("east")?.features.view.traffic.visits.has("default", "api", lab.world.now)).toBe(false);
  lab.remove("api-1");
  lab.world.run(12_000);
  expect(lab.outage).toMatchObject({ state: "open", severity: "critical" });
});

test("INC-3: a drained last copy opens an incident once it fails visitors, and that lasts until it serves them", () => {
  const lab = new FetchLab();
  lab.fetch(2, { "api-1": "served" });
  lab.do("west", { kind: "cluster-drain", clusterId: "api-1" });
  lab.world.run(15_000);
  expect(lab.list()).toEqual([]);
  lab.fetch(8, { "": "failed" });
  expect(lab.texts).toEqual([expect.stringMatching(/no cluster is in service\)\. Visitors of api get errors/)]);
  lab.world.run(15_000);
  expect(lab.list()).toMatchObject([{ state: "open", severity: "critical" }]);
  lab.do("west", { kind: "cluster-undrain", clusterId: "api-1" });
  lab.fetch(45, { "api-1": "served" });
  expect(lab.list()).toMatchObject([{ state: "ended", faults: [{ outcome: "recovered" }] }]);
});

const OF_VERIFY = "mpreg-verify-5f2c91aa-cluster";

test.each([
  ["is removed after a request", (lab: FetchLab) => lab.remove(OF_VERIFY)],
  ["fails its check", (lab: FetchLab) => lab.fail(OF_VERIFY, 5_000)],
  ["fails its requests", (lab: FetchLab) => lab.fetch(10, { [OF_VERIFY]: "failed" }, { service: OF_VERIFY })],
])("INC-2: a cluster of mpreg verify that %s opens no incident", (_, end) => {
  const lab = new FetchLab();
  lab.add(OF_VERIFY, { services: [{ name: OF_VERIFY }] });
  lab.fetch(2, { [OF_VERIFY]: "served" }, { service: OF_VERIFY, isVisit: false });
  end(lab);
  lab.world.run(12_000);
  expect([lab.list(), lab.texts]).toEqual([[], []]);
});

test("INC-2: a service whose name only begins like those of mpreg verify opens an incident", () => {
  const lab = new FetchLab();
  lab.add("mailer", { services: [{ name: "mpreg-verify-email" }] });
  lab.fetch(2, { mailer: "served" }, { service: "mpreg-verify-email" });
  lab.fail("mailer", 5_000);
  lab.world.run(12_000);
  expect(lab.list()).toMatchObject([{ state: "open" }]);
});

test("INC-2: the incident that mpreg verify of 0.6.0 has left ends by itself", () => {
  const lab = new FetchLab();
  lab.add(OF_VERIFY, { services: [{ name: OF_VERIFY }] });
  lab.fetch(2, { [OF_VERIFY]: "served" }, { service: OF_VERIFY, isVisit: false });
  const { startsWith } = String.prototype;
  const ofOlderHub = vi.spyOn(String.prototype, "startsWith").mockImplementation(function (this: string, ...given) {
    return given[0] !== "mpreg-verify-" && startsWith.apply(this, given);
  });
  lab.remove(OF_VERIFY);
  lab.world.run(12_000);
  ofOlderHub.mockRestore();
  expect(lab.list()).toMatchObject([{ state: "open" }]);
  for (const hub of ["east", "west"]) lab.world.restart(hub);
  lab.world.run(15_000);
  expect(lab.list()).toMatchObject([{ state: "ended", faults: [{ outcome: "removed" }] }]);
});

test("INC-20: the outage of a visited service outlasts an operator's removal of its dead cluster", () => {
  const lab = new FetchLab();
  lab.fetch(2, { "api-1": "served" });
  lab.fail("api-1", 5_000);
  lab.remove("api-1");
  lab.world.run(5_000);
  lab.wait(RECENT_MS);
  expect(lab.outage).toMatchObject({ state: "open", severity: "critical" });
  expect(lab.list().filter(({ kind }) => kind !== "region")).toHaveLength(1);
});

test("INC-20, TRAFFIC-21: visits outlast a restart of all hubs, and so does the end of their incident", () => {
  const lab = new FetchLab();
  const restart = (): void => {
    for (const hub of ["east", "west"]) lab.world.restart(hub);
    lab.world.run(15_000);
  };
  lab.fetch(2, { "api-1": "served" });
  restart();
  expect(lab.outage).toBeUndefined();
  lab.remove("api-1");
  lab.world.run(12_000);
  lab.do("west", { kind: "incident-end", incidentId: lab.outage?.id as string });
  lab.world.run(15_000);
  restart();
  expect(lab.list()).toMatchObject([{ state: "ended", faults: [{ outcome: "dismissed" }] }]);
});

test.each([
  ["was visited in another namespace", (lab: FetchLab) => lab.fetch(2, { "": "served" }, { namespace: "team" })],
  [
    "was visited long ago",
    (lab: FetchLab) => {
      lab.fetch(2, { "api-1": "served" });
      lab.wait(RECENT_MS);
    },
  ],
])("INC-20: removing a service that %s opens nothing", (_, use) => {
  const lab = new FetchLab();
  use(lab);
  lab.remove("api-1");
  lab.world.run(20_000);
  expect(lab.list().filter(({ kind }) => kind === "service")).toEqual([]);
});

test("INC-20: a successor that registers within 10 s prevents the incident", () => {
  const lab = new FetchLab();
  lab.fetch(2, { "api-1": "served" });
  lab.remove("api-1", { byAgent: true });
  lab.world.run(8_000);
  lab.add("api-2");
  lab.world.run(20_000);
  expect(lab.list()).toEqual([]);
  lab.remove("api-2");
  lab.world.run(12_000);
  expect(lab.outage).toMatchObject({ state: "open" });
});

test("TRAFFIC-21: visits cost one write in five minutes, and none without traffic or for invented names", () => {
  const lab = new FetchLab();
  for (let n = 0; n < 5; n++) lab.fetch(1, { "": "served" }, { service: `invented-${n}` });
  expect(lab.visitWrites).toBe(0);
  lab.fetch(20, { "api-1": "served" });
  expect(lab.visitWrites).toBe(1);
  lab.wait(300_000);
  lab.fetch(5, { "api-1": "served" });
  lab.wait(2 * RECENT_MS);
  expect([lab.visitWrites, lab.outage]).toEqual([2, undefined]);
});

test("TRAFFIC-21: the visited services of one namespace do not displace those of another", () => {
  const lab = new FetchLab();
  lab.fetch(2, { "api-1": "served" });
  const row = { ...noFigures(), at: lab.world.now, namespace: "team", site: "", cluster: "team-1", isVisit: true };
  lab.report(Array.from({ length: 1_000 }, (_, n) => ({ ...row, service: `${n}`.padEnd(100, "-") })));
  lab.world.run(2_000);
  const visited = lab.world.hubs.get("east")?.features.view.traffic.visits.all(lab.world.now) ?? [];
  expect(visited.length).toBeGreaterThan(100);
  expect(visited.length).toBeLessThanOrEqual(MAX_VISITED);
  expect(visited).toContainEqual(expect.objectContaining({ namespace: "default", service: "api" }));
});

const namesOf = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, n) => `${prefix}-${n}`);

/** The recorder gets its verdicts from the test, so that each test decides when they become known. */
class FleetLab extends Lab {
  readonly #sick = vi.spyOn((this.world.hubs.get("east") as Hub).features.view.passiveHealth, "sick", "get");
  #verdicts: SickEndpoint[] = [];

  constructor() {
    super(THREE);
  }

  add(region: string, id: string, services: readonly string[], endpoints = 1, namespace = "default"): void {
    this.register(region, id, {
      namespace,
      services: services.map((name) => ({ name })),
      endpoints: namesOf(id, endpoints).map((host) => ({ url: `https://${host}.example` })),
    });
  }

  /** Reports ten failed requests a second for two seconds. */
  fail(clusterId: string, service: string, namespace = "default"): void {
    const row = { namespace, service, clusterId, requests: 10, failed: 10, failovers: 0 };
    for (const _ of [1, 2]) {
      this.world.act("east", (hub, { now }) => hub.features.view.incidents.counted([row], now));
      this.world.run(1_000);
    }
  }

  /** Finds every endpoint of the cluster sick, for one service or for all. */
  judge(clusterId: string, isEjected: boolean, only?: string): void {
    const { record } = (this.world.hubs.get("east") as Hub).registry.catalog.cluster(clusterId) as ClusterView;
    const finding = { namespace: record.namespace, clusterId, since: this.world.now, hubId: "east", isEjected };
    const fresh = record.services
      .filter(({ name }) => name === (only ?? name))
      .flatMap(({ name }) =>
        record.endpoints.map(({ url }) => ({ ...finding, service: name, url, detail: "7 failed" })),
      );
    this.#verdicts = [...this.#verdicts, ...fresh];
    this.#sick.mockReturnValue(this.#verdicts);
    this.world.run(1_000);
  }

  repair(): void {
    this.#sick.mockReturnValue([]);
    this.dead.clear();
    this.world.run(12_000);
  }

  get types(): string[] {
    return this.messages.map(({ type }) => type);
  }

  get largestRecord(): number {
    const stored = storedAfter(this.world.trace.flatMap(({ hub, effects }) => (hub === "east" ? effects : [])));
    return Math.max(...Array.from(stored.records.values(), ({ length }) => length));
  }
}

const ONE_ALERT = ["incident.opened", "incident.ended"];

test("INC-21: the ejection of a copy with 24 endpoints and 30 services is one alert, which gives both numbers", () => {
  const lab = new FleetLab();
  lab.add("west", "eu", namesOf("s", 30), 24);
  lab.add("east", "us", namesOf("s", 30));
  lab.world.run(2_000);
  lab.judge("eu", true);
  expect(lab.texts).toEqual([
    "24 endpoints of cluster eu lost the visitors of s-0, s-1, s-2 and at least 27 more (7 failed at https://eu-0.example). Visitors of s-0, s-1, s-2 and at least 27 more can be served by other clusters.",
  ]);
  expect(answerOf(lab.api.ask("west", { kind: "incident-list", service: "s-29", limit: 9 })).incidents).toHaveLength(1);
  lab.repair();
  expect(lab.types).toEqual(ONE_ALERT);
});

test("INC-6: a copy whose 30 services fail and are ejected one after the other is one alert", () => {
  const lab = new FleetLab();
  for (const region of ["west", "east"]) lab.add(region, `app-${region}`, namesOf("s", 30));
  lab.world.run(2_000);
  for (const name of namesOf("s", 30)) {
    lab.fail("app-west", name);
    lab.judge("app-west", true, name);
  }
  expect(lab.list()).toMatchObject([{ state: "open", severity: "warning" }]);
  lab.repair();
  expect(lab.types).toEqual(ONE_ALERT);
});

test("INC-6: the only copy of 30 services fails them one after the other, which is one alert", () => {
  const lab = new FleetLab();
  lab.add("west", "only", namesOf("s", 30), 4);
  lab.world.run(2_000);
  lab.fail("only", "s-0");
  for (const name of namesOf("s", 30)) lab.judge("only", false, name);
  expect(lab.types).toEqual(["incident.opened"]);
  expect(lab.list()).toMatchObject([{ severity: "critical", impact: expect.stringContaining("no healthy cluster") }]);
});

test("INC-5: errors, verdicts and failed checks at 40 copies of a region over two minutes are one alert", () => {
  const lab = new FleetLab();
  const ids = namesOf("c".repeat(40), 40);
  for (const id of ids) lab.add("west", id, ["web", ...namesOf("s", 3)]);
  lab.add("east", "us", namesOf("s", 3));
  lab.world.run(2_000);
  for (const [n, id] of ids.entries()) {
    if (n % 3 === 0) lab.fail(id, "web");
    if (n % 3 === 1) lab.dead.add(id);
    else lab.judge(id, true);
    lab.world.run(2_000);
  }
  expect(lab.list()).toMatchObject([{ state: "open" }]);
  expect(lab.list()[0]?.unlisted_faults).toBeGreaterThan(0);
  expect(lab.largestRecord).toBeLessThan(MAX_RECORD_BYTES);
  lab.repair();
  expect(lab.types).toEqual(ONE_ALERT);
});

test("INC-15: ending an incident also ends the faults that its report does not list", () => {
  const lab = new FleetLab();
  const ids = namesOf("c".repeat(100), 20);
  for (const id of ids) lab.add("west", id, ["web"]);
  lab.world.run(2_000);
  for (const id of ids) lab.dead.add(id);
  lab.world.run(5_000);
  expect(lab.list()[0]?.unlisted_faults).toBeGreaterThan(0);
  lab.do("west", { kind: "incident-end", incidentId: lab.list()[0]?.id as string });
  lab.world.run(5_000);
  expect(lab.types).toEqual(ONE_ALERT);
});

test("INC-6: twelve copies of a region that die one by one are one alert, which names a copy elsewhere", () => {
  const lab = new FleetLab();
  for (const id of namesOf("eu", 12)) lab.add("west", id, ["web"]);
  lab.world.run(2_000);
  for (const id of namesOf("eu", 12)) {
    lab.dead.add(id);
    lab.world.run(4_000);
  }
  expect(lab.texts).toEqual([
    expect.stringMatching(/^Cluster eu-0 failed .* can be served by web-east or web-south\.$/),
  ]);
});

test("INC-5: twelve copies of a region that fail twelve services stop opening incidents at the third", () => {
  const lab = new FleetLab();
  for (const id of namesOf("eu", 12)) lab.add("west", id, [id]);
  lab.add("east", "us", namesOf("eu", 12));
  lab.world.run(2_000);
  for (const id of namesOf("eu", 12)) lab.fail(id, id);
  expect(lab.types).toEqual(["incident.opened", "incident.opened"]);
});

test.each([
  ["another service in another region", "south", "other", "default", 0],
  ["another service in the same region", "west", "other", "default", 0],
  ["the same service in the same region much later", "west", "web", "default", 130_000],
  ["another namespace", "west", "web", "team", 0],
])("INC-5: a fault of %s is an alert of its own", (_, region, name, namespace, pauseMs) => {
  const lab = new FleetLab();
  lab.add(region, "second", [name], 1, namespace);
  lab.world.run(2_000);
  lab.fail("web-west", "web");
  lab.judge("web-west", true);
  lab.world.run(pauseMs);
  lab.fail("second", name, namespace);
  expect(lab.list()).toMatchObject([{ state: "open" }, { state: "open" }]);
  expect(lab.types).toEqual(Array(namespace === "default" ? 2 : 1).fill("incident.opened"));
});

test("INC-6: a second service that loses its only copy is announced, but a third one is not", () => {
  const lab = new FleetLab();
  for (const id of namesOf("only", 3)) lab.add("west", id, [id]);
  lab.world.run(2_000);
  for (const id of namesOf("only", 3)) {
    lab.dead.add(id);
    lab.world.run(3_000);
  }
  expect(lab.types).toEqual(["incident.opened", "incident.worsened"]);
  expect(lab.texts[1]).toContain("Visitors of only-0 and only-1 get errors");
});

test("INC-3: a route that fails everywhere is one alert, which names no copy and claims no outage", () => {
  const lab = new Lab(THREE);
  lab.serve(15, "west", { "web-west": 3 });
  lab.serve(15, "east", { "web-east": 3, "web-south": 3 });
  expect(lab.texts).toEqual([
    expect.stringMatching(/^Errors of the service web rose \(at least [\w ]+\)\. Some visitors of web get errors\.$/),
  ]);
  expect(lab.list()).toMatchObject([{ faults: [{ cluster_id: null }] }]);
  expect(lab.list()[0]?.traffic.failed).toBeGreaterThan(100);
});

test("INC-6: an alert that names no copy is followed by one notice, when the first copy loses its visitors", () => {
  const lab = new FleetLab();
  lab.add("west", "web-next", ["web"]);
  lab.serve(15, "west", { "web-west": 3 });
  // Errors alone may be those of a tenant that fails wherever it goes.
  lab.serve(2, "east", { "web-next": 10 });
  lab.world.run(3_000);
  expect(lab.texts).toEqual([expect.not.stringContaining("cluster")]);
  lab.judge("web-west", true);
  lab.world.run(3_000);
  lab.judge("web-next", true);
  lab.world.run(3_000);
  expect(lab.types).toEqual(["incident.opened", "notice"]);
  expect(lab.texts[1]).toMatch(/at clusters .*web-west/);
});

test("INC-3: slow responses and 404s open no incident", () => {
  const lab = new FetchLab();
  for (let second = 0; second < 30; second++) {
    const series = { namespace: "default", service: "api", site: "", cluster: "api-1", isVisit: true };
    const row = { ...noFigures(), ...series, at: lab.world.now };
    for (let n = 0; n < 5; n++) addResponse(row, n < 3 ? 404 : 200, n < 3 ? 5 : 20_000, "DE");
    lab.report([row]);
    lab.world.run(1_000);
  }
  expect(lab.list()).toEqual([]);
});

const EU = [{ name: "jurisdiction", values: ["eu"] }];

/** The tenants with the jurisdiction `eu` may use only `api-eu`. Other visitors may also use `api-1`. */
class TenantLab extends FetchLab {
  constructor() {
    super();
    this.add("api-eu", { jurisdiction: "eu", deregisterAfterMs: 0 });
    this.fetch(2, { "api-1": "served", "api-eu": "served" });
    for (const filter of [[], EU]) this.arrive(filter, true);
  }

  /** Reports three visitors with the filter. */
  arrive(filter: VisitorFilter, isServed: boolean): void {
    const report = {
      namespace: "default",
      service: "api",
      filter,
      visitors: [1, 2, 3],
      isServed,
      hasFailed: !isServed,
    };
    this.world.act("west", (hub, { now }) => hub.features.view.traffic.filters.count([report], now));
    this.world.run(2_000);
  }

  get types(): string[] {
    return this.messages.map(({ type }) => type);
  }
}

const EU_IS_DOWN = "Visitors of api with jurisdiction eu get errors, because no healthy cluster is left to serve them.";

test.each([
  ["is dead", (lab: TenantLab) => lab.fail("api-eu", 5_000)],
  ["hangs", (lab: TenantLab) => lab.fetch(50, { "api-eu": "unanswered", "api-1": "served" })],
  ["answers 500", (lab: TenantLab) => lab.fetch(50, { "api-eu": "failed", "api-1": "served" })],
  [
    "is drained",
    (lab: TenantLab) => {
      lab.do("west", { kind: "cluster-drain", clusterId: "api-eu" });
      lab.world.run(3_000);
      expect(lab.list()).toEqual([]);
      lab.arrive(EU, false);
    },
  ],
])("INC-22: one critical alert names the filter whose only copy %s, and ends when it serves again", (_, harm) => {
  const lab = new TenantLab();
  harm(lab);
  expect(lab.list()).toMatchObject([{ state: "open", severity: "critical", impact: EU_IS_DOWN }]);
  expect(lab.texts).toEqual([expect.stringContaining("Visitors of api with jurisdiction eu get errors")]);
  lab.dead.clear();
  lab.do("west", { kind: "cluster-undrain", clusterId: "api-eu" });
  lab.fetch(45, { "api-eu": "served", "api-1": "served" });
  expect(lab.types).toEqual(ONE_ALERT);
});

test("INC-22: the outage of a filter outlasts its copy's removal, and the loss of all copies is announced", () => {
  const lab = new TenantLab();
  lab.fail("api-eu", 5_000);
  lab.remove("api-eu");
  lab.wait(RECENT_MS);
  expect(lab.outage).toMatchObject({ state: "open", impact: EU_IS_DOWN });
  lab.messages.length = 0;
  lab.fail("api-1", 5_000);
  expect(lab.texts).toContainEqual(expect.stringContaining("Visitors of api get errors"));
});

test("INC-22: a second filter that loses its copy later is a critical alert of its own", () => {
  const lab = new TenantLab();
  lab.add("api-uk", { jurisdiction: "uk" });
  lab.arrive([{ name: "jurisdiction", values: ["uk"] }], true);
  lab.fail("api-eu", 130_000);
  lab.fail("api-uk", 5_000);
  expect(lab.list()).toMatchObject([
    { severity: "critical", impact: EU_IS_DOWN.replace("eu", "uk") },
    { severity: "critical", impact: EU_IS_DOWN },
  ]);
  expect(lab.types).toEqual(["incident.opened", "incident.opened"]);
});

test("INC-22: an alert names only copies that the visitors of the failed one may use", () => {
  const lab = new TenantLab();
  lab.add("api-eu-2", { jurisdiction: "eu" });
  lab.fail("api-eu", 5_000);
  expect(lab.list()).toMatchObject([{ severity: "warning", impact: "Visitors of api can be served by api-eu-2." }]);
});

test("INC-22: neither a mistyped tag nor a retired filter opens an incident", () => {
  const lab = new TenantLab();
  lab.remove("api-eu");
  lab.arrive([{ name: "tags", values: ["glod"] }], false);
  lab.fetch(10, { "": "failed" }, { isSteered: true });
  lab.world.run(15_000);
  expect(lab.list()).toEqual([]);
});

test("INC-22: the alert about a late visit with a retired filter says how to end it, and then it stays ended", () => {
  const lab = new TenantLab();
  lab.remove("api-eu");
  lab.arrive(EU, false);
  lab.world.run(3_000);
  expect(lab.texts).toEqual([expect.stringContaining("If the filter was retired on purpose, end this incident.")]);
  lab.do("west", { kind: "incident-end", incidentId: lab.list()[0]?.id as string });
  lab.wait(RECENT_MS);
  expect(lab.types).toEqual(ONE_ALERT);
});

test("INC-22: a filter whose last resort serves is no outage, until it fails beside a copy that serves others", () => {
  const lab = new TenantLab();
  const { answerCheck } = lab.world;
  lab.world.answerCheck = (id, url) => (id === "api-eu" ? { kind: "timeout" } : answerCheck(id, url));
  lab.fetch(20, { "api-eu": "served", "api-1": "served" });
  expect(lab.texts).toEqual([
    expect.stringMatching(/ Visitors of api can be served by clusters that their filters allow\.$/),
  ]);
  lab.fetch(5, { "api-eu": "failed", "api-1": "served" });
  expect(lab.list()).toMatchObject([{ severity: "critical", impact: EU_IS_DOWN }]);
});

test("INC-22: a copy that no hub can reach is no longer an outage once it has served visitors as the last resort", () => {
  const lab = new FetchLab();
  lab.add("api-1", { deregisterAfterMs: 0 });
  lab.fetch(2, { "api-1": "served" });
  lab.dead.add("api-1");
  lab.fetch(5, { "api-1": "served" });
  expect(lab.outage).toMatchObject({ severity: "critical" });
  lab.fetch(20, { "api-1": "served" });
  expect(lab.outage).toMatchObject({ severity: "warning", impact: expect.stringContaining("last resort api-1") });
});
