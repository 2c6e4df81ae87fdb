import { expect, onTestFinished, test, vi } from "vitest";
import type { Cluster } from "../../../../client/answers.ts";
import { delaysOf, type UseView } from "../../../../hub-core/services/traffic/cluster-use.ts";
import { callOk, type Target } from "../../../base/api.ts";
import { progress } from "../../output.ts";
import { drainAndWait, undrainAndWait } from "./cluster-waits.ts";

vi.mock("../../../base/api.ts", () => ({ callOk: vi.fn(), segment: String }));
vi.mock("../../output.ts", () => ({ progress: vi.fn(), step: vi.fn(), endSteps: vi.fn() }));

type Scene = Partial<UseView> & {
  readonly active?: object;
  readonly silent?: string[];
  readonly own?: object;
  readonly other?: object;
  /** The number in the cluster's record, which is published later than its owner knows it. */
  readonly published?: number;
  readonly lastsS?: number;
  readonly sites?: object[];
  readonly withheld?: Record<string, string>;
};
const EJECTED = { healthy: false, failing_endpoints: [{ reason: "7 requests hung" }] };
const FAILED = { readiness: { fault: "refused", age_ms: 0 } };
const SITE = { hosts: ["shop.example"], service: "web", paths: [] };
const RECORD = { host: "shop.example", clear_in_ms: null, stays: null, is_back: false };

/** Runs against Cloudflare's delays. `scene` holds for the first 100 s by default. Returns the seconds until the write and the end. */
async function timed(
  wait: typeof drainAndWait,
  scene: Scene,
  timeoutMs = 300_000,
  acceptsOutage = false,
): Promise<number[]> {
  vi.useFakeTimers({ toFake: ["setTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const start = performance.now();
  const seconds = (): number => (performance.now() - start) / 1_000;
  const now = (): Scene => (seconds() < (scene.lastsS ?? 100) ? scene : {});
  const times: number[] = [];
  const write = { $post: () => times.push(seconds()) };
  const usual = {
    state: wait === drainAndWait ? "draining" : "passing",
    keeps_ms: 0,
    idle_ms: null,
    dns: [],
    readiness: { fault: null, age_ms: 0 },
  };
  const clusters = ["a", "b"].map((cluster_id) => ({
    cluster_id,
    healthy: true,
    ...(cluster_id === "b" && scene.other),
    withheld: scene.withheld?.[cluster_id],
  }));
  const api = {
    clusters: {
      ":id": {
        drain: write,
        undrain: write,
        check: { $post: () => null },
        $get: () => ({ in_flight: now().published }),
      },
    },
    sites: {
      $get: () => ({
        sites: scene.sites ?? [SITE],
        services: [
          { name: "web", clusters: clusters.with(0, { ...clusters[0], ...now().own } as never), active: now().active },
        ],
      }),
    },
    traffic: {
      use: {
        $get: () => ({ views: [{ ...usual, ...now() }], silent: now().silent ?? [], ...delaysOf(null, 5_000, false) }),
      },
    },
  };
  vi.mocked(callOk).mockImplementation(async (_, ask) => ask({ api } as never) as never);
  await Promise.all([
    wait({} as Target, { cluster_id: "a", health_check: {} } as Cluster, timeoutMs, async () => acceptsOutage),
    vi.runAllTimersAsync(),
  ]);
  return [...times, seconds()];
}

test.each<[string, Scene, number]>([
  ["quiet isolates", {}, 47 + 29],
  ["a hub that lags", { state: "passing" }, 100 + 47 + 29],
  ["a silent hub", { silent: ["far"] }, 100 + 47 + 29],
  ["pinned visitors", { keeps_ms: 1 }, 100 + 29],
  ["no visitor of a stopped version", { keeps_ms: 1, withheld: { a: "stopped", b: "stopped" } }, 47 + 29],
  ["its DNS record", { dns: [RECORD] }, 100 + 29],
  ["the TTL", { dns: [{ ...RECORD, clear_in_ms: 1 }] }, 100 + 29],
  ["another active cluster", { active: { cluster_id: "a", automatic_failover: true } }, 100 + 29],
  ["a request under way", { idle_ms: 28_000 }, 100],
  ["the requests that the application reports", { in_flight: 1, lastsS: 300 }, 300],
  ["those requests at a hub that only publishes them", { published: 1 }, 100],
  ["the last requests of a failed application for 2 minutes", { ...FAILED, in_flight: 1, lastsS: 900 }, 76 + 120],
])("SITE-31: a drain waits for %s, with and without a site", async (_, scene, end) => {
  expect(await timed(drainAndWait, scene)).toEqual([0, end]);
  expect(await timed(drainAndWait, { ...scene, sites: [] })).toEqual([0, end]);
});

test("SITE-31: a drain refuses an active cluster that nothing would replace, unless its site is closed", async () => {
  const active = { cluster_id: "a", automatic_failover: false };
  await expect(timed(drainAndWait, { active, sites: [] })).rejects.toThrow(/services promote.*Nothing was changed/);
  expect(await timed(drainAndWait, { active, sites: [{ ...SITE, maintenance_since: "then" }] })).toEqual([0, 76]);
});

test("SITE-31: a drain ends at an active last copy only if the user has accepted the outage", async () => {
  const scene = { active: { cluster_id: "a", automatic_failover: true }, other: { healthy: false }, sites: [] };
  await expect(timed(drainAndWait, scene, 1_000)).rejects.toThrow("no other cluster of web is active");
  expect(await timed(drainAndWait, scene, 1_000, true)).toEqual([0, 76]);
});

test.each<[string, Scene, number[]]>([
  ["the application", { readiness: { fault: "refused", age_ms: 0 } }, [100, 147]],
  ["a check of the new version", { readiness: { fault: null, age_ms: 200_000 } }, [100, 147]],
  ["its DNS record", { dns: [RECORD] }, [0, 100]],
  ["the end of an ejection", { own: EJECTED }, [0, 100]],
  ["no more than one endpoint", { own: { ...EJECTED, healthy: true } }, [0, 47]],
])("SITE-31: an undrain waits for %s", async (_, scene, times) => {
  expect(await timed(undrainAndWait, scene)).toEqual(times);
});

test("SITE-31: an undrain whose ejection outlasts the timeout succeeds with a warning", async () => {
  expect(await timed(undrainAndWait, { own: EJECTED }, 10_000)).toEqual([0, 57]);
  expect(progress).toHaveBeenCalledWith(expect.stringMatching(/^warning: a counts as failing.*7 requests hung/));
});

test("the timeout names the obstacle, and does not count drain_time", async () => {
  await expect(timed(drainAndWait, { dns: [{ ...RECORD, stays: "paused" }] }, 1_000)).rejects.toThrow("(paused)");
  expect(await timed(drainAndWait, { keeps_ms: 1 }, 1_000)).toEqual([0, 129]);
});

test("ACTIVE-13: a drain does not wait for a former primary to take over", async () => {
  const active = { cluster_id: "a", automatic_failover: true, former_primaries: ["b"] };
  await expect(timed(drainAndWait, { active })).rejects.toThrow("mpreg services readmit");
});

test.each(["stopped", "replaced"])("SITE-31: a drain sends no visitor to a %s version", async (b) => {
  await expect(timed(drainAndWait, { withheld: { b } })).rejects.toThrow(new RegExp(`${b}.*Nothing was changed`));
});

test("SITE-31: a drain fails if the application still reports open requests at the timeout", async () => {
  await expect(timed(drainAndWait, { in_flight: 3, lastsS: 900 })).rejects.toThrow(/3 open requests.*still be in use/);
});
