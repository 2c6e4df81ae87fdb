import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Budget } from "../../hub-core/base/load/budget.ts";
import type { Send } from "./attempt.ts";
import type { Target } from "./candidates.ts";
import { type Call, type Choice, firstAnswer } from "./failover.ts";
import { Outliers } from "./outliers.ts";
import type { Payload } from "./payload.ts";
import { type ProbePath, Unsent } from "./transport.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** How long each cluster takes; and which never answer. */
type Behaviour = Readonly<Record<string, number | "silent" | "refuses" | "breaks" | "is busy">>;

interface FailoverOptions extends Omit<Call<Response>, "limits">, Pick<Choice, "others" | "judged"> {
  readonly payload: Payload;
  readonly maxAttempts: number;
  readonly timeoutMs: number;
  readonly hedgeAfterMs: number | null;
  readonly budget: Budget;
  readonly outliers: Outliers;
  readonly send: Send<Response>;
}

function fixture(behaviour: Behaviour, more: Partial<FailoverOptions> = {}, named = Number.POSITIVE_INFINITY) {
  const asked: string[] = [];
  const cancelled: string[] = [];
  const ends: string[] = [];
  const send: FailoverOptions["send"] = ({ cluster_id }, { signal }) => {
    asked.push(cluster_id);
    const does = behaviour[cluster_id] ?? "silent";
    return new Promise((resolve, reject) => {
      signal.addEventListener("abort", () => {
        cancelled.push(cluster_id);
        reject(new Error("aborted"));
      });
      if (does === "refuses") reject(new Unsent());
      if (does === "breaks") reject(new Error("Network connection lost."));
      if (does === "is busy") resolve(new Response(null, { status: 503 }));
      if (typeof does === "number") setTimeout(() => resolve(new Response(cluster_id)), does);
    });
  };
  const about: FailoverOptions = {
    method: "GET",
    payload: { kind: "none" },
    isUpgrade: false,
    gone: new AbortController().signal,
    maxAttempts: 3,
    timeoutMs: 30_000,
    hedgeAfterMs: 100,
    budget: new Budget({ max: 5, perSecond: 5 / 60 }),
    outliers: new Outliers(),
    others: async () => [],
    now: Date.now,
    judged: ({ cluster_id }, { ending }) => void ends.push(`${cluster_id} ${ending}`),
    send,
    transport: { send: vi.fn(), discard: vi.fn(), tie: vi.fn() },
    ...more,
  };
  const [first, ...others] = Object.keys(behaviour)
    .slice(0, named)
    .map((cluster_id): Target => ({ cluster_id, hub_id: "h", url: "http://x" }));
  const ask = async () => {
    const startedAt = Date.now();
    const limits = { ...about, hedgeAfter: about.hedgeAfterMs, maxRequestBytes: 0, retryPart: 0.1 };
    const choice = { ...about, named: [first as Target, ...others], stats: about };
    const outcome = firstAnswer({ ...about, limits }, about.payload, choice, about.send, about.budget);
    await vi.runAllTimersAsync();
    const { target, attempts, answer } = await outcome;
    return { by: target.cluster_id, attempts, answered: answer !== null, tookMs: Date.now() - startedAt };
  };
  return { asked, cancelled, ends, about, ask };
}

test("a read whose first cluster is slow is answered by the second, and the first is let go", async () => {
  const { ask, cancelled, ends } = fixture({ a: "silent", b: 10, c: 10 });
  expect(await ask()).toMatchObject({ by: "b", attempts: 2, answered: true });
  expect(cancelled).toEqual(["a"]);
  expect(ends.sort()).toEqual(["a late", "b answered"]);
});

test("the first cluster's response is used if it arrives before the hedge's", async () => {
  const quick = fixture({ a: 90, b: 10 });
  expect(await quick.ask()).toMatchObject({ by: "a", attempts: 1 });
  const slow = fixture({ a: 150, b: 100 });
  expect(await slow.ask()).toMatchObject({ by: "a", attempts: 2 });
  expect(slow.cancelled).toEqual(["b"]);
});

test("writes, bodies and requests past the budget are never hedged", async () => {
  const kept = { kind: "kept", bytes: new ArrayBuffer(1) } as const;
  for (const more of [
    { method: "PUT" },
    { isUpgrade: true },
    { payload: kept },
    { budget: new Budget({ max: 0, perSecond: 0 }) },
    { hedgeAfterMs: null },
  ]) {
    const { ask, asked } = fixture({ a: 500, b: 10 }, more);
    expect(await ask()).toMatchObject({ by: "a", attempts: 1 });
    expect(asked).toEqual(["a"]);
  }
});

