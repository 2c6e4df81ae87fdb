import { expect, test } from "vitest";
import { Random } from "../random.ts";
import { Admission, CATCHES_UP_MS, STANDING_MS, type Ticket } from "./admission.ts";
import { PRIORITIES, type Priority } from "./priorities.ts";

interface Source {
  readonly perSecond: number;
  readonly priority?: Priority;
  readonly flow?: readonly string[];
  readonly untilMs?: number;
}

const CAPACITY = 1_000;

/** Offers work to a server that does one piece in each millisecond. Returns what became of each source's work. */
function serve(sources: readonly Source[], forMs = 5_000, { pauseMs = 0, harmlessQueue = 0 } = {}) {
  const results = sources.map(() => ({ waits: [] as number[], refusedAt: [] as number[], expiredAt: [] as number[] }));
  let now = 0;
  let room = 0;
  const admission = new Admission<Ticket & { source: number }>({
    intervalMs: (waiting) => (waiting < harmlessQueue ? CATCHES_UP_MS : STANDING_MS),
    hasRoom: () => room > 0,
    start: ({ source, since }) => {
      room -= 1;
      results[source]?.waits.push(now - since);
    },
    refuse: ({ source, since }) => {
      results[source]?.refusedAt.push(now);
      if (since < now) results[source]?.expiredAt.push(now);
    },
  });
  for (; now < forMs; now++) {
    room = now < pauseMs ? 0 : 1;
    admission.resume(now);
    for (const [source, { perSecond, priority = "write", flow = ["", "", ""], untilMs = forMs }] of sources.entries()) {
      const due = Math.floor(((now + 1) * perSecond) / 1_000) - Math.floor((now * perSecond) / 1_000);
      for (let i = 0; i < due && now < untilMs; i++)
        admission.submit({ source, priority, flow, since: now, deadline: now + 3_000 }, now);
    }
  }
  return results.map(({ waits, refusedAt, expiredAt }) => ({
    served: waits.length,
    refused: refusedAt.length,
    lastRefusedAt: refusedAt.at(-1) ?? 0,
    lastExpiredAt: expiredAt.at(-1) ?? 0,
    worstMs: Math.max(...waits),
    lastMs: waits.at(-1),
    worstOfLastHalfMs: Math.max(...waits.slice(waits.length / 2)),
  }));
}

test.each([2, 5, 50])("LOAD-3: at %i times the capacity, the server stays busy and nothing waits a second", (times) => {
  const [flood] = serve([{ perSecond: times * CAPACITY }]);
  expect(flood?.served).toBe(5 * CAPACITY);
  expect(flood?.worstMs).toBeLessThan(1_000);
  expect(flood?.worstOfLastHalfMs).toBeLessThanOrEqual(200);
});

test("LOAD-3: a burst is served completely, however long it takes", () => {
  const [burst] = serve([{ perSecond: 2_000 * CAPACITY, untilMs: 1 }]);
  expect(burst).toMatchObject({ served: 2_000, refused: 0 });
});

test("LOAD-3: a short queue survives a pause of two seconds, and a flood is still refused", () => {
  const options = { pauseMs: 2_000, harmlessQueue: 128 };
  expect(serve([{ perSecond: 50 }], 5_000, options)).toMatchObject([{ served: 250, refused: 0 }]);
  expect(serve([{ perSecond: 2 * CAPACITY }], 5_000, options)[0]?.worstMs).toBeLessThan(1_000);
});

test("LOAD-10: harmless work is shed too if the server stays behind", () => {
  const after = (ms: number) => serve([{ perSecond: 1.2 * CAPACITY }], ms, { harmlessQueue: Infinity })[0];
  expect(after(10_000)?.refused).toBe(0);
  expect(after(15_000)?.lastMs).toBeLessThanOrEqual(200);
});

test("LOAD-3: a lasting flood is refused when it arrives, and not after it was queued", () => {
  const [flood] = serve([{ perSecond: 5 * CAPACITY }]);
  expect(flood?.refused).toBeGreaterThan(19 * CAPACITY);
  expect(flood?.lastExpiredAt).toBeLessThan(2_500);
});

test("LOAD-3: within a second after the load has ended, nothing waits and nothing is refused", () => {
  const [, steady] = serve([{ perSecond: 5 * CAPACITY, untilMs: 3_000 }, { perSecond: CAPACITY / 2 }], 4_000);
  expect(steady?.lastMs).toBeLessThanOrEqual(1);
  expect(steady?.lastRefusedAt).toBeLessThan(3_500);
});

