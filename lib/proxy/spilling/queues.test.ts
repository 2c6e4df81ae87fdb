import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Random } from "../../../hub-core/base/random.ts";
import { firstAnswer } from "../failover.ts";
import { Outliers } from "../outliers.ts";
import { NO_BODY, type Payload } from "../payload.ts";
import { Queues } from "./queues.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const WORK_MS = 400;
const UPLOAD = { kind: "stream", length: 0, movedAt: () => Date.now() } as Payload;
const FILE = new Headers({ "last-modified": new Date(0).toUTCString() });
const CALL = {
  method: "POST",
  isUpgrade: false,
  gone: null,
  now: () => Date.now(),
  limits: { timeoutMs: 60_000, maxRequestBytes: 0, maxAttempts: 1, hedgeAfter: null, retryPart: 0 },
  transport: { send: vi.fn(), discard: vi.fn(), tie: vi.fn() },
};

interface Visit {
  page?: string;
  method?: string;
  /** Set for a visitor. */
  kind?: number;
  sticky?: string | null;
  /** Time for which the request needs no worker. */
  idleMs?: number;
  payload?: Payload;
}

/** One proxy before three copies, after a calm start. Four workers serve 10 requests a second. */
async function planet(workers = [4, 8, 8]) {
  const random = new Random(1);
  const stats = { outliers: new Outliers(), queues: new Queues() };
  const copyOf = (cluster_id: string, at: number) => {
    const freeAt: number[] = Array(workers[at]).fill(0);
    return {
      cluster_id,
      hub_id: "hub",
      url: "",
      score: 50 * at,
      freeAt,
      slowdown: 1,
      status: 200,
      queueMs: Infinity,
      flaky: 0,
    };
  };
  const copies = { home: copyOf("home", 0), next: copyOf("next", 1), far: copyOf("far", 2) };
  const visit = async ({ page = "/", method = "POST", kind, sticky = null, idleMs = 0, payload = NO_BODY }: Visit) => {
    const at = Date.now();
    const choice = { named: Object.values(copies), stats, kind, others: async () => [], spillable: { page, sticky } };
    const { target, answer } = await firstAnswer({ ...CALL, method }, payload, choice, (to) => {
      if (page === "/logo.png") return Promise.resolve({ status: 200, headers: FILE });
      if (page === "/pay") return Promise.resolve({ status: 503, headers: new Headers() });
      const { freeAt, slowdown, status, queueMs, flaky } = to as typeof copies.home;
      if (Math.min(...freeAt) - at > queueMs || random.float() < flaky)
        return Promise.resolve({ status: 503, headers: new Headers() });
      const workMs = status === 200 ? WORK_MS * slowdown * (0.5 + random.float()) : 0;
      const endsAt = Math.max(at, freeAt.sort((a, b) => a - b)[0] as number) + workMs;
      freeAt[0] = endsAt;
      return new Promise((done) => setTimeout(() => done({ status, headers: new Headers() }), endsAt - at + idleMs));
    });
    return {
      to: target.cluster_id,
      sticky,
      isHarmed: answer?.status !== 200 || Date.now() - at - idleMs > WORK_MS + 1_000,
    };
  };
  /** Returns percentages of the requests that have been answered. */
  const offer = async (perSecond: number, seconds: number, visitOf: (draw: number) => Visit = () => ({})) => {
    const all: Awaited<ReturnType<typeof visit>>[] = [];
    for (let ms = 0; ms < seconds * 1_000; ms += (-Math.log(1 - random.float()) * 1_000) / perSecond)
      setTimeout(async () => all.push(await visit(visitOf(random.float()))), ms);
    await vi.advanceTimersByTimeAsync(seconds * 1_000);
    const percent = (is: (one: (typeof all)[number]) => boolean, of = all) => (100 * of.filter(is).length) / of.length;
    const sticky = all.filter((one) => one.sticky);
    return {
      harmed: percent(({ isHarmed }) => isHarmed),
      moved: percent(({ to }) => to !== "home"),
      far: percent(({ to }) => to === "far"),
      next: percent(({ to }) => to === "next"),
      stickyMoved: percent(({ to }) => to !== "home", sticky),
    };
  };
  expect(await offer(4, 20)).toMatchObject({ moved: 0 });
  return { ...copies, offer, visit };
}

const SPARE = [400, 400, 400];
const read = (): Visit => ({ method: "GET" });

test.each([15, 30])("SPILL-10 and SPILL-12: of %i requests a second, only the excess over 10 travels", async (rate) => {
  const { offer } = await planet();
  const { harmed, moved } = await offer(rate, 60);
  expect(harmed).toBeLessThan(6);
  expect(Math.abs(moved - (100 - 1_000 / rate))).toBeLessThan(6);
  await offer(4, 20);
  expect(await offer(4, 30)).toMatchObject({ moved: 0 });
});

test("SPILL-12: a slow copy with spare workers loses its clients for as long as it is slow", async () => {
  const { home, offer } = await planet(SPARE);
  home.slowdown = 10;
  await offer(4, 30, read);
  expect((await offer(4, 600, (draw) => (draw < 0.5 ? read() : {}))).harmed).toBeLessThan(5);
  home.slowdown = 1;
  await offer(4, 30);
  expect(await offer(4, 30)).toMatchObject({ moved: 0 });
});

test.each<[string, (draw: number) => Visit]>([
  ["slow requests for the same page", (draw) => ({ idleMs: draw < 0.3 ? 3_000 : 0 })],
  ["long polls", (draw) => (draw < 0.8 ? { page: "/poll", idleMs: 30_000 * draw } : {})],
  ["requests for only one slow page", () => ({ page: "/report", idleMs: 3_000 })],
  ["uploads", () => ({ payload: UPLOAD, idleMs: 5_000 })],
])("SPILL-11: %s move nobody", async (_, visitOf) => {
  const { offer } = await planet();
  expect(await offer(4, 120, visitOf)).toMatchObject({ moved: 0 });
});