test.each([
  [
    { b: 10, backMs: 5_000 },
    { by: "b", answered: true, tookMs: 10 },
  ],
  [
    { b: "refuses", backMs: 5_000 },
    { by: "a", answered: true, tookMs: 5_000 },
  ],
  [
    { b: "refuses", backMs: null },
    { answered: false, tookMs: 30_000 },
  ],
  [
    { b: "breaks", backMs: 5_000 },
    { answered: false, tookMs: 0 },
  ],
] as const)(
  "a write waits for a restarting node only if it reached no other cluster: %j",
  async ({ b, backMs }, outcome) => {
    const startedAt = Date.now();
    const isBack = (withinMs: number) =>
      new Promise<boolean>((resolve) => setTimeout(() => resolve(backMs !== null), backMs ?? withinMs));
    const send: Send<Response> = async (target, control) => {
      if (target.cluster_id === "b") return fixture({ b }).about.send(target, control);
      if (Date.now() > startedAt) return new Response();
      throw new Unsent("", { cause: { isBack } });
    };
    expect(await fixture({ a: 0, b }, { method: "POST", send }).ask()).toMatchObject(outcome);
  },
);

test("unsent requests fail over regardless of the retry budget, but others do not", async () => {
  const budget = new Budget({ max: 0, perSecond: 0 });
  expect(await fixture({ a: "refuses", b: 10 }, { budget }).ask()).toMatchObject({ by: "b", answered: true });
  const silent = fixture({ a: "silent", b: 10 }, { budget, hedgeAfterMs: null, timeoutMs: 100 });
  expect(await silent.ask()).toMatchObject({ by: "a", attempts: 1, answered: false });
});

test("when both fail the next is asked, and when one of two fails the other is waited for", async () => {
  const { ask, asked } = fixture({ a: 300, b: "refuses", c: 10 });
  expect(await ask()).toMatchObject({ by: "a", attempts: 2 });
  expect(asked).toEqual(["a", "b"]);
  const dead = fixture({ a: "refuses", b: "refuses", c: 10 });
  expect(await dead.ask()).toMatchObject({ by: "c", attempts: 3 });
});

/** No `hedge_after` is set. The servers answer the probes for which `answers` is true, and swallow the others. */
function probed(answers: (path: string) => boolean = () => false) {
  const probes: string[] = [];
  const probe = ({ cluster_id }: Target, { rest }: ProbePath) =>
    new Promise<boolean>((resolve) => {
      probes.push(`${cluster_id} /${rest}`);
      if (answers(`/${rest}`)) resolve(true);
    });
  const transport = { send: vi.fn(), discard: vi.fn(), tie: vi.fn(), probe };
  return { probes, more: { hedgeAfterMs: null, timeoutMs: 120_000, transport } };
}

test.each([
  ["is quick", 900, () => true, 0],
  ["takes 20 s", 20_000, () => true, 3],
  ["takes almost the whole timeout", 119_000, () => true, 4],
  ["takes 20 s behind a firewall that swallows our path", 20_000, (path: string) => path === "/", 4],
  ["keeps a single worker busy for 3.5 s", 3_500, () => false, 2],
])("a read that %s runs once", async (_, a, answers, sent) => {
  const { probes, more } = probed(answers);
  const { ask, ends } = fixture({ a, b: 10 }, more);
  expect(await ask()).toMatchObject({ by: "a", attempts: 1 });
  expect([ends, probes.length]).toEqual([["a answered"], sent]);
});

test("reads are hedged when their server has answered nothing for 3 s, and share their probes", async () => {
  const { probes, more } = probed();
  const { ask } = fixture({ a: "silent", b: 10 }, more);
  for (const outcome of await Promise.all([ask(), ask(), ask()])) expect(outcome).toMatchObject({ by: "b" });
  expect(probes).toEqual(["a /.well-known/mpreg-probe", "a /"]);
  expect(await fixture({ a: "silent", b: 10 }, more).ask()).toMatchObject({ by: "b", tookMs: 4_010 });
});

