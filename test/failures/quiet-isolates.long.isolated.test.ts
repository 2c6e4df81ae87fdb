/**
 * The statements of docs/guides/FAILURES.md, in the page's order, for isolates that are new or have long been idle.
 * A list of results has one entry for each of `KINDS`, unless the test passes other kinds.
 */
import { beforeAll, beforeEach, describe, expect, test } from "vitest";
import { maxCatalogAgeMs } from "../../hub-core/base/time/freshness.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import { sleep } from "../../lib/waits.ts";
import { FLAG, registrationOf } from "../bench/visitors/deployment.ts";
import type { Fault } from "../bench/visitors/events/copy.ts";
import { readText } from "../conventions/source-files.ts";
import {
  type Act,
  type Earlier,
  HOUR_MS,
  IS_RESPONSIVE,
  KINDS,
  type Kind,
  MINUTE_MS,
  type Outcome,
  readFlag,
  Stage,
  startMs,
  UNCACHED,
} from "./stage.ts";

const PAGE = readText("docs/guides/FAILURES.md");
const CATALOG_AGE_MS: DurationMs = 15_000;
/** Enough for the round trips of a visit from London to a hub and two copies. */
const TRIPS_MS: DurationMs = 200;
const NEW = KINDS.slice(0, 1);

const get: Act<Outcome> = (isolate) => isolate.visit();
const signedIn: Act<Outcome> = (isolate) => isolate.visit({ headers: { cookie: "session=1" } });
const post: Act<Outcome> = (isolate) =>
  isolate.visit({ method: "POST", body: "1", headers: { "content-length": "1" } });
const browse: Act<Outcome> = (isolate) => isolate.visit({ headers: { accept: "text/html" } });
const flag: Act<unknown> = (isolate) => isolate.run(readFlag);
const write: Act<Outcome> = (isolate) => isolate.api("/api/state/shop/rate", "PUT", 100);
const route: Act<[copy: string, isSynced: boolean]> = async (isolate) => {
  const { text, from } = await isolate.api("/api/route?service=checkout&namespace=shop&lat=51.5&lon=0");
  const { chosen, synced } = JSON.parse(text);
  return [chosen?.cluster_id ?? from, synced];
};

const endOf = ({ status, from }: Outcome): string => (status < 300 ? "ok" : `${status} ${from}`);
let names = 0;

/** Makes the calls that need a hub, all at once. */
function hubCalls(region: string): Act<Record<string, string>> {
  return async (isolate) => {
    const name = `job-${names++}`;
    const cluster = { id: name, place: stage.near.place };
    const calls = {
      write: write(isolate),
      read: isolate.api(FLAG),
      staleRead: isolate.api(`${FLAG}?consistency=stale`),
      eventual: isolate.api("/api/state/shop/hits?consistency=eventual", "PUT", { type: "lww", op: "set", value: 1 }),
      regional: isolate.api(`/api/state/shop/rate?scope=region:${region}`, "PUT", 100),
      registration: isolate.api("/api/clusters", "POST", {
        ...registrationOf(cluster, "https://jobs.copies.test", "shop", ["jobs"]),
        health_check: undefined,
        ttl_ms: HOUR_MS,
      }),
    };
    const lock = isolate.run((mpreg) =>
      mpreg.lock(`shop/locks/${name}`, () => "ok", { timeoutMs: 10_000 }).catch(() => "fails"),
    );
    const ends = await Promise.all(Object.entries(calls).map(async ([key, call]) => [key, endOf(await call)]));
    return { ...Object.fromEntries(ends), lock: await lock };
  };
}

/** Holds a lock during a fault. Returns the time from the fault until the lock's signal aborts, or null. */
async function lossOfLock(fault: () => void): Promise<DurationMs | null> {
  const hold: Act<DurationMs | null> = (isolate) =>
    isolate.run(async (mpreg) => {
      let lostAfterMs: DurationMs | null = null;
      const holding = mpreg.lock(`shop/locks/job-${names++}`, async ({ signal }) => {
        fault();
        const faultAt = Date.now();
        signal.addEventListener("abort", () => (lostAfterMs = Date.now() - faultAt));
        await sleep(25_000);
        return lostAfterMs;
      });
      return holding.catch(() => lostAfterMs ?? Number.NaN);
    });
  const [[lostAfterMs]] = await stage.play([hold], [], NEW);
  return lostAfterMs as DurationMs | null;
}

