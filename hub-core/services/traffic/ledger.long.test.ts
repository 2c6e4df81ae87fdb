import { expect, test } from "vitest";
import { Applier, answerOf, cluster, declaration, service } from "../../apply/sites.test-helper.ts";
import type { Caller } from "../../base/caller.ts";
import type { StoredWrite } from "../../base/machine/outbox.ts";
import { HubWorld, TWO_REGIONS } from "../../hub/hub-world.test-helper.ts";
import { MAX_BUSY, type Served, TrafficOutbox } from "./batches.ts";
import { noFigures, requestsOf, sumOf } from "./figures.ts";
import type { TrafficQuery, Unstored } from "./parts.ts";
import type { TroubledRequest } from "./rows.ts";
import { MAX_SERIES } from "./table.ts";

const ALWAYS: TrafficQuery = { since: 0, until: Number.MAX_SAFE_INTEGER, step: "minute" };

class Lab {
  readonly world = new HubWorld(TWO_REGIONS.filter(({ tier }) => tier !== "local"));
  readonly api = new Applier(this.world);
  readonly outbox = new TrafficOutbox(() => "edge");

  constructor() {
    this.world.run(10_000);
  }

  /** An edge delivers one request to the hub `g`. */
  serve(more: Partial<Served> = {}, at = this.world.now): void {
    const served = { namespace: "default", service: "web", site: "", tried: ["a"], status: 200, tookMs: 30 };
    this.outbox.count({ ...served, origin: "DE", ...more }, at);
    const traffic = this.outbox.next();
    const counts = { counters: [], histograms: [] };
    answerOf(
      this.api.ask("g", { kind: "edge-sync", counts, decisions: [], mirror: null, revokedDigest: null, traffic }),
    );
    this.outbox.acknowledge(traffic);
  }

  written<T extends StoredWrite["table"]>(table: T): Extract<StoredWrite, { table: T }>[] {
    const effects = this.world.trace.flatMap((step) => (step.hub === "g" ? step.effects : []));
    const writes = effects.flatMap((effect) => (effect.kind === "persist" ? [effect.write] : []));
    return writes.filter((write): write is Extract<StoredWrite, { table: T }> => write.table === table);
  }

  stored(): number {
    return requestsOf(sumOf(this.written("traffic").flatMap(({ rows }) => rows)));
  }

  unstored(query: Partial<TrafficQuery> = {}, caller?: Caller): number {
    const answer = answerOf(this.api.ask("g", { kind: "traffic-read", query: { ...ALWAYS, ...query } }, caller));
    return requestsOf(sumOf((answer as unknown as Unstored).rows));
  }
}

test("TRAFFIC-5: a minute is stored once, crashes lose and double nothing that was saved, and idle hubs write nothing", () => {
  const lab = new Lab();
  for (let round = 0; round < 4; round++) {
    lab.serve();
    lab.world.run(10_000);
    if (round % 3 === 0) lab.world.restart("g");
    expect(lab.unstored() + lab.stored()).toBe(round + 1);
  }
  lab.world.run(70_000);
  expect(lab.stored()).toBe(4);
  const writes = (): number => lab.written("traffic").length + lab.written("traffic-journal").length;
  const before = writes();
  lab.world.run(65_000);
  expect(writes()).toBe(before);
});

test("TRAFFIC-5: a hub that leaves stores the running minute, which includes that of an edge whose clock is ahead", () => {
  const lab = new Lab();
  lab.serve();
  lab.serve({}, lab.world.now + 86_400_000);
  lab.api.ask("g", { kind: "shutdown", withinMs: 0 });
  lab.world.run(1_000);
  expect(lab.written("traffic")).toMatchObject([{ rows: [{ statuses: [0, 2, 0, 0, 0] }] }]);
});

test("TRAFFIC-7: a hub writes a span only when a state changes", () => {
  const lab = new Lab();
  const declare = (...ids: string[]) => {
    const clusters = ids.map((id) => cluster(id, "west"));
    lab.api.apply("g", declaration([service("web", clusters, { check: { path: "/" } })]));
    lab.world.run(5_000);
  };
  declare("a");
  const before = lab.written("uptime").length;
  expect(lab.written("uptime").at(-1)?.span).toMatchObject({ cluster: "a", service: "web", state: "up", until: null });
  answerOf(lab.api.ask("r-west", { kind: "cluster-drain", clusterId: "a" }));
  lab.world.run(5_000);
  declare();
  const later = lab.written("uptime").slice(before);
  expect(later.map(({ span }) => `${span.state} ${span.until === null ? "begins" : "ends"}`)).toEqual([
    "up ends",
    "planned begins",
    "planned ends",
  ]);
});

