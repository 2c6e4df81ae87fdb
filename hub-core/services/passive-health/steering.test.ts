import { expect, test } from "vitest";
import { hash32 } from "../../base/random.ts";
import { clusterView, hubView, MemoryCatalog } from "../../catalog/routing/testing/memory-catalog.ts";
import { TrafficOutbox } from "../traffic/batches.ts";
import { SUSPICION_MS } from "../traffic/findings.ts";
import { kindOfRequest } from "../traffic/kinds.ts";
import { MAX_SAMPLES, type Sample } from "../traffic/samples.ts";
import { Judge } from "./judge.test-helper.ts";
import { MAX_VERDICTS } from "./records.ts";

/** A duration in ms, or an error. */
type Outcome = number | "failed";

function catalogOf(clusters: Record<string, string[]>): MemoryCatalog {
  const catalog = new MemoryCatalog().putHub(hubView({ hubId: "hub", at: { latitude: 0, longitude: 0 } }));
  for (const [namespace, ids] of Object.entries(clusters))
    for (const id of ids) {
      const record = { namespace, endpoints: [{ url: `https://${id}.example`, weight: 1 }] };
      catalog.putCluster(clusterView(id, { service: { name: "web" }, record }));
    }
  return catalog;
}

/** A registered service with the copies `a`, `b` and `c`, which has served two requests a second for 40 s. */
function service(catalog = catalogOf({ default: ["a", "b", "c"] })) {
  const judge = new Judge(catalog);
  judge.rules = undefined;
  let id = 0;
  let now = 1_000_000;
  /** The start of each copy's latest request. */
  const began: Record<string, number> = {};
  const play = (
    seconds: number,
    outcomes: Record<string, Outcome>,
    { rate = 2, namespace = "default", kind = undefined as number | undefined } = {},
  ) => {
    for (let step = 0; step < seconds * rate; step++) {
      now += 1_000 / rate;
      const samples = Object.entries(outcomes).flatMap(([cluster, outcome]): Sample[] => {
        const ms = outcome === "failed" ? 5 : outcome;
        began[cluster] = Math.max((began[cluster] ?? 0) + 1, now - ms);
        const name = { namespace, service: "web", cluster, endpoint: hash32(`https://${cluster}.example`) };
        const request = {
          ...name,
          id: ++id,
          at: began[cluster],
          visitor: id,
          page: id,
          kind: kind ?? kindOfRequest("GET", `/${"abcd"[step % 4]}`, ""),
          isDocument: false,
          isRepeat: false,
        };
        const last = { ...request, result: outcome === "failed" ? outcome : "served", ms } as const;
        return ms < 1_000 ? [last] : [{ ...request, result: "waiting", ms: 1_000 }, last];
      });
      judge.report(samples, now);
    }
  };
  const findings = () => judge.health.findings(now);
  const cautionOf = (cluster: string) => findings().cautions?.find((each) => each.cluster === cluster);
  play(40, { a: 200 });
  return { judge, play, findings, cautionOf, now: () => now };
}

test("a quick and healthy service has no findings", () => {
  expect(service().findings()).toEqual({ usual_times: [] });
});

test("PASSIVE-11: three failures cut the share, and trials become more likely while none is made", () => {
  const { play, cautionOf } = service();
  play(1, { a: "failed" });
  expect(cautionOf("a")).toBeUndefined();
  play(10, { a: "failed", b: 300 });
  expect(cautionOf("a")).toMatchObject({ state: "ejected", share: 0, trials: 0 });
  play(10, { b: 300 });
  expect(cautionOf("a")).toMatchObject({ share: 0, trials: 0.6 });
  play(40, { b: 300 });
  expect(cautionOf("a")?.share).toBeGreaterThan(0.1);
  play(0.5, { a: "failed" });
  expect(cautionOf("a")).toMatchObject({ share: 0, trials: 0 });
});

test("PASSIVE-11: a copy that was slow for a moment gets 40 % back, and all visitors after 45 s", () => {
  const { play, cautionOf } = service();
  play(5, { a: 2_500, b: 300 });
  expect(cautionOf("a")).toMatchObject({ state: "suspect", share: 0 });
  play(10, { a: 200, b: 300 });
  expect(cautionOf("a")?.share).toBeCloseTo(0.4, 1);
  play(35, { a: 200, b: 300 });
  expect(cautionOf("a")).toBeUndefined();
});

test("PASSIVE-4: a slow copy is ejected although each of its pages is a kind of its own", () => {
  const { judge, play } = service();
  for (let kind = 100; kind < 140; kind += 2) {
    play(0.5, { a: 5_000 }, { kind });
    play(0.5, { b: 300 }, { kind: kind + 1 });
  }
  expect(judge.health.sick).toMatchObject([{ clusterId: "a", isEjected: true }]);
});

test("PASSIVE-2: long polls that begin at the path of quick pages move nobody", () => {
  const { judge, play, cautionOf } = service();
  const rounds = (count: number, clusters: string[]): void => {
    for (let round = 0; round < count; round++)
      for (const ms of [20_000, 200, 200]) play(0.5, Object.fromEntries(clusters.map((id) => [id, ms])));
  };
  rounds(30, ["a"]);
  expect([cautionOf("a"), judge.published]).toEqual([undefined, []]);
});

test("a pause of 1.5 s moves nobody, however many requests it delays", () => {
  const { play, findings } = service();
  play(1, { a: 1_400 }, { rate: 30 });
  expect(findings().cautions).toBeUndefined();
});