function expectEach(results: readonly unknown[], expected: unknown): void {
  expect(results, JSON.stringify(results)).toEqual(results.map(() => expected));
}

/** Checks who has answered, which copies were tried, and the time beyond the isolates' start. */
function expectVisits(
  outcomes: readonly Outcome[],
  answer: string,
  tried: readonly string[],
  [leastMs, mostMs]: readonly [DurationMs, DurationMs] = [0, TRIPS_MS],
  kinds = KINDS,
): void {
  for (const [at, { status, from, tookMs, ...outcome }] of outcomes.entries()) {
    const kind = kinds[at] as Kind;
    expect([`${status} ${from}`, outcome.tried], kind.name).toEqual([answer, tried]);
    expect(tookMs - startMs(kind), kind.name).toBeGreaterThanOrEqual(leastMs);
    expect(tookMs - startMs(kind), kind.name).toBeLessThanOrEqual(mostMs);
  }
}

const around = (ms: DurationMs): [DurationMs, DurationMs] => [ms, ms + TRIPS_MS];
const nearCopy = (fault: Fault, agoMs = 0): Earlier => [agoMs, () => stage.near.suffer(fault)];
const allCopies = (fault: Fault, agoMs = 0): Earlier => [agoMs, () => stage.copies.map((it) => it.suffer(fault))];
const stateOfNear = async (): Promise<string> =>
  (await stage.finish(() => stage.operate<{ state: string }>("/api/clusters/dublin"))).state;

/** Returns the profile's time in a row of the page. */
function statedMs(row: string): DurationMs {
  const [, economy, responsive] = new RegExp(`^\\| ${row} \\| (\\d+) s \\| (\\d+) s \\|$`, "m").exec(PAGE) ?? [];
  return 1_000 * Number(IS_RESPONSIVE ? responsive : economy);
}

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open();
  await stage.retire(160);
});
beforeEach(() => stage.repair());

describe("a visit's path", () => {
  if (!IS_RESPONSIVE)
    test("the diagram has the times of the files that init writes", () => {
      const { registry, proxy } = stage.federation.settings;
      const freshnessMs = proxy.edgeFreshnessMs as DurationMs;
      expect(maxCatalogAgeMs(freshnessMs)).toBe(CATALOG_AGE_MS);
      const diagram = readText("docs/guides/visit.svg");
      for (const [text, ms] of [
        ["a check every", registry.healthCheckIntervalMs],
        ["hubs know within", statedMs("hangs")],
        ["a sync every", freshnessMs],
        ["catalog's age: up to", CATALOG_AGE_MS],
        ["visits avoid it within", statedMs("hangs") + CATALOG_AGE_MS],
        ["flag's age: &lt;", MINUTE_MS],
      ] as const)
        expect(diagram).toContain(`${text} ${ms / 1_000} s`);
    });

  test("a first visit follows a drain and a flag once they have the catalog's greatest age", async () => {
    const change = (action: string) => () => stage.operate(`/api/clusters/dublin/${action}`, {});
    const earlier: Earlier[] = [
      [CATALOG_AGE_MS + 1_000, change("drain")],
      [CATALOG_AGE_MS + 1_000, () => stage.changeFlag()],
    ];
    const [visits, flags] = await stage.play([get, flag], earlier);
    await stage.finish(change("undrain"));
    expectVisits(visits, "200 virginia", ["virginia"]);
    expectEach(flags, stage.edition);
  });

  test("a flag is less than a minute old, however far apart an isolate's visits are", async () => {
    const lastOpen =
      (gapMs: DurationMs): Act<DurationMs> =>
      async (isolate) => {
        let openAt = 0;
        for (const startedAt = Date.now(); Date.now() < startedAt + 2 * MINUTE_MS; await sleep(gapMs))
          if ((await isolate.visit()).status === 200) openAt = Date.now();
          else return openAt - closedAt;
        return Infinity;
      };
    let closedAt = 0;
    const close = async (): Promise<void> => {
      await sleep(15_000);
      closedAt = Date.now();
      await stage.operate(FLAG, true, "PUT");
    };
    const lags = await stage.play([2_000, 4_500, 14_000, 25_000, 50_000].map(lastOpen), [[0, close]], NEW);
    await stage.finish(() => stage.operate(FLAG, false, "PUT"));
    expect(Math.max(...lags.flat())).toBeLessThan(MINUTE_MS);
  });
});