test("SPILL-14 and SPILL-16: if all copies get slow, only a few reads of other callers than visitors travel, and later none", async () => {
  const { offer, home, next, far } = await planet(SPARE);
  for (const copy of [home, next, far]) copy.slowdown = 10;
  expect((await offer(5, 120, read)).moved).toBeLessThan(1);
  await offer(1, 600);
  expect(await offer(5, 120, read)).toMatchObject({ moved: 0 });
});

const DURATIONS: Record<string, (draw: number, sinceMs: number) => number> = {
  "3 s": () => 3_000,
  "1 to 10 s": (draw) => 1_000 + 9_000 * draw,
  "1, 2, 4 and then 8 s": (_, sinceMs) => 1_000 * 2 ** Math.min(3, Math.floor(sinceMs / 15_000)),
};

test.each<[string, Visit]>([
  ["writes", {}],
  ["sticky reads", { method: "GET", sticky: "ada" }],
  ["visitors' reads", { method: "GET", kind: 1 }],
  ["reads of another route", { method: "GET", page: "/report" }],
])("SPILL-15: %s stay when they turn to slow work", async (_, visit) => {
  for (const [name, durationOf] of Object.entries(DURATIONS))
    for (const rate of [2, 30]) {
      const { offer } = await planet(SPARE);
      await offer(rate, 5, () => ({ ...visit, page: "/" }));
      const since = Date.now();
      const { moved } = await offer(rate, 60, (draw) => ({ ...visit, idleMs: durationOf(draw, Date.now() - since) }));
      expect(moved, `${name}, ${rate} a second`).toBe(0);
    }
});

test("SPILL-15: a queue of slow work spills", async () => {
  const { offer } = await planet([4, 400, 400]);
  await offer(4, 20, () => ({ idleMs: 2_000 }));
  expect((await offer(20, 60, () => ({ idleMs: 2_000 }))).moved).toBeGreaterThan(40);
});

test("SPILL-10: a route that is refused everywhere moves nobody", async () => {
  const { offer } = await planet(SPARE);
  expect(await offer(20, 120, (draw) => ({ page: draw < 0.1 ? "/pay" : "/", kind: Number(draw < 0.1) }))).toMatchObject(
    { moved: 0 },
  );
});

test("SPILL-13: the nearest host with room gets most of the excess", async () => {
  const { offer } = await planet([4, 400, 400]);
  await offer(20, 10);
  expect((await offer(20, 30)).far).toBeLessThan(3);
});

test.each([429, 500])("SPILL-13: a copy that answers %i at once attracts nobody", async (status) => {
  const { next, offer } = await planet();
  next.status = status;
  const figures = await offer(20, 60);
  expect(figures.next).toBeLessThan(1);
  expect(figures.harmed).toBeLessThan(6);
});

test("SPILL-11: files that pass the queue do not hide it", async () => {
  const { offer } = await planet();
  expect((await offer(40, 60, (draw) => (draw < 0.5 ? { page: "/logo.png" } : {}))).harmed).toBeLessThan(3);
});

test("SPILL-13: a home without peers spills to a backup, but not to a last resort", async () => {
  const { next, far, offer } = await planet();
  [next.score, far.score] = [60_000, 6_000];
  expect((await offer(20, 30)).far).toBeGreaterThan(40);
  far.score = 60_000;
  expect(await offer(20, 10)).toMatchObject({ moved: 0 });
});

test("SPILL-13: a backup gets no guests while the home has a peer", async () => {
  const { next, offer } = await planet();
  next.score += 6_000;
  const figures = await offer(20, 30);
  expect(figures.next).toBe(0);
  expect(figures.far).toBeGreaterThan(40);
});

test("SPILL-13: sticky clients move only if the others are not enough", async () => {
  const { offer } = await planet();
  await offer(15, 10);
  expect((await offer(15, 60, (draw) => ({ sticky: draw < 0.3 ? `${draw}` : null }))).stickyMoved).toBeLessThan(2);
  expect((await offer(15, 60, (draw) => ({ sticky: `${draw}` }))).stickyMoved).toBeGreaterThan(25);
});

test("SPILL-13: requests that a sticky client sends together get the same endpoint", async () => {
  const { offer, visit } = await planet();
  await offer(20, 20);
  const together = Promise.all(Array.from({ length: 30 }, () => visit({ sticky: "ada" })));
  await vi.runAllTimersAsync();
  expect(new Set((await together).map(({ to }) => to)).size).toBe(1);
});

test("SPILL-14: hosts that always take twice as long still take the excess", async () => {
  const { next, far, offer } = await planet([4, 400, 400]);
  for (const host of [next, far]) host.slowdown = 2;
  expect((await offer(15, 120)).harmed).toBeLessThan(10);
});

// Without any queue, 55 % find all workers busy, by Erlang's loss formula.
test.each([
  [0, 55],
  [200, 50],
])("SPILL-10: a copy that answers 503 beyond a queue of %i ms keeps what it can serve", async (ms, least) => {
  const { home, next, far, offer } = await planet([8, 16, 16]);
  for (const copy of [home, next, far]) copy.queueMs = ms;
  const { harmed, moved } = await offer(40, 120);
  expect(harmed).toBeLessThan(10);
  expect(moved).toBeLessThan(least + 15);
});

test("SPILL-10: a 503 now and then moves nobody", async () => {
  const { home, offer } = await planet(SPARE);
  home.flaky = 0.02;
  expect((await offer(10, 600)).moved).toBeLessThan(1);
});
