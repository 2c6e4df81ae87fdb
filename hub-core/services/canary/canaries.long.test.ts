import { expect, test } from "vitest";
import { Applier, answerOf, cluster, declaration, service } from "../../apply/sites.test-helper.ts";
import type { Caller } from "../../base/caller.ts";
import type { Reply } from "../../base/problem.ts";
import type { HubId } from "../../base/types.ts";
import { plainQuestion } from "../../catalog/routing/testing/question.ts";
import type { Hub } from "../../hub/hub.ts";
import { EMPTY, HubWorld, type WorldHub } from "../../hub/hub-world.test-helper.ts";
import type { Canary } from "../canary/answers.ts";
import { TrafficOutbox } from "../traffic/batches.ts";
import { noFigures } from "../traffic/figures.ts";
import type { Sample } from "../traffic/samples.ts";
import { cohortOf } from "./marks.ts";
import { CANARY_SLOTS } from "./records.ts";

const TWO: readonly WorldHub[] = [
  { id: "east", region: "east", tier: "global", parent: null },
  { id: "west", region: "west", tier: "regional", parent: "east" },
];
const WEB = { namespace: "default", service: "web" };
const PLAN = { steps: [10, 50, 100], everyMs: 3_000, minRequests: 20, slowMs: null };
const ADA: Caller = { subject: "ada", role: "operator", tokenId: null, issuedAt: 0, trace: null, requestId: "r" };
const DAY = 86_400_000;

const codeOf = (reply: Reply): string => (reply.ok ? "ok" : reply.problem.code);

/** Visits that are reported together. The `part` of the split, in percent, decides which version gets them. */
interface Visits {
  readonly part: number;
  readonly count?: number;
  readonly method?: string;
  readonly key?: string | undefined;
  /** The versions that answer them with 500. */
  readonly failsAt?: string;
  readonly tookMs?: number;
  readonly isSteered?: boolean;
  readonly hub?: HubId;
}

/** The cluster `web-N` has version N. */
class Lab {
  readonly world: HubWorld;
  readonly api: Applier;
  #calls = 0;

  constructor(hubs = TWO, versions = ["1", "2"]) {
    this.world = new HubWorld(hubs);
    this.api = new Applier(this.world);
    this.world.run(4_000);
    for (const version of versions) this.register(version);
  }

  register(version: string, clusterId = `web-${version}`, at = "west"): void {
    const endpoints = [{ url: `https://${clusterId}.example` }];
    const cluster = {
      clusterId,
      region: at,
      endpoints,
      services: [{ name: "web", version }],
      healthCheck: endpoints[0],
    };
    answerOf(this.api.ask(at, { kind: "cluster-register", cluster, assigned: true }));
    this.world.run(500);
  }

  start(version = "2", caller = ADA, id = `call ${++this.#calls}`): Reply<Canary> {
    const reply = this.api.ask("west", { kind: "canary-start", id, version, ...WEB, ...PLAN }, caller);
    this.world.run(100);
    return reply;
  }

  stop(at: HubId, version?: string): Reply<Canary> {
    return this.api.ask(at, { kind: "canary-stop", id: `call ${++this.#calls}`, version, ...WEB }, ADA);
  }

  status(at: HubId = "west"): Canary | undefined {
    return answerOf(this.api.ask(at, { kind: "canary-list" })).canaries[0];
  }