describe("a copy fails", () => {
  const BOTH = ["dublin", "virginia"];

  test("a read and a write go to the next copy if it refuses connections", async () => {
    for (const visits of await stage.play([get, post], [nearCopy({ link: "refuses" })]))
      expectVisits(visits, "200 virginia", BOTH);
  });

  test.each([502, 503, 504])("only a read without credentials goes to the next copy after a %i", async (status) => {
    const kinds = status === 503 ? KINDS : NEW;
    const [reads, ...others] = await stage.play([get, signedIn, post], [nearCopy({ pageStatus: status })], kinds);
    expectVisits(reads, "200 virginia", BOTH);
    for (const visits of others) expectVisits(visits, `${status} dublin`, ["dublin"]);
  });

  test("a read and a write get its 500", async () => {
    for (const visits of await stage.play([get, post], [nearCopy({ pageStatus: 500 })]))
      expectVisits(visits, "500 dublin", ["dublin"]);
  });

  test("if it is silent, a read has another copy's page within 5 s, and a write gets 504 after 2 minutes", async () => {
    const [writes, ...reads] = await stage.play([post, get, signedIn], [nearCopy({ isFrozen: true })]);
    for (const visits of reads) expectVisits(visits, "200 virginia", BOTH, [4_000, 5_000]);
    expectVisits(writes, "504 cluster_timeout", ["dublin"], around(2 * MINUTE_MS));
  });

  test("if it drops all packets, a write goes to the next copy after Cloudflare's 522", async () => {
    const [reads, writes] = await stage.play([get, post], [nearCopy({ link: "drops" })]);
    expectVisits(reads, "200 virginia", BOTH, [4_000, 5_000]);
    expectVisits(writes, "200 virginia", BOTH, around(19_000));
  });

  test("if only its pages hang, a single read looks like an export, and gets 504 after 2 minutes like a write", async () => {
    const [reads, writes] = await stage.play([get, post], [nearCopy({ doPagesHang: true })]);
    expectVisits(reads, "504 cluster_timeout", ["dublin"], around(2 * MINUTE_MS));
    expectVisits(writes, "504 cluster_timeout", ["dublin"], around(2 * MINUTE_MS));
  });

  test("plain /proxy waits as long as a visit if it is silent", async () => {
    const headers = { "x-mpreg-position": "51.5,0" };
    const proxy: Act<Outcome> = (isolate) => isolate.api("/proxy/checkout/", "GET", undefined, headers);
    const [reads] = await stage.play([proxy], [nearCopy({ isFrozen: true })], UNCACHED);
    expectVisits(reads, "200 virginia", BOTH, [4_000, 5_000], UNCACHED);
  });

  test.each<[string, Fault]>([
    ["refuses connections", { link: "refuses" }],
    ["fails its check with 500", { checkStatus: 500 }],
    ["hangs", { isFrozen: true }],
  ])("without traffic, routes leave a copy that %s after the stated time and the catalog's age", async (row, fault) => {
    const [routes] = await stage.play([route], [nearCopy(fault, statedMs(row) + CATALOG_AGE_MS)]);
    expectEach(routes, ["virginia", true]);
  });

  describe.each(UNCACHED)("after one visit to an isolate that is $name", (kind) => {
    test.each<[string, Fault, DurationMs]>([
      ["a refused read", { link: "refuses" }, 2_000],
      ["a read of a silent copy", { isFrozen: true }, 19_000],
    ])("%s makes the hubs check the copy at once", async (_, fault, withinMs) => {
      const afterCheck: Act<string> = async (isolate) => {
        await stage.nextCheck();
        stage.near.suffer(fault);
        void get(isolate);
        await sleep(withinMs);
        return (await stage.operate<{ state: string }>("/api/clusters/dublin")).state;
      };
      expect(await stage.play([afterCheck], [], [kind])).toEqual([["critical"]]);
    });
  });

  test("flags, keys and locks are not affected", async () => {
    const earlier: Earlier[] = [nearCopy({ link: "refuses" }, 50_000), [16_000, () => stage.changeFlag()]];
    const [flags, calls] = await stage.play([flag, hubCalls("eu-west")], earlier, UNCACHED);
    expectEach(flags, stage.edition);
    for (const ends of calls) expectEach(Object.values(ends), "ok");
    expect(await stateOfNear()).toBe("critical");
  });
});