test("a read is hedged if its server stops after the first probe", async () => {
  const { probes, more } = probed(() => probes.length === 1);
  expect(await fixture({ a: "silent", b: 10 }, more).ask()).toMatchObject({ by: "b", tookMs: 7_010 });
});

test("an export that keeps single workers busy does not occupy a third copy", async () => {
  const { ask, asked } = fixture({ a: 25_000, b: 25_000, c: 25_000 }, probed().more);
  expect([(await ask()).by, asked]).toEqual(["a", ["a", "b"]]);
});

test.each([
  [302, 20_000, "a"],
  [410, 20_000, "a"],
  [410, "silent", "b"],
  [200, 20_000, "b"],
] as const)("if a hedge gets %i and the first server takes %s, the answer is that of %s", async (status, a, by) => {
  const send: Send<Response> = async (target, control) =>
    target.cluster_id === "b" ? new Response(null, { status }) : fixture({ a }).about.send(target, control);
  expect(await fixture({ a, b: 0 }, { ...probed().more, send }).ask()).toMatchObject({ by, answered: true });
});

test("a read that Cloudflare has ended with 524 is not repeated", async () => {
  const send = async () => new Response(null, { status: 524 });
  expect(await fixture({ a: 0, b: 0 }, { send }).ask()).toMatchObject({ by: "a", attempts: 1 });
});

test("a hanging cluster is ejected, and its trial request is hedged", async () => {
  const { ask, about, ends } = fixture({ a: "silent", b: 10, c: 10 });
  for (let i = 0; i < 5; i++) await ask();
  expect(await ask()).toMatchObject({ by: "b", attempts: 1 });
  expect(ends.filter((end) => end === "a late").length).toBe(5);
  await vi.advanceTimersByTimeAsync(2_000);
  // A trial request is hedged even if hedging is not configured.
  const { outliers } = about;
  const later = fixture({ a: "silent", b: 10 }, { outliers, hedgeAfterMs: null });
  const tried = await later.ask();
  expect([tried.by, tried.attempts]).toEqual(["b", 2]);
  expect(await later.ask()).toMatchObject({ by: "b", attempts: 1 });
});

test("clusters that come back from a crash and cannot keep up are spared by the budget, like any others", async () => {
  const outliers = new Outliers();
  const dead = fixture(
    { a: "refuses", b: "refuses", c: "refuses" },
    { outliers, budget: new Budget({ max: 5, perSecond: 5 / 60 }) },
  );
  await dead.ask();
  const busy = fixture(
    { a: "is busy", b: "is busy", c: "is busy" },
    { outliers, budget: new Budget({ max: 5, perSecond: 5 / 60 }) },
  );
  for (let i = 0; i < 50; i++) await busy.ask();
  expect(busy.asked.length).toBeLessThanOrEqual(50 + 5 + 5);
});

test("a cluster that takes longer than the others comes back after its trial", async () => {
  const { ask, about } = fixture({ a: 600, b: 10 }, { hedgeAfterMs: null });
  for (let i = 0; i < 20; i++) await ask();
  about.outliers.note("a http://x", "unsent", Date.now());
  expect(await ask()).toMatchObject({ by: "b" });
  await vi.advanceTimersByTimeAsync(2_000);
  expect(await ask()).toMatchObject({ by: "a", attempts: 1 });
  expect(await ask()).toMatchObject({ by: "a", attempts: 1 });
});

test("the timeout for a body of unknown length runs from its last chunk", async () => {
  let movedAt = Date.now();
  const moving = setInterval(() => (movedAt = Date.now()), 1_000);
  setTimeout(() => clearInterval(moving), 60_500);
  const length = null;
  const payload = {
    kind: "stream",
    stream: new ReadableStream(),
    broken: null,
    length,
    movedAt: () => movedAt,
  } as const;
  const { ask } = fixture({ a: "silent" }, { method: "POST", payload });
  expect(await ask()).toMatchObject({ answered: false, tookMs: 90_000 });
});

test("a large body whose length is known has its time to come and to be worked on", async () => {
  const payload = {
    kind: "stream",
    stream: new ReadableStream(),
    broken: null,
    length: 1_000_000,
    movedAt: () => 0,
  } as const;
  const { ask } = fixture({ a: 5_000 }, { method: "POST", payload });
  expect(await ask()).toMatchObject({ answered: true, tookMs: 5_000 });
});