test("SITE-32: the time in maintenance counts as planned", () => {
  const lab = new Lab();
  lab.api.apply("g", declaration([service("web", [cluster("a", "west")], { check: { path: "/" } })]));
  lab.api.maintain("g", "web.default.test", true);
  lab.world.answerCheck = () => ({ kind: "refused" });
  lab.world.run(8_000);
  expect(lab.written("uptime").at(-1)?.span.state).toBe("planned");
  lab.api.maintain("g", "web.default.test", false);
  expect(lab.written("uptime").at(-1)?.span.state).toBe("down");
});

test("TRAFFIC-8: a restricted token sees only its namespaces, in queries and in metrics", () => {
  const lab = new Lab();
  lab.serve();
  lab.serve({ namespace: "team", tried: ["a", "b"], status: 500 });
  const token = { subject: "ada", role: "viewer", tokenId: null, issuedAt: null } as const;
  const caller = { ...token, namespaces: ["te*"], requestId: "r", trace: null };
  expect([lab.unstored(), lab.unstored({ within: null }, caller)]).toEqual([2, 1]);
  const other = lab.api.ask("g", { kind: "traffic-read", query: { ...ALWAYS, namespace: "default" } }, caller);
  expect(other).toMatchObject({ problem: { status: 403 } });
  const { counters, histograms } = answerOf(lab.api.ask("g", { kind: "metrics" }, caller));
  expect(counters.filter(({ name, value }) => name.startsWith("traffic_") && value > 0)).toMatchObject([
    { name: "traffic_failovers_total", labels: { namespace: "team", cluster_id: "a" }, value: 1 },
    { name: "traffic_requests_total", labels: { namespace: "team", cluster_id: "b", status: "5xx" }, value: 1 },
  ]);
  expect(histograms.at(-1)).toMatchObject({ cumulative: [0, 0, 0, 0, 0, 1, 1, 1, 1, 1, 1, 1, 1, 1], sum: 0.03 });
});

test("TRAFFIC-8: a hub that has left is missing only from periods that began before", () => {
  const lab = new Lab();
  const before = lab.world.now;
  lab.api.ask("r-west", { kind: "shutdown", withinMs: 0 });
  lab.world.run(5_000);
  const departed = (since: number) =>
    answerOf(lab.api.ask("g", { kind: "traffic-read", query: { ...ALWAYS, since } })).departed;
  expect([departed(before), departed(lab.world.now)]).toEqual([[], ["r-west"]]);
});

test("a request whose caller chose the cluster is stored in the same row as the others", () => {
  const lab = new Lab();
  for (const isSteered of [true, false]) lab.serve({ isSteered });
  lab.world.run(70_000);
  expect(lab.written("traffic").flatMap(({ rows }) => rows.map(requestsOf))).toEqual([2]);
});

test("TRAFFIC-20: a rare error survives a flood of other requests and a crash, and stays within its namespace", () => {
  const lab = new Lab();
  const common = {
    at: new Date(lab.world.now).toISOString(),
    namespace: "default",
    service: "web",
    host: "shop.test",
    method: "GET",
  };
  const add = (id: string, more: Partial<TroubledRequest>): void =>
    lab.outbox.troubled.add({
      ...common,
      id,
      path: "/".repeat(256),
      status: 502,
      kind: "failed",
      reason: "",
      took_ms: 1,
      attempts: [],
      ...more,
    });
  const ids = (id: string, caller?: Caller): string[] =>
    answerOf(lab.api.ask("g", { kind: "requests-read", query: { id, limit: 9_999 } }, caller)).requests.map(
      (one) => one.id,
    );
  add("rare", {});
  for (let i = 1; i <= 2_000; i++) {
    add(`flood-${i}`, i % 2 ? { kind: "slow" } : { namespace: "other" });
    if (i % 100 === 0) lab.serve();
  }
  lab.world.run(11_000);
  lab.world.restart("g");
  expect([ids("RA"), ids("flood-2000")]).toEqual([["rare"], ["flood-2000"]]);
  expect(ids("").length).toBeLessThan(1_000);
  expect(
    ids("rare", {
      subject: "other",
      requestId: "1",
      tokenId: null,
      issuedAt: null,
      trace: null,
      role: "viewer",
      namespaces: ["other"],
    }),
  ).toEqual([]);
});