describe("all copies fail", () => {
  const ALL = ["dublin", "virginia", "singapore"];

  test("a broken health page harms no visitor", async () => {
    const [routes, ...visits] = await stage.play([route, get, post], [allCopies({ checkStatus: 500 }, 50_000)]);
    expectEach(routes, ["no_eligible_cluster", true]);
    for (const each of visits) expectVisits(each, "200 dublin", ["dublin"]);
  });

  test("a copy that has restarted gets the next visit", async () => {
    const [writes] = await stage.play([post], [allCopies({ link: "refuses" }, 50_000), nearCopy({})]);
    expectVisits(writes, "200 dublin", ["dublin"]);
  });

  test.each<[string, Fault, DurationMs, string, [DurationMs, DurationMs]]>([
    ["have just begun to refuse", { link: "refuses" }, 0, "502 cluster_unreachable", [0, 1_500]],
    ["have just gone silent", { isFrozen: true }, 0, "504 cluster_timeout", around(2 * MINUTE_MS)],
    ["are critical and refuse", { link: "refuses" }, 50_000, "503 no_eligible_cluster", [0, 1_500]],
    ["are critical and silent", { isFrozen: true }, 55_000, "504 cluster_timeout", around(2 * MINUTE_MS)],
  ])("copies that %s give the edge's error, as JSON or as a page", async (_, fault, agoMs, error, times) => {
    const [reads, pages] = await stage.play([get, browse], [allCopies(fault, agoMs)]);
    expectVisits(reads, error, ALL, times);
    for (const { headers } of reads) expect(headers.get("content-type")).toBe("application/problem+json");
    expectPages(pages, error.startsWith("504") ? error : error.replace(/\d+/, "503"));
  });

  test("drained copies give 503, and removed ones 404", async () => {
    const each = (path: string, method: string) => () =>
      Promise.all(ALL.map((id) => stage.operate(`/api/clusters/${id}${path}`, {}, method)));
    const [drained] = await stage.play([get], [[CATALOG_AGE_MS + 1_000, each("/drain", "POST")]]);
    await stage.finish(each("/undrain", "POST"));
    const [removed, pages] = await stage.play([get, browse], [[CATALOG_AGE_MS + 1_000, each("", "DELETE")]]);
    await stage.finish(() => stage.register());
    expectVisits(drained, "503 no_eligible_cluster", [], [0, 1_500]);
    expectVisits(removed, "404 service_unknown", [], [0, 1_500]);
    expectPages(pages, "503 service_unknown");
  });

  function expectPages(pages: readonly Outcome[], error: string): void {
    expectEach(pages.map(endOf), error);
    for (const { headers, text } of pages) {
      expect(headers.get("content-type")).toContain("text/html");
      expect(text).not.toContain("dublin");
    }
  }
});

/** The binding names us-east, which also leads the global keys. eu-west is nearest to the visitors. */
describe.each([
  ["us-east", "fail", "virginia"],
  ["us-east", "hang", "virginia"],
  ["eu-west", "fail", "dublin"],
  ["eu-west", "hang", "dublin"],
] as const)("a region fails: the hubs of %s %s", (region, outage, ownCopy) => {
  const fault = (): void => stage.breakHubs(outage, region);
  const isSlow = region === "eu-west" && outage === "hang";

  test("visits, routes, flags, global keys, locks and registrations work", async () => {
    const earlier: Earlier[] = [
      [55_000, fault],
      [30_000, () => stage.changeFlag("ap-southeast")],
    ];
    const [visits, routes, flags] = await stage.play([get, route, flag], earlier);
    expectVisits(visits, "200 dublin", ["dublin"], [0, 1_000]);
    expectEach(routes, ["dublin", true]);
    // If the next region answers too late, a flag has the value from the stored catalog.
    expectEach(flags, isSlow ? expect.any(Number) : stage.edition);

    const heartbeat: Act<Outcome> = (isolate) => isolate.api(`/api/clusters/${ownCopy}/heartbeat`, "PUT", {});
    const [calls, heartbeats] = await stage.play([hubCalls(region), heartbeat], [[2 * MINUTE_MS, fault]], UNCACHED);
    for (const { regional, eventual, ...others } of calls) {
      expect(regional).toMatch(/^50[34] /);
      expect(eventual).toMatch(region === "us-east" ? /^(ok|50[34] )/ : /^ok/);
      expectEach(Object.values(others), "ok");
    }
    expectEach(heartbeats.map(endOf), "ok");
  });

  if (region === "us-east" && outage === "hang")
    test("a held lock survives, or its signal aborts before the lease can expire", async () => {
      expect((await lossOfLock(fault)) ?? 0).toBeLessThanOrEqual(10_000);
    });
  else
    test("a held lock survives", async () => {
      expect(await lossOfLock(fault)).toBeNull();
    });

  if (region === "us-east")
    test("a write waits for the election", async () => {
      const [writes] = await stage.play([write], [[0, fault]], UNCACHED);
      expectEach(writes.map(endOf), "ok");
      const mostMs = IS_RESPONSIVE ? 6_000 : outage === "fail" ? 1_500 : 4_000;
      for (const { tookMs } of writes) expect(tookMs).toBeLessThan(mostMs);
    });

  if (ownCopy === "dublin")
    test("routes leave a copy that dies with its region after the longer time and the catalog's age", async () => {
      const agoMs = statedMs("goes silent") + CATALOG_AGE_MS;
      const [routes] = await stage.play([route], [[agoMs, fault], nearCopy({ link: "drops" }, agoMs)]);
      expectEach(routes, ["virginia", true]);
    });
});