  /** Each second, the edges of the hubs report 50 requests of version 1, and 5 of version 2. */
  serve(seconds: number, hubs: readonly HubId[], failed = 0): void {
    const row = (cluster: string, statuses: number[]) => ({
      ...noFigures(),
      ...WEB,
      site: "",
      cluster,
      statuses,
      at: this.world.now,
    });
    for (let second = 0; second < seconds; second++) {
      for (const hub of hubs) {
        const rows = [row("web-1", [0, 50, 0, 0, 0]), row("web-2", [0, 5 - failed, 0, 0, failed])];
        const traffic = { sender: "edge", number: ++this.#calls, rows };
        this.api.send(hub, {
          kind: "edge-sync",
          counts: { counters: [], histograms: [] },
          decisions: [],
          mirror: null,
          revokedDigest: null,
          traffic,
        });
      }
      this.world.run(1_000);
    }
  }

  /** Reports visits until the canary ends, and returns the states and shares through which it has gone. */
  visit(rounds: number, visitsIn: (round: number) => Visits[], roundMs = 1_000): string {
    const seen = new Set<string>();
    for (let round = 0; round <= rounds; round++) {
      const { state, percent, waiting } = this.status() as Canary;
      seen.add(state === "running" ? `${percent}` : state);
      if (state !== "running" || round === rounds) break;
      for (const [hub, all] of Map.groupBy(visitsIn(round), ({ hub = "west" }) => hub)) {
        const outbox = new TrafficOutbox(() => `edge ${++this.#calls}`);
        for (const { part, count = 10, method = "GET", key, failsAt = "", tookMs = 1, isSteered } of all) {
          const version = part < percent && waiting?.reason !== "clusters" ? "2" : "1";
          const marks = { isVisit: true, isSteered, cohort: cohortOf(method, key) };
          const answer = { tried: [`web-${version}`], status: failsAt.includes(version) ? 500 : 200, tookMs };
          for (let i = 0; i < count; i++)
            outbox.count({ ...WEB, site: "", origin: "DE", ...marks, ...answer }, this.world.now);
        }
        const sync = { counts: { counters: [], histograms: [] }, decisions: [], mirror: null, revokedDigest: null };
        this.api.send(hub, { kind: "edge-sync", ...sync, traffic: outbox.next() });
      }
      this.world.run(roundMs);
    }
    return [...seen].join(" ");
  }

  /** The clusters that 20 clients from all parts of the split get. */
  routed(at: HubId = "west", exclude: string[] = []): string {
    const question = { ...plainQuestion("web", { latitude: 0, longitude: 0 }), exclude };
    const chosen = Array.from({ length: 20 }, (_, client) => {
      const asked = { ...question, part: client * 500, decisionId: `client ${client}` };
      return answerOf(this.api.ask(at, { kind: "route", question: asked })).chosen.cluster_id;
    });
    const counts = Object.entries(Object.groupBy(chosen.sort(), (id) => id));
    return counts.map(([id, all]) => `${all?.length} ${id}`).join(", ");
  }
}

test("CANARY-5: a good version takes every step, also after the hub that led and started it has died", () => {
  const lab = new Lab([...TWO, { id: "spare", region: "east", tier: "regional", parent: "east" }]);
  answerOf(lab.api.ask("east", { kind: "canary-start", id: "run", version: "2", ...WEB, ...PLAN }));
  lab.serve(2, ["east", "west"]);
  expect(lab.routed()).toBe("18 web-1, 2 web-2");
  lab.serve(3, ["east", "west"]);
  expect(lab.routed("spare")).toBe("10 web-1, 10 web-2");
  lab.world.kill("east");
  lab.serve(15, ["spare", "west"]);
  expect([lab.status("spare")?.state, lab.routed()]).toEqual(["promoted", "20 web-2"]);
});

test("CANARY-5: it waits and says why, without traffic, without a region's counts, and with a failing cluster", () => {
  const lab = new Lab();
  lab.start();
  lab.serve(1, ["east", "west"]);
  lab.world.run(6_000);
  expect(lab.status()?.summary).toBe(
    "Version 2 of web gets 10 % of the clients. It waits: too little traffic, 10 of 20 requests for each version have been compared.",
  );
  lab.world.island = new Set(["east"]);
  lab.world.run(12_000);
  lab.serve(5, ["west"]);
  expect(lab.status()).toMatchObject({ percent: 10, waiting: { detail: "the counts of the region east are missing" } });
  lab.world.island = new Set();
  lab.world.answerCheck = (id) =>
    id === "web-2" ? { kind: "refused" } : { kind: "answered", status: 200, latencyMs: 5 };
  lab.world.run(15_000);
  lab.serve(2, ["west"]);
  expect(lab.status()).toMatchObject({ percent: 10, waiting: { detail: "the cluster web-2 of version 2 is failing" } });
});

test.each([
  [true, "running"],
  [false, "stopped"],
])("CANARY-3: after failures with isSteered %s, the canary is %s", (isSteered, state) => {
  const lab = new Lab();
  const outbox = new TrafficOutbox(() => "proxy");
  lab.start();
  const failed = { ...WEB, site: "", tried: ["web-2"], status: 500, tookMs: 1, origin: "DE" };
  for (let second = 0; second < 4; second++) {
    outbox.count({ ...failed, status: 200 }, lab.world.now);
    for (let i = 0; i < 10; i++) outbox.count({ ...failed, isSteered }, lab.world.now);
    const traffic = outbox.next();
    const counts = { counters: [], histograms: [] };
    lab.api.send("west", { kind: "edge-sync", counts, decisions: [], mirror: null, revokedDigest: null, traffic });
    outbox.acknowledge(traffic);
    lab.serve(1, ["east", "west"]);
  }
  expect(lab.status()?.state).toBe(state);
});

test("CANARY-2: failures that no hub would find conclusive alone stop the version, and one message has the figures", () => {
  const lab = new Lab();
  const messages: string[] = [];
  lab.world.receive = ({ body }) => {
    messages.push(JSON.parse(body).data.text);
    return { kind: "answered", status: 200, retryAfterMs: 0, text: "" };
  };
  const hook = { name: "hook", type: "webhook", url: "https://hook.example/", secret: "hush".repeat(8) } as const;
  lab.api.apply("east", { ...declaration([service("web", [])]), notifications: [hook] });
  lab.start();
  lab.serve(1, ["east"], 2);
  expect(lab.status()?.state).toBe("running");
  lab.serve(1, ["west"], 2);
  lab.world.run(1_000);
  expect([lab.routed("east"), lab.routed("west")]).toEqual(["20 web-1", "20 web-1"]);
  expect(messages).toEqual([
    expect.stringContaining(
      "Version 2 of web was stopped at 10 %: 4 of 10 compared requests failed, against 0 of 100 of the old",
    ),
  ]);
});

test("CANARY-1: a hub that is cut off stops a version, and its stop supersedes the promotion on the other side", () => {
  const lab = new Lab();
  lab.start();
  lab.world.island = new Set(["east"]);
  expect(answerOf(lab.stop("east"))).toMatchObject({ state: "stopped", percent: 0, stopped_by: "operator" });
  lab.serve(20, ["west"]);
  expect([lab.status("east")?.state, lab.status("west")?.state]).toEqual(["stopped", "promoted"]);
  lab.world.island = new Set();
  lab.world.run(15_000);
  expect(lab.routed("west")).toBe("20 web-1");
});

test("CANARY-1: a stop outlives the hub that made it, a restart and a month", () => {
  const lab = new Lab();
  lab.start();
  lab.stop("east");
  lab.world.run(100);
  lab.world.kill("east");
  lab.world.stepClock(31 * DAY);
  lab.world.restart("west");
  lab.world.run(1_000);
  expect(lab.routed()).toBe("20 web-1");
});

test("CANARY-6: a clock that leaps ahead advances nothing without requests, and one that is set back delays one step", () => {
  const lab = new Lab();
  lab.start();
  lab.serve(2, ["east", "west"]);
  lab.world.stepClock(31 * DAY);
  lab.world.run(6_000);
  expect(lab.status()).toMatchObject({
    percent: 10,
    compared: { new: { requests: 20 } },
    waiting: { reason: "traffic" },
  });
  lab.serve(1, ["west"]);
  expect(lab.status()?.percent).toBe(50);
  lab.world.stepClock(-DAY);
  lab.serve(10, ["west"]);
  expect(lab.status()?.state).toBe("promoted");
});

test("CANARY-6: a deployment that takes longer than a step does not shorten the first one", () => {
  const lab = new Lab();
  lab.start("3");
  lab.world.run(2 * PLAN.everyMs);
  expect(lab.status()?.next_step_at).toBeNull();
  lab.register("3", "web-2");
  lab.serve(2, ["east", "west", "east", "west"]);
  expect(lab.status()).toMatchObject({ percent: 10, waiting: { reason: "time" } });
  lab.serve(2, ["east", "west"]);
  expect(lab.status()?.percent).toBe(50);
});

test("CANARY-7: a stopped version stays without clients during the next canary, even if the other is excluded", () => {
  const lab = new Lab();
  lab.start();
  lab.stop("west");
  expect(answerOf(lab.start("9f3c2ab")).barred_versions).toEqual(["2"]);
  expect(lab.routed()).toBe("20 web-1");
  expect(() => lab.routed("west", ["web-1"])).toThrow("has a stopped version");
  lab.register("9f3c2ab", "web-3");
  expect(lab.routed()).toBe("18 web-1, 2 web-3");
});

test("CANARY-8: a stop lasts until it is cleared, and a promotion until every cluster has the version", () => {
  const lab = new Lab();
  expect([lab.stop("west"), lab.stop("west", "7"), lab.stop("west", "2")].map(codeOf)).toEqual([
    "canary_unknown",
    "canary_conflict",
    "ok",
  ]);
  expect(lab.routed()).toBe("20 web-1");
  answerOf(lab.api.ask("west", { kind: "canary-clear", ...WEB }));
  expect(lab.routed()).toMatch(/web-1, \d+ web-2/);
  lab.start();
  lab.serve(12, ["west"]);
  expect(lab.status()?.state).toBe("promoted");
  lab.register("2", "web-1");
  expect([lab.status("east"), (lab.world.hubs.get("west") as Hub).features.view.canaries.splits]).toEqual([
    undefined,
    {},
  ]);
});

test.each([
  ["web", "canary_conflict"],
  ["default/web", "canary_conflict"],
  ["shop/web", "ok"],
])("a canary replaces no configured split: with one for %s, its start gives %s", (key, code) => {
  const lab = new Lab();
  const splits = { [key]: [{ version: "2", tags: [], share: 0.5 }] };
  Object.assign((lab.world.hubs.get("west") as Hub).features.view.config.routing, { splits });
  expect(codeOf(lab.start())).toBe(code);
});

test.each([
  ["a share of 0", { 2: 0.1, 3: 0 }],
  ["no share of a split of 100 %", { 1: 0.9, 2: 0.1 }],
])("CANARY-1: a stop does not release a version that has %s", (_, shares) => {
  const lab = new Lab();
  lab.register("3");
  const web = Object.entries(shares).map(([version, share]) => ({ version, tags: [], share }));
  Object.assign((lab.world.hubs.get("west") as Hub).features.view.config.routing, { splits: { web } });
  expect(lab.routed()).toBe("18 web-1, 2 web-2");
  answerOf(lab.stop("west", "2"));
  expect(lab.routed()).toBe("20 web-1");
  const question = plainQuestion("web", { latitude: 0, longitude: 0 });
  lab.world.answerCheck = (id) =>
    id === "web-1" ? { kind: "refused" } : { kind: "answered", status: 200, latencyMs: 5 };
  lab.world.run(30_000);
  expect(lab.api.ask("west", { kind: "route", question }).ok).toBe(false);
});

test("CANARY-1: a stop does not raise a small share of another version to an equal one", () => {
  const lab = new Lab();
  lab.register("3");
  const web = ["2", "3"].map((version) => ({ version, tags: [], share: 0.05 }));
  Object.assign((lab.world.hubs.get("west") as Hub).features.view.config.routing, { splits: { web } });
  answerOf(lab.stop("west", "2"));
  expect(lab.routed()).toMatch(/^1[89] web-1, [12] web-3$/);
});

/** Version 2 has passed its canary. */
function finished(): Lab {
  const lab = new Lab();
  lab.start();
  lab.serve(12, ["west"]);
  return lab;
}

test("CANARY-8: a hub with a new disk does not clear a promotion before it has its own clusters back", () => {
  const lab = finished();
  lab.register("1", "web-old", "east");
  lab.register("2", "web-1");
  lab.world.kill("east");
  lab.world.boot("east", EMPTY, 8);
  lab.world.run(15_000);
  expect(lab.status()?.state).toBe("promoted");
});

test("CANARY-9: a hotfix gets the clients of the promoted version, also after a restart and in the next canary", () => {
  const lab = finished();
  lab.register("9f3c2ab", "web-2");
  lab.world.kill("east");
  lab.world.restart("west");
  lab.world.run(40_000);
  expect([lab.routed(), lab.routed("west", ["web-2"])]).toEqual(["20 web-2", "20 web-1"]);
  expect(lab.status()?.summary).toContain("Clients get 9f3c2ab.");
  expect(answerOf(lab.start("3")).barred_versions).toEqual(["1"]);
  expect(lab.routed()).toBe("20 web-2");
});

test.each([undefined, "3"])("CANARY-9: a stop of %s after a hotfix returns all clients to the old version", (named) => {
  const lab = finished();
  lab.register("3", "web-2");
  answerOf(lab.stop("west", named));
  expect(lab.routed()).toBe("20 web-1");
});

test("a clear names the versions that it gives clients again", () => {
  const cleared = answerOf(finished().api.ask("west", { kind: "canary-clear", ...WEB }));
  expect(cleared.summary).toContain("So do those of version 1.");
});

test("CANARY-9: once only the replaced version is left, the next canary is compared with it", () => {
  const lab = finished();
  lab.register("1", "web-2");
  expect(answerOf(lab.start("3")).barred_versions).toEqual([]);
});

test("CANARY-7: a stopped version returns neither through a range, nor because it was away when a canary started", () => {
  const lab = new Lab();
  lab.register("2.0.0", "web-2");
  lab.stop("west", "2.0.0");
  expect(() => answerOf(lab.start("^2"))).toThrow("includes version 2.0.0");
  answerOf(lab.api.ask("west", { kind: "cluster-remove", clusterId: "web-2" }));
  answerOf(lab.start("2.0.1"));
  lab.register("2.0.0", "web-2");
  expect(lab.routed()).toBe("20 web-1");
});

test("SITE-17: only a rollback to the replaced version alone brings it back without its cluster being named", () => {
  const lab = new Lab();
  const file = (...versions: string[]) =>
    declaration([
      service(
        "web",
        versions.map((version) => cluster(`web-${version}`, "west", { version })),
      ),
    ]);
  const revived = (wanted: Parameters<Applier["plan"]>[1]) => answerOf(lab.api.plan("east", wanted)).revived;
  lab.api.apply("east", file("1"));
  lab.api.apply("east", file("1", "2"));
  lab.start();
  lab.serve(12, ["west"]);
  const old = { cluster_id: "web-1", hold: "replaced" };
  expect(revived(file("1", "3"))).toEqual([]);
  expect(revived(file("1"))).toMatchObject([{ ...old, allowed: false }]);
  expect(revived({ kind: "rollback" })).toMatchObject([{ ...old, allowed: true }]);
  lab.api.apply("east", file("2"));
  expect(lab.status()).toBeUndefined();
  expect(revived({ kind: "rollback" })).toMatchObject([{ ...old, allowed: false }]);
});

test("SITE-11: a restore gives a replaced version no clients, whether its cluster returns late or after the canary", () => {
  const lab = new Lab();
  const fresh = new Lab();
  lab.start();
  lab.serve(12, ["west"]);
  const { runs } = answerOf(lab.api.ask("east", { kind: "canary-export" }));
  const removal = lab.api.ask("west", { kind: "cluster-remove", clusterId: "web-2", isRestored: true });
  expect(codeOf(removal)).toBe("cluster_withheld");
  const cluster = {
    clusterId: "web-1",
    endpoints: [{ url: "https://web-1.example" }],
    services: [{ name: "web", version: "1" }],
  };
  for (const each of [lab, fresh]) {
    each.api.ask("west", { kind: "cluster-remove", clusterId: "web-1" });
    each.world.run(1_000);
    for (const saved of runs) answerOf(each.api.ask("east", { kind: "canary-restore", ...WEB, saved }));
    each.world.run(1_000);
    const restored = { draining: false, maintenance: null };
    answerOf(each.api.ask("west", { kind: "cluster-register", cluster, restored, assigned: true }));
    expect(each.routed()).toBe("20 web-2");
  }
});

test("an incident does not name a stopped version as the cluster that takes over", () => {
  const lab = new Lab();
  lab.register("1", "web-3");
  lab.stop("west", "2");
  lab.world.answerCheck = (id) => ({ kind: "answered", status: id === "web-1" ? 500 : 200, latencyMs: 5 });
  lab.world.run(10_000);
  const listed = JSON.stringify(answerOf(lab.api.ask("east", { kind: "incident-list", limit: 1 })));
  expect(listed).toContain("can be served by web-3.");
});

test("a service with one active cluster gets no canary", () => {
  const lab = new Lab();
  lab.api.apply("east", declaration([service("web", [], { failover: "single_active" })]));
  expect(() => answerOf(lab.start())).toThrow("one active cluster");
});

test("a start is audited, may be repeated, and is refused without a comparison, twice, or in another namespace", () => {
  const lab = new Lab();
  const stranger = { ...ADA, namespaces: ["shop"] };
  const replies = [
    lab.start("*"),
    lab.start("2", stranger),
    lab.start("2", ADA, "a"),
    lab.start("2", ADA, "a"),
    lab.start(),
  ];
  expect(replies.map(codeOf)).toEqual(["canary_conflict", "forbidden", "ok", "ok", "canary_conflict"]);
  expect(codeOf(lab.api.ask("west", { kind: "canary-clear", ...WEB }))).toBe("canary_conflict");
  expect(answerOf(lab.api.ask("west", { kind: "canary-list" }, stranger)).canaries).toEqual([]);
  const audited = answerOf(lab.api.ask("west", { kind: "audit-list", action: "canary" }));
  expect(JSON.stringify(audited)).toMatch(/"canary\.start".*"default\/web"/);
});

test("a cleared canary does not return with a hub that was away while all slots were reused", () => {
  const lab = new Lab();
  const names = Array.from({ length: CANARY_SLOTS }, (_, i) => `s${i}`);
  for (const version of ["1", "2"]) {
    const services = names.map((name) => ({ name, version }));
    const many = { clusterId: `many-${version}`, endpoints: [{ url: "https://many.example" }], services };
    answerOf(lab.api.ask("west", { kind: "cluster-register", cluster: many, assigned: true }));
  }
  answerOf(lab.start());
  lab.world.kill("east");
  for (const service of ["web", ...names]) {
    const name = { ...WEB, service, id: service };
    if (service !== "web") answerOf(lab.api.ask("west", { kind: "canary-start", version: "2", ...name, ...PLAN }, ADA));
    answerOf(lab.api.ask("west", { kind: "canary-stop", ...name }, ADA));
    answerOf(lab.api.ask("west", { kind: "canary-clear", ...name }, ADA));
  }
  for (const { id } of TWO) lab.world.restart(id);
  lab.world.run(5_000);
  expect([lab.status("east"), lab.status("west")]).toEqual([undefined, undefined]);
});

test("CANARY-11: a stop that misses a release is recorded, and names the versions", () => {
  const lab = new Lab();
  lab.register("2.5.0-9f3c2ab", "new");
  expect(answerOf(lab.start("^2.5")).summary).toContain("^2.5 does not cover 2.5.0-9f3c2ab");
  const stopped = answerOf(lab.stop("west"));
  expect(stopped).toMatchObject({ state: "stopped", stop_effect: "unmatched" });
  expect(stopped.summary).toContain("Their versions are 1, 2, 2.5.0-9f3c2ab.");
  lab.register("2.5.1");
  expect(lab.status()?.stop_effect).toBe("unmatched");
  expect(answerOf(lab.stop("west", "2.5.0-9f3c2ab")).stop_effect).toBe("no_clients");
  expect(lab.routed()).not.toMatch(/new|2\.5\.1/);
  for (const clusterId of ["web-1", "web-2"]) lab.api.ask("west", { kind: "cluster-drain", clusterId });
  expect(lab.status()).toMatchObject({ stop_effect: "no_clients", summary: expect.stringContaining("get errors") });
  for (const clusterId of ["web-1", "web-2"]) lab.api.ask("west", { kind: "cluster-remove", clusterId });
  expect(lab.status()?.stop_effect).toBe("last_resort");
});

const READS: Visits[] = [5, 30, 70].map((part) => ({ part, count: 50 }));
const WRITE = { count: 1, method: "POST" };
/** Each of these keys has a cohort of its own. */
const [ACME, BOLT, CORE] = new Map(["a", "b", "c", "d", "e", "f"].map((key) => [cohortOf("GET", key), key])).values();

function started(versions?: string[]): Lab {
  const lab = new Lab(TWO, versions);
  lab.start();
  return lab;
}

test.each([
  ["2", "10 stopped"],
  ["", "10 50 promoted"],
])("CANARY-13: one request in 150 is a write that fails at version '%s', and reads fail at both", (failsAt, course) => {
  const noise = [5, 30, 70].map((part) => ({ part, count: 3, failsAt: "12" }));
  const write = (round: number): Visits => ({ ...WRITE, part: round % 2 ? 70 : 5, failsAt });
  expect(started().visit(60, (round) => [...READS, ...noise, write(round)])).toBe(course);
});

test("CANARY-13: no hub promotes a version before it has served a write, even if only one hub sees writes", () => {
  const lab = started();
  const visits = (failsAt = "") => [...READS, { ...WRITE, part: 70, hub: "east", failsAt }];
  const withReads = (all: Visits[]) => [...all, ...READS.map((each) => ({ ...each, hub: "east" }))];
  expect(lab.visit(15, () => withReads(visits()))).toBe("10 50");
  expect(lab.status("east")?.waiting?.detail).toBe("the new version has not served a write yet");
  expect(lab.status("west")?.waiting?.detail).toBe("the hub east has not finished this step");
  // The only writer is beyond every share, so it reaches the new version in a further step.
  expect(lab.visit(60, () => withReads(visits("2")), 20_000)).toBe("50 100 stopped");
});

test("CANARY-13: a write that one hub has seen served is enough for all", () => {
  const writes = [
    { ...WRITE, part: 5 },
    { ...WRITE, part: 70, hub: "east" },
  ];
  expect(started().visit(30, () => [...READS, ...writes])).toBe("10 50 promoted");
});

test.each([
  ["on the old side", [70, 80], "", "10 50 100 promoted"],
  ["on the old side", [70, 80], "2", "10 50 100 stopped"],
  ["on the new side", [1, 2], "", "10 50 promoted"],
  ["on the new side", [1, 2], "2", "10 stopped"],
  ["on both sides", [30, 80], "", "10 50 promoted"],
  ["on both sides", [30, 80], "2", "10 50 stopped"],
])("CANARY-15: a canary ends with two keys %s, at %j, that fail at version '%s'", (_, parts, failsAt, course) => {
  const tenants = parts.map((part, at) => ({ part, key: at ? ACME : BOLT, failsAt }));
  expect(started().visit(60, () => tenants)).toBe(course);
});

test("CANARY-15: the status says that no key is within the share", () => {
  const lab = started();
  lab.visit(2, () => [{ part: 70, key: ACME, count: 20 }]);
  expect(lab.status()?.waiting?.detail).toMatch(/^no sticky key is within the share/);
});

test.each([
  ["fails", { failsAt: "12" }],
  ["is slow", { tookMs: 5_000, count: 1 }],
])("CANARY-14: a key that %s at both versions does not stop a good one", (_, fault) => {
  const odd = { part: 5, key: ACME, ...fault };
  const others = [30, 70].map((part) => ({ part, key: part < 50 ? BOLT : CORE, count: 30 }));
  const known = started(["1"]);
  known.visit(6, () => [odd, ...others]);
  known.register("2");
  expect(known.visit(60, () => [odd, ...others])).toBe("10 50 promoted");
  // The old version has not seen the key, but the new one serves another.
  const beside = [odd, ...others, { ...others[0], part: 6 }];
  expect(started().visit(60, () => beside)).toBe("10 50 promoted");
});

test("CANARY-14: a key that fails only at the new version stops it, although others are served", () => {
  const lab = started(["1"]);
  const tenants = [
    { part: 5, key: ACME, failsAt: "2" },
    { part: 6, key: BOLT },
    { part: 70, key: CORE },
  ];
  lab.visit(2, () => tenants);
  lab.register("2");
  expect(lab.visit(60, () => tenants)).toBe("10 stopped");
});

test("CANARY-14: a key that fails only at the new version stops it, also if the old one has served it just 3 times", () => {
  const lab = started(["1"]);
  const failing = { part: 5, key: ACME, failsAt: "2" };
  const others = [
    { part: 6, key: BOLT },
    { part: 70, key: CORE },
  ];
  lab.visit(1, () => [{ ...failing, count: 3 }, ...others]);
  lab.register("2");
  expect(lab.visit(60, () => [failing, ...others])).toMatch(/ stopped$/);
});

test.each([
  ["has a sticky key", { key: ACME }],
  ["cannot reach the new version", { isSteered: true }],
])("CANARY-14: a failing tenant that %s hides no failure of the new version", (_, marks) => {
  const failing = { part: 99, count: 100, failsAt: "12", ...marks };
  const others = [5, 70].flatMap((part) => [
    { part, key: CORE },
    { part, key: CORE, count: 4, failsAt: "2" },
  ]);
  expect(started().visit(60, () => [failing, ...others])).toMatch(/ stopped$/);
});

test("CANARY-10: no hub promotes a version that refuses a route to everybody, until it serves that route", () => {
  const lab = started();
  const sample = (cluster: string, visitor: number, more: Partial<Sample>): void =>
    lab.world.act("east", ({ features }, { now }) => {
      const request = { id: visitor, at: now, visitor, page: 1, kind: 1, isDocument: false, isRepeat: false, ms: 1 };
      features.view.canaries.sampled([{ ...WEB, cluster, endpoint: 1, ...request, result: "served", ...more }], now);
    });
  for (const visitor of [1, 2, 3]) {
    sample("web-1", visitor, {});
    sample("web-2", 10 + visitor, { result: "refused", refusal: "move" });
  }
  expect(lab.visit(15, () => READS)).toBe("10");
  expect(lab.status("east")?.waiting?.detail).toMatch(/^the new version refuses every request for a route/);
  sample("web-2", 11, {});
  expect(lab.visit(15, () => READS)).toBe("10 50 promoted");
});

test("CANARY-3: requests that could reach only one version promote nothing, and the status says so", () => {
  const lab = started();
  expect(lab.visit(12, () => READS.map((each) => ({ ...each, key: ACME, isSteered: true })))).toBe("10");
  expect(lab.status()?.waiting?.detail).toMatch(/0 of 20 .* filter allows only one version are not compared$/);
});