test("slow connection failures do not extend a read's deadline", async () => {
  const clusters = Object.fromEntries(Array.from({ length: 30 }, (_, i) => [`c${i}`, 3_000]));
  const send = (): Promise<never> => new Promise((_, reject) => setTimeout(() => reject(new Unsent()), 3_000));
  const { ask } = fixture(clusters, { send, hedgeAfterMs: null });
  const { answered, tookMs } = await ask();
  expect([answered, tookMs <= 33_000]).toEqual([false, true]);
});

test("the end of an attempt carries its response, which may come from a cache", async () => {
  const cached: boolean[] = [];
  for (const headers of [{ age: "0" }, {}]) {
    const send = async () => new Response("x", { headers });
    await fixture(
      { a: 1 },
      { send, judged: (_, { answer }) => void cached.push(answer?.headers.get("age") === "0") },
    ).ask();
  }
  expect(cached).toEqual([true, false]);
});

test("hedging past a hanging cluster costs no retry budget", async () => {
  const budget = new Budget({ max: 0, perSecond: 0 });
  const more = { ...probed().more, budget, outliers: new Outliers() };
  const hangs = fixture({ a: "silent", b: 10 }, more);
  const waiting = Array.from({ length: 100 }, () => hangs.ask());
  await fixture({ b: 25_000 }, more).ask();
  const by = (await Promise.all(waiting)).map((outcome) => outcome.by);
  expect(new Set(by)).toEqual(new Set(["b"]));
  await vi.advanceTimersByTimeAsync(60_000);
  const slow = fixture({ c: "silent", d: "silent" }, { ...more, outliers: new Outliers() });
  expect(await slow.ask()).toMatchObject({ by: "c", attempts: 1, answered: false });
});

/** Asks as the router would, of `behaviour`'s clusters in their order. */
function world(behaviour: Behaviour, more: Partial<FailoverOptions> = {}) {
  const decisions: string[][] = [];
  const others: FailoverOptions["others"] = async (than) => {
    const left = Object.keys(behaviour).filter((id) => !than.includes(id));
    decisions.push(left.slice(0, 3));
    return left.slice(0, 3).map((cluster_id) => ({ cluster_id, hub_id: "h", url: "http://x" }));
  };
  return { ...fixture(behaviour, { others, ...more }, 3), decisions };
}

test("unreachable clusters do not count as attempts, and a new decision replaces them", async () => {
  const dead = { a: "refuses", b: "refuses", c: "refuses", d: "refuses", e: "refuses", f: "refuses" } as const;
  for (const method of ["GET", "POST"]) {
    const { ask, decisions } = world({ ...dead, g: 10 }, { method });
    expect(await ask()).toMatchObject({ by: "g", attempts: 7 });
    // The dead clusters are now known and skipped.
    expect(await ask()).toMatchObject({ by: "g", attempts: 1 });
    expect(decisions).toEqual([["d", "e", "f"], ["g"], ["g"]]);
  }
});

test("a request makes a bounded number of decisions if no cluster is reachable", async () => {
  const dead = Object.fromEntries(Array.from({ length: 300 }, (_, i) => [`c${i}`, "refuses"] as const));
  const { ask, decisions } = world(dead);
  expect(await ask()).toMatchObject({ answered: false, attempts: 195 });
  expect(decisions).toHaveLength(64);
});

test("a request that fails at its clusters stops at the attempt limit", async () => {
  const { ask, decisions } = world({ a: "is busy", b: "breaks", c: "refuses", d: "breaks", e: 10 });
  expect(await ask()).toMatchObject({ by: "d", attempts: 4, answered: false });
  expect(decisions).toEqual([["d", "e"]]);
});

test("a streamed body fails over as long as it is unread", async () => {
  const payload = (stream: ReadableStream) =>
    ({ kind: "stream", stream, broken: null, length: 9, movedAt: () => 0 }) as const;
  const whole = fixture({ a: "refuses", b: 10 }, { method: "POST", payload: payload(new ReadableStream()) });
  expect(await whole.ask()).toMatchObject({ by: "b", attempts: 2 });
  const begun = new ReadableStream();
  begun.getReader();
  const partly = fixture({ a: "refuses", b: 10 }, { method: "PUT", payload: payload(begun) });
  expect(await partly.ask()).toMatchObject({ by: "a", attempts: 1, answered: false });
});