test.each([
  ["a site", {}, ["a"], 1],
  ["no site", undefined, [], 1],
])("PASSIVE-9: a service with %s loses its visitors at a failing copy", (_, rules, inRecords, verdicts) => {
  const { judge, play, cautionOf } = service();
  Object.assign(judge, { rules });
  play(15, { a: "failed", b: 300 });
  expect([cautionOf("a")?.share, judge.inRecords, judge.published.length]).toEqual([0, inRecords, verdicts]);
});

test("PASSIVE-12: the hub names a kind of request that is slow by nature, and doubts nobody for it", () => {
  const { play, findings } = service();
  for (let round = 0; round < 10; round++) {
    play(0.5, { a: 3_000 }, { kind: 2 });
    play(5, { a: 200 });
  }
  expect(findings()).toEqual({ usual_times: [{ namespace: "default", service: "web", ms: 0, slowKinds: [2] }] });
});

test("PASSIVE-12: if the peers are slow too, the visitors stay, and the hub states the present duration", () => {
  const { play, findings, cautionOf } = service();
  play(5, { a: 2_500 });
  expect(cautionOf("a")).toMatchObject({ share: 0, spreads: true });
  play(2, { b: 2_500, c: 2_500 });
  play(3, { a: 2_500 });
  expect(findings()).toMatchObject({ usual_times: [{ ms: 2_500, areAllSlow: true }] });
  expect(findings().cautions).toBeUndefined();
});

test("PASSIVE-13: in a surge, the share follows the queue, and nobody is ejected", () => {
  const { judge, play, cautionOf } = service();
  const surge = { rate: 20 };
  play(3, { a: 800 }, surge);
  play(2, { a: 2_500 }, surge);
  play(8, { a: 2_500, b: 300, c: 300 }, surge);
  const queued = cautionOf("a");
  expect(queued).toMatchObject({ state: "returning", spreads: true, isOverloaded: true });
  expect(queued?.share).toSatisfy((share: number) => share > 0.05 && share < 0.25);
  play(5, { a: 200, b: 300, c: 300 }, surge);
  expect(cautionOf("a")?.share).toSatisfy((share: number) => share > 0.25 && share < 0.45);
  play(50, { a: 200, b: 300, c: 300 });
  expect([cautionOf("a"), judge.published]).toEqual([undefined, []]);
});

test("PASSIVE-13: a surge does not turn the failures of a minute ago into an overload", () => {
  const { play, cautionOf } = service();
  for (const failures of [6, 3]) {
    play(failures / 4, { a: "failed" }, { rate: 4 });
    play(60, {});
    play(24, { a: 200 }, { rate: 0.25 });
  }
  play(0.3, { a: 200 }, { rate: 40 });
  expect(cautionOf("a")?.share ?? 1).toBe(1);
});

test("PASSIVE-13: the share of a long overload never looks forgotten to a proxy", () => {
  const { play, cautionOf, now } = service();
  play(3, { a: 800 }, { rate: 20 });
  play(2, { a: 3_500 }, { rate: 20 });
  for (let round = 0; round < 20; round++) for (const a of [200, 900, 900]) play(5, { a, b: 300, c: 300 }, { rate: 4 });
  expect(cautionOf("a")).toMatchObject({ isOverloaded: true });
  expect(now() - (cautionOf("a")?.changedAt ?? 0)).toBeLessThan(SUSPICION_MS);
});

test("PASSIVE-12: a slow copy that was replaced no longer counts", () => {
  const { play, findings } = service();
  play(10, { a: 5_000, b: 5_000, c: 5_000 });
  expect(findings().usual_times).toMatchObject([{ areAllSlow: true }]);
  play(320, { b: 200 }, { rate: 1 });
  expect(findings().usual_times).toEqual([]);
});

test("PASSIVE-13: a copy that stays slow with fewer visitors is ejected in spite of a surge", () => {
  const { judge, play } = service();
  play(5, { a: 2_500 }, { rate: 20 });
  play(40, { a: 2_500, b: 300, c: 300 }, { rate: 5 });
  expect(judge.health.sick).toMatchObject([{ clusterId: "a", isEjected: true }]);
});

test("PASSIVE-14: a namespace with many failing copies leaves room for the caution and the verdict of another", () => {
  const noisy = Array.from({ length: 2 * MAX_VERDICTS }, (_, at) => `n${at}`);
  const { judge, play, cautionOf } = service(catalogOf({ default: ["a", "b"], noisy: [...noisy, "good"] }));
  play(12, { ...Object.fromEntries(noisy.map((id) => [id, "failed"])), good: 200 }, { namespace: "noisy" });
  expect(judge.health.sick).toHaveLength(MAX_VERDICTS);
  play(3, { a: "failed", b: 300 });
  expect(cautionOf("a")).toMatchObject({ state: "suspect" });
  play(12, { a: "failed", b: 300 });
  expect(judge.health.sick).toHaveLength(MAX_VERDICTS);
  expect(judge.health.sick).toContainEqual(expect.objectContaining({ clusterId: "a", isEjected: true }));
});

test("PASSIVE-14: a namespace with many services displaces no sample of another, and uses up no early call of it", () => {
  const outbox = new TrafficOutbox(() => "sender");
  const fail = (namespace: string, service: string) =>
    outbox.sample({ namespace, service, result: "failed", at: 0 } as Sample, true);
  for (let at = 0; at < 20; at++) fail("shop", "web");
  for (let at = 0; at < 4 * MAX_SAMPLES; at++) fail("noisy", `service-${at}`);
  expect(outbox.hasRoomForSample("shop", "web")).toBe(true);
  const batch = outbox.next();
  expect(batch?.samples?.filter(({ namespace }) => namespace === "shop")).toHaveLength(20);
  outbox.acknowledge(batch);
  fail("noisy", "service-0");
  expect(outbox.isFailureNew).toBe(false);
  fail("blog", "web");
  expect(outbox.isFailureNew).toBe(true);
});