describe.each([
  ["two regions fail", () => stage.breakHubs("fail", "eu-west", "ap-southeast")],
  ["the binding's region is cut off", () => stage.breakHubs("isolated", "us-east")],
])("the quorum is lost: %s", (situation, fault) => {
  const isCut = situation.includes("cut");
  const heartbeat: Act<Outcome> = (isolate) => isolate.api("/api/clusters/singapore/heartbeat", "PUT", {});

  test("visits, routes, flags, stale reads, eventual keys and registrations work, and global keys do not", async () => {
    const earlier: Earlier[] = [
      [55_000, () => stage.changeFlag()],
      [50_000, fault],
    ];
    const [visits, routes, flags] = await stage.play([get, route, flag], earlier);
    expectVisits(visits, "200 dublin", ["dublin"], [0, 2_500]);
    expectEach(
      routes.map(([copy]) => copy),
      "dublin",
    );
    expectEach(flags, isCut ? expect.any(Number) : stage.edition);

    const [calls, heartbeats] = await stage.play([hubCalls("us-east"), heartbeat], [[MINUTE_MS, fault]], UNCACHED);
    const refused = { write: "503 no_quorum", read: "503 no_quorum", lock: "fails" };
    expectEach(calls, { ...refused, staleRead: "ok", eventual: "ok", regional: "ok", registration: "ok" });
    if (isCut) for (const { text } of heartbeats) expect(JSON.parse(text)).toMatchObject({ cut_off: true });
  });

  test("the first writes fail within 10 s, and writes work in the stated time after the repair", async () => {
    const [first, heartbeats] = await stage.play([write, heartbeat], [[0, fault]], UNCACHED);
    if (isCut) for (const { status } of heartbeats) expect(status).toBe(503);
    for (const outcome of first) {
      expect(["503 no_quorum", "504 outcome_unknown"]).toContain(endOf(outcome));
      const waitMs = outcome.status === 504 ? 10_000 : IS_RESPONSIVE ? 2_000 : 3_000;
      expect(outcome.tookMs, endOf(outcome)).toBeLessThan(waitMs + 1_000);
    }
    await stage.pass(2 * MINUTE_MS);
    const repair: Earlier = [IS_RESPONSIVE ? 5_000 : 51_000, () => stage.platform.outages.clear()];
    const [later] = await stage.play([write], [repair], UNCACHED);
    expectEach(later.map(endOf), "ok");
  });

  test("the signal of a held lock aborts within two thirds of the TTL", async () => {
    expect(await lossOfLock(fault)).toBeLessThanOrEqual(10_000);
  });
});