test("TRAFFIC-4: the metrics of removed clusters make room for those of new ones", () => {
  const lab = new Lab();
  const ledger = lab.world.hubs.get("g")?.features.view.traffic.ledger;
  const row = { ...noFigures(), at: lab.world.now, namespace: "default", service: "web", site: "" };
  lab.api.apply("g", declaration([service("web", [cluster("a", "east"), cluster("b", "east")])]));
  lab.world.run(2_000);
  lab.serve();
  const rows = Array.from({ length: MAX_SERIES - 1 }, (_, i) => ({ ...row, cluster: `gone-${i}` }));
  ledger?.receive({ sender: "other", number: 1, rows }, lab.world.now);
  lab.serve({ tried: ["b"] });
  const counted = ledger?.totals.all().filter((each) => requestsOf(each) > 0);
  expect(counted?.map((each) => each.cluster)).toEqual(["a", "b"]);
});

test("SITE-31: a site reports the long requests of drained clusters first, and leaves none of those out", () => {
  const outbox = new TrafficOutbox(() => "site");
  const drained = Array.from({ length: MAX_BUSY + 1 }, (_, i) => `drained-${i}`);
  for (let i = 0; i < MAX_BUSY; i++) outbox.noteBusy(`serving-${i}`, false);
  for (const id of drained) outbox.noteBusy(id, true);
  expect(outbox.next()?.busy).toEqual(drained.slice(0, MAX_BUSY));
  outbox.acknowledge(outbox.next());
  expect(outbox.hasNextBatch).toBe(true);
  expect(outbox.next()?.busy).toEqual(drained.slice(MAX_BUSY));
});

test("SITE-31: a hub knows the long requests of every cluster of a large drain", () => {
  const { world, api } = new Lab();
  const busy = Array.from({ length: 270 }, (_, i) => `c${i}`);
  for (const [i, clusterId] of busy.entries()) {
    const at = [...world.hubs.keys()][i % 3] as string;
    const registered = { clusterId, endpoints: [{ url: "https://web.example" }], services: [{ name: "web" }] };
    api.send(at, { kind: "cluster-register", cluster: registered, assigned: true });
    api.send(at, { kind: "cluster-drain", clusterId });
  }
  world.run(2_000);
  const ledger = world.hubs.get("g")?.features.view.traffic.ledger;
  ledger?.receive({ sender: "edge", number: 1, rows: [], busy }, world.now);
  expect(ledger?.busyAt.size).toBe(busy.length);
});

test("TRAFFIC-4: a hub counts the rows that its two tables fold or drop", () => {
  const { world } = new Lab();
  const hub = world.hubs.get("g");
  const row = { ...noFigures(), at: world.now, namespace: "default", site: "", cluster: "a" };
  const rows = Array.from({ length: 2 * MAX_SERIES + 3 }, (_, i) => ({ ...row, service: `s${i}` }));
  hub?.features.view.traffic.ledger.receive({ sender: "edge", number: 1, rows }, world.now);
  expect(hub?.metrics.counters().filter(({ labels }) => labels.bound?.startsWith("traffic"))).toMatchObject([
    { labels: { bound: "traffic_series" }, value: 2 * MAX_SERIES },
    { labels: { bound: "traffic_rows" }, value: 2 * 3 },
  ]);
});

test("SITE-32: a hub reports the requests under way at a site in maintenance, and its own cluster's in_flight", () => {
  const { world, api } = new Lab();
  api.apply("g", declaration([service("web", [cluster("a", "east")])]));
  const idleAfterReport = (): number | null => {
    const batch = { sender: "edge", number: 1, rows: [], busy: ["a"] };
    world.hubs.get("g")?.features.view.traffic.ledger.receive(batch, world.now);
    return answerOf(api.ask("g", { kind: "cluster-use", clusterId: "a" })).idle_ms;
  };
  expect(idleAfterReport()).toBeNull();
  api.maintain("g", "web.default.test", true);
  expect(idleAfterReport()).toBe(0);

  const registered = { clusterId: "b", endpoints: [{ url: "https://b.example" }], services: [{ name: "api" }] };
  const { hub_id } = answerOf(api.ask("g", { kind: "cluster-register", cluster: registered, assigned: true }));
  answerOf(api.ask(hub_id, { kind: "cluster-heartbeat", clusterId: "b", inFlight: 3 }));
  expect(answerOf(api.ask(hub_id, { kind: "cluster-use", clusterId: "b" })).in_flight).toBe(3);
});