test("LOAD-1: when all classes flood, each gets more than the next, and none starves", () => {
  const served = serve(PRIORITIES.map((priority) => ({ priority, perSecond: CAPACITY }))).map(({ served }) => served);
  for (let at = 1; at < served.length; at++) expect(served[at - 1]).toBeGreaterThan(3 * (served[at] ?? 0));
  expect(served.at(-1)).toBeGreaterThan(0);
});

test.each([
  ["another namespace with many tokens", (n: number) => ["other", `token-${n}`, ""]],
  ["another token of its namespace", (n: number) => ["own", "other", `cluster-${n}`]],
  ["another cluster of its token", () => ["own", "own", "other"]],
])("LOAD-2: a flood from %s takes nothing from a modest caller", (_, flowOf) => {
  const flood = Array.from({ length: 10 }, (_, n) => ({ flow: flowOf(n), perSecond: CAPACITY / 2 }));
  const [modest] = serve([{ flow: ["own", "own", "own"], perSecond: CAPACITY / 4 }, ...flood]);
  expect(modest?.refused).toBe(0);
  expect(modest?.worstMs).toBeLessThan(10);
});

test("LOAD-2: a modest caller gets through although its class has few turns, and the flood's queue is kept short", () => {
  const higher = (["peer", "urgent", "read"] as const).map((priority) => ({ priority, perSecond: CAPACITY }));
  const [modest, flood] = serve(
    [{ flow: ["", "own", ""], perSecond: 1, priority: "listing" }, { perSecond: 40, priority: "listing" }, ...higher],
    20_000,
  );
  expect(modest?.refused).toBe(0);
  expect(flood?.refused).toBeGreaterThan(700);
  expect(flood?.worstMs).toBeLessThan(1_000);
});

test("LOAD-2: a modest caller outwaits a stall while the flood is refused before it reaches the queue", () => {
  const refused: string[] = [];
  const admission = new Admission<Ticket>({
    hasRoom: () => false,
    start: () => undefined,
    refuse: ({ flow }) => void refused.push(...flow),
  });
  const work = (name: string, since: number): Ticket => ({ priority: "write", flow: [name], since, deadline: 5_000 });
  let now = 0;
  for (; refused.length === 0; now++) admission.submit(work("flood", now), now);
  admission.submit(work("modest", now), now);
  for (const end = now + 900; now < end; now++) {
    admission.passedBy(work("flood", now));
    admission.resume(now);
  }
  expect([admission.waiting, refused.includes("modest")]).toEqual([1, false]);
});

test("LOAD-7: the only heartbeat of a cluster outwaits an overload by other clusters", () => {
  const clusters = Array.from({ length: 900 }, (_, n) => ["", "", `c${n}`]);
  const flood = clusters.map((flow) => ({ priority: "urgent" as const, flow, perSecond: 4 }));
  const rare = serve([...flood, { priority: "urgent", flow: ["", "", "rare"], perSecond: 0.5 }]).at(-1);
  expect(rare).toMatchObject({ served: 2, refused: 0 });
  expect(rare?.worstMs).toBeGreaterThan(400);
});

test("LOAD-4: all work is started, refused or cancelled exactly once, never after its deadline, and little of it waits", () => {
  const random = new Random(52);
  const ended = new Map<Ticket, number>();
  const end = (work: Ticket) => void ended.set(work, (ended.get(work) ?? 0) + 1);
  let now = 0;
  let room = 0;
  const start = (work: Ticket) => {
    expect(now).toBeLessThan(work.deadline);
    room -= 1;
    end(work);
  };
  const admission = new Admission({ hasRoom: () => room > 0, start, refuse: end }, 50);
  const all: Ticket[] = [];
  for (; now < 20_000; now += random.below(8)) {
    const priority = PRIORITIES[random.below(PRIORITIES.length)] as Priority;
    const work = {
      priority,
      flow: [`${random.below(3)}`, `${random.below(9)}`],
      since: now,
      deadline: now + random.below(900),
    };
    all.push(work);
    admission.submit(work, now);
    const gone = all.at(-1 - random.below(99));
    if (gone && random.below(9) === 0 && admission.cancel(gone)) end(gone);
    if (random.below(9) === 0) room = random.below(6);
    admission.resume(now);
    expect(admission.waiting).toBeLessThanOrEqual(50);
  }
  admission.clear();
  expect(all.filter((work) => ended.get(work) !== 1)).toEqual([]);
});