describe.each(["fail", "hang"] as const)("all hubs %s", (outage) => {
  const fault = (): void => stage.breakHubs(outage);

  test("routes name a dead copy, visits fail over, and flags keep their value", async () => {
    // Nobody reads the flag, so only the scheduled run stores its new value.
    const earlier: Earlier[] = [
      [6 * MINUTE_MS, () => stage.changeFlag()],
      [50_000, fault],
      nearCopy({ link: "refuses" }, 40_000),
    ];
    const [routes, flags, ...visits] = await stage.play([route, flag, get, post], earlier);
    expectEach(routes, ["dublin", false]);
    for (const each of visits)
      expectVisits(each, "200 virginia", ["dublin", "virginia"], [0, outage === "hang" ? 2_500 : 1_000]);
    expectEach(flags, stage.edition);
  });

  test("a new isolate's first flag waits for a slow read of the stored catalog", async () => {
    const timed: Act<[unknown, DurationMs]> = async (isolate) => {
      const startedAt = Date.now();
      return [await flag(isolate), Date.now() - startedAt];
    };
    const slowFault = (): void => {
      fault();
      for (const values of stage.platform.stored) values.readMs = 800;
    };
    const earlier: Earlier[] = [
      [6 * MINUTE_MS, () => stage.changeFlag()],
      [50_000, slowFault],
    ];
    const [[first]] = await stage.play([timed], earlier, NEW);
    for (const values of stage.platform.stored) values.readMs = undefined;
    expect(first?.[0]).toBe(stage.edition);
    expect(first?.[1]).toBeLessThanOrEqual(3_000);
  });

  test("keys, locks and registrations fail, and the signal of a held lock aborts", async () => {
    expect(await lossOfLock(fault)).toBeLessThanOrEqual(10_000);
    const [calls] = await stage.play([hubCalls("us-east")], [], UNCACHED);
    for (const ends of calls) expectEach(Object.values(ends), expect.stringMatching(/^(fails|50[34] )/));
  });
});

describe("a cold isolate", () => {
  test("a visitor waits for the isolates' start, and for one round trip unless the data centre has a catalog", async () => {
    // The wait is that of a federation which has had no outage.
    stage = await Stage.open();
    await stage.retire(2);
    const [visits] = await stage.play([get]);
    expect(visits.map(({ hubTrips }) => hubTrips)).toEqual(KINDS.map(({ hasNeighbour }) => (hasNeighbour ? 0 : 1)));
    // The hubs in Dublin and the page together take less than a round trip to the binding's region.
    expectVisits(visits, "200 dublin", ["dublin"], [0, 60]);
  });

  test.each([
    ["fail", [0, 1_000]],
    ["hang", [1_900, 2_200]],
  ] as const)("while all hubs %s, a new isolate needs the stored catalog", async (outage, times) => {
    // A stored catalog that is still fresh would end the wait sooner.
    const [stored] = await stage.play([get], [[MINUTE_MS, () => stage.breakHubs(outage)]], NEW);
    expectVisits(stored, "200 dublin", ["dublin"], times);
    for (const values of stage.platform.stored) values.clear();
    const [[without]] = await stage.play([get], [], NEW);
    expect(without?.status).toBe(503);
    stage.platform.outages.clear();
    await stage.pass(5 * MINUTE_MS);
  });
});

/** Hubs judge a copy by its past too, and hold back the alerts about something that keeps failing. */
describe("the first fault of new hubs", () => {
  beforeEach(async () => {
    stage = await Stage.open();
  });

  test("three failed visits move a copy's visitors, although its check passes", async () => {
    const failures: Earlier[] = [0, 1, 2].map((at) => [20_000 + at * 1_000, () => get(stage.newIsolate())]);
    const kinds = KINDS.filter(({ idleMs }) => idleMs !== HOUR_MS);
    const [reads] = await stage.play([get], [nearCopy({ pageStatus: 500 }, 23_000), ...failures], kinds);
    // Some of these reads first make a trial at the bad copy.
    expectEach(
      reads.map(({ from }) => from),
      "virginia",
    );
    expect(await stateOfNear()).toBe("passing");
  });

  test.each([
    ["a copy", () => stage.near.suffer({ link: "refuses" }), /Cluster dublin failed/],
    ["a region", () => stage.breakHubs("fail", "us-east"), /Region us-east became unreachable/],
    ["the quorum", () => stage.breakHubs("fail", "eu-west", "ap-southeast"), /unreachable|quorum/],
  ])("the loss of %s is reported", async (_, fault, text) => {
    fault();
    await stage.pass(3 * MINUTE_MS);
    expect(stage.alerts.join()).toMatch(text);
  });

  test("no alert is sent while all hubs fail, and one follows afterwards", async () => {
    stage.breakHubs("fail");
    await stage.pass(10 * MINUTE_MS);
    expect(stage.alerts).toEqual([]);
    stage.platform.outages.clear();
    await stage.pass(3 * MINUTE_MS);
    expect(stage.alerts).not.toEqual([]);
  });
});