test("a client disconnect cancels all attempts without blaming the clusters", async () => {
  for (const more of [{}, { method: "PUT" }, { hedgeAfterMs: null }, { isUpgrade: true }]) {
    const client = new AbortController();
    const { ask, asked, cancelled, ends, about } = fixture(
      { a: "silent", b: "silent", c: 10 },
      { ...more, gone: client.signal },
    );
    const balance = about.budget;
    setTimeout(() => client.abort(), 150);
    expect(await ask()).toMatchObject({ answered: false, tookMs: 150 });
    expect([cancelled, ends]).toEqual([asked, []]);
    expect(asked).not.toContain("c");
    expect(about.outliers.isSilent("a http://x", 0)).toBe(false);
    expect(balance.take(0)).toBe(true);
  }
});

test("no attempt starts if the client disconnects during a new decision", async () => {
  const client = new AbortController();
  const others: FailoverOptions["others"] = async () => {
    client.abort();
    return [{ cluster_id: "b", hub_id: "h", url: "http://x" }];
  };
  const { ask, asked } = fixture({ a: "refuses", b: 10 }, { others, method: "POST", gone: client.signal }, 1);
  expect(await ask()).toMatchObject({ answered: false });
  expect(asked).toEqual(["a"]);
});

test("a write that a cluster may have got is given to no other", async () => {
  for (const method of ["PUT", "DELETE", "POST", "PATCH"]) {
    for (const does of ["silent", "breaks", "is busy"] as const) {
      const { ask, asked } = fixture({ a: does, b: 10 }, { method });
      expect(await ask(), `${method} ${does}`).toMatchObject({ by: "a", attempts: 1 });
      expect(asked).toEqual(["a"]);
    }
    expect(await fixture({ a: "refuses", b: 10 }, { method }).ask()).toMatchObject({ by: "b", answered: true });
  }
});

test("hanging clusters share one deadline, and a read still finds a working one", async () => {
  const hanging = { a: "silent", b: "silent", c: "silent" } as const;
  for (const method of ["GET", "PUT"])
    expect(await fixture(hanging, { method, hedgeAfterMs: null }).ask()).toMatchObject({
      answered: false,
      tookMs: 30_000,
    });
  const found = fixture({ a: "silent", b: "silent", c: 10 }, probed().more);
  expect(await found.ask()).toMatchObject({ by: "c", attempts: 3 });
});

test("an idle long poll counts against a cluster only if that cluster answers nothing while others do", async () => {
  const outliers = new Outliers();
  const poll = (others = {}) => fixture({ a: "silent", ...others }, { outliers, hedgeAfterMs: null });
  const polls = poll();
  for (let i = 0; i < 20; i++) await polls.ask();
  expect(new Set(polls.ends)).toEqual(new Set(["a timeout"]));
  // It answers others meanwhile, and so does another cluster.
  const busy = poll();
  const waiting = Array.from({ length: 20 }, () => busy.ask());
  await fixture({ a: 10 }, { outliers }).ask();
  await fixture({ b: 10 }, { outliers }).ask();
  await Promise.all(waiting);
  expect(new Set(busy.ends)).toEqual(new Set(["a timeout"]));
  expect(
    outliers.order(
      [
        { cluster_id: "a", url: "http://x" },
        { cluster_id: "b", url: "http://x" },
      ],
      true,
      Date.now(),
    )[0],
  ).toEqual({ cluster_id: "a", url: "http://x" });
  const hangs = poll({ b: 10 });
  for (let i = 0; i < 3; i++) await Promise.all([hangs.ask(), fixture({ b: 10 }, { outliers }).ask()]);
  expect(hangs.ends.filter((end) => end === "a failed")).toHaveLength(3);
  expect(
    outliers.order(
      [
        { cluster_id: "a", url: "http://x" },
        { cluster_id: "b", url: "http://x" },
      ],
      true,
      Date.now(),
    )[0],
  ).toEqual({ cluster_id: "b", url: "http://x" });
});

test.each([3, 4])("after two of %i named clusters have refused, a new decision finds the room", async (named) => {
  const others = vi.fn(async () => [{ cluster_id: "roomy", hub_id: "h", url: "http://x" }]);
  const { ask } = fixture({ a: "refuses", b: "refuses", c: 10, d: 10, roomy: 10 }, { others }, named);
  expect(await ask()).toMatchObject({ answered: true, attempts: 3 });
  expect(await ask()).toMatchObject({ by: "roomy", attempts: 1 });
  expect(others).toHaveBeenLastCalledWith(["a", "b"]);
});
