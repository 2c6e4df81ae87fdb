/** Pauses and steps of the clock in a process that holds leases. Each request has Cloudflare's clock. */
import { AsyncLocalStorage } from "node:async_hooks";
import { expect, test, vi } from "vitest";
import { clampClock } from "../../infra/local/platform/clock.ts";
import { type Scope, scopes } from "../../infra/local/platform/invocation.ts";
import { IsolateClock } from "../../lib/isolate-clock.ts";
import { Fence } from "../../lib/single-active/fence.ts";
import { LeaseKeeper, type LeaseSource, type ValidLease } from "../../lib/single-active/lease-keeper.ts";
import { hangs, refuses, World } from "../../workers/site/world.test-helper.ts";

const LEASE_MS = 30_000;
const DOWN = "<h1>Back soon</h1>";
const ORDER = ["/", { "content-length": "8" }, { method: "POST", body: "an order" }] as const;
const done = (): Response => new Response("done", { headers: { "content-length": "4" } });
const asRequest = <T>(work: () => T): T => scopes.run({} as Scope, work);

/** A site Worker whose active cluster is `a`, and whose process can be stopped. */
class Process extends World {
  /** The timers that have become due during a pause. */
  #overdue: Map<unknown, () => void> | null = null;

  constructor() {
    super({ failover: "single_active" });
    Object.assign(this.region, { active: { cluster_id: "a", epoch: 1 }, leaseMs: LEASE_MS });
    this.does.a = done;
    const { setTimeout: set, clearTimeout: clear } = globalThis;
    Object.assign(globalThis, {
      setTimeout: (callback: () => void, ms: number) => {
        const run = AsyncLocalStorage.bind(callback);
        const id = set(() => (this.#overdue ? this.#overdue.set(id, run) : run()), Math.max(0, ms));
        return id;
      },
      clearTimeout: (id: Parameters<typeof clear>[0]) => {
        this.#overdue?.delete(id);
        clear(id);
      },
    });
    clampClock();
  }

  override start(...request: Parameters<World["start"]>): Promise<Response> {
    return asRequest(() => super.start(...request));
  }

  /** Starts a write, and returns once the cluster has it. `status` lets the cluster answer, and is what the visitor gets. */
  async openWrite(): Promise<{ status(): Promise<number> }> {
    const answer = Promise.withResolvers<Response>();
    await this.visit();
    this.does.a = (request) => Promise.race([hangs(request), answer.promise]);
    const response = this.start(...ORDER);
    await this.pass(10);
    this.does.a = done;
    return {
      status: async () => {
        answer.resolve(done());
        return (await response).status;
      },
    };
  }

  /** `first` runs at the end of the pause, before the overdue timers. */
  async pause(ms: number, first: () => unknown = () => undefined): Promise<void> {
    const overdue = new Map<unknown, () => void>();
    this.#overdue = overdue;
    vi.advanceTimersByTime(ms);
    first();
    await this.pass(0);
    for (const run of overdue.values()) {
      run();
      await this.pass(0);
    }
    this.#overdue = null;
    // Timers that catch up take a virtual millisecond each.
    for (let turn = 0; turn < ms / 100 + 3; turn++) await this.pass(1);
  }

  step(byMs: number): void {
    vi.setSystemTime(Date.now() + byMs);
  }
}

test.each([60, 300, 1_000, 3_000, 10_000, 25_000])(
  "ACTIVE-11: after a pause of %i ms, an open write gets its answer and the lease goes on, even without hubs",
  async (pauseMs) => {
    const site = new Process();
    const write = await site.openWrite();
    site.hubsDo(refuses);
    await site.pause(pauseMs, () => site.start());
    await site.pass(200);
    expect(await write.status()).toBe(200);
    expect(await site.read()).toBe("done");
  },
);

test.each([true, false])(
  "ACTIVE-11: a pause that outlasts the lease ends an open write, and permits no request (a visit comes first: %s)",
  async (isVisited) => {
    const site = new Process();
    const write = await site.openWrite();
    site.hubsDo(refuses);
    site.calls.length = 0;
    await site.pause(LEASE_MS + 1_000, () => isVisited && site.start());
    expect(await write.status()).toBe(502);
    expect(await site.read()).toBe(DOWN);
    expect(site.calls).not.toContain("a");
  },
);

const STEPS = [
  { pauseMs: 0, stepMs: -300, isOver: true },
  { pauseMs: 0, stepMs: -3_600_000, isOver: true },
  { pauseMs: 0, stepMs: 3_000, isOver: false },
  { pauseMs: 0, stepMs: LEASE_MS, isOver: true },
  { pauseMs: 3_000, stepMs: -3_300, isOver: true },
  { pauseMs: 40_000, stepMs: -41_000, isOver: true },
  { pauseMs: 3_000, stepMs: 3_000, isOver: false },
  { pauseMs: 20_000, stepMs: 20_000, isOver: true },
];

test.each(STEPS)(
  "ACTIVE-11: a visit after a pause of $pauseMs ms and a step of $stepMs ms finds the lease ended: $isOver",
  async ({ pauseMs, stepMs, isOver }) => {
    const site = new Process();
    await site.visit();
    site.hubsDo(refuses);
    await site.pause(pauseMs, () => site.step(stepMs));
    expect(await site.read()).toBe(isOver ? DOWN : "done");
    site.hubsDo(undefined);
    await site.update();
    expect(await site.read()).toBe("done");
  },
);

test.each(STEPS)(
  "ACTIVE-11: without visits, a pause of $pauseMs ms and a step of $stepMs ms end an open write: $isOver",
  async ({ pauseMs, stepMs, isOver }) => {
    const site = new Process();
    const write = await site.openWrite();
    site.hubsDo(refuses);
    await site.pause(pauseMs, () => site.step(stepMs));
    // After a step forwards, the request's clock catches up by one timer at a time.
    for (let turn = 0; turn < (stepMs > 0 ? 500 : 15); turn++) await site.pass(10);
    expect(await write.status()).toBe(isOver ? 502 : 200);
  },
);

test("ACTIVE-11: a step back revives no lease, even if only requests without a lease have seen the later time", async () => {
  const site = new Process();
  await site.visit();
  site.hubsDo(refuses);
  await site.pass(LEASE_MS + 5_000);
  await site.visit("https://other.example/");
  site.step(-20_000);
  site.calls.length = 0;
  expect(await site.read()).toBe(DOWN);
  expect(site.calls).not.toContain("a");
});

/** One keeper with a lease, and a request with an open connection. The hubs then fall silent. */
async function connected() {
  const process = new Process();
  const clock = new IsolateClock();
  const keeper = new LeaseKeeper(clock);
  const hubs = { areUp: true };
  const source: LeaseSource = {
    namespace: "default",
    service: "web",
    ask: async () => (hubs.areUp ? process.region.leases() : Promise.reject(new Error("no answer"))),
    keep: () => undefined,
  };
  const inRequest = asRequest(() => AsyncLocalStorage.snapshot());
  const waiting = inRequest(() => keeper.wait(source));
  await process.pass(10);
  const lease = (await waiting) as ValidLease;
  const fence = inRequest(() => new Fence(source, lease));
  hubs.areUp = false;
  return { process, clock, keeper, hubs, source, fence, inRequest };
}

test.each([
  [3_000, true],
  [LEASE_MS + 1_000, false],
])("ACTIVE-12: messages that come first after a pause of %i ms keep their order, and pass: %s", async (ms, isOpen) => {
  const { process, fence, inRequest } = await connected();
  inRequest(() => fence.watch(() => undefined));
  const seen: unknown[] = [];
  const receive = (id: number): void => inRequest(() => fence.whenCurrent(() => seen.push([id, fence.isOpen])));
  receive(1);
  expect(seen).toEqual([[1, true]]);
  await process.pause(ms, () => [receive(2), receive(3)]);
  expect(seen.slice(1)).toEqual([2, 3].map((id) => [id, isOpen]));
});

test("ACTIVE-12: a read whose connection breaks during a long pause is not sent again under the old lease", async () => {
  const site = new Process();
  await site.visit();
  const broken = Promise.withResolvers<Response>();
  site.does.a = () => broken.promise;
  const response = site.start();
  await site.pass(10);
  site.hubsDo(refuses);
  site.calls.length = 0;
  await site.pause(LEASE_MS + 1_000, () => broken.reject(new Error("Network connection lost.")));
  await site.pass(5_000);
  expect(await (await response).text()).toBe(DOWN);
  expect(site.calls).not.toContain("a");
});

test.each([true, false])(
  "ACTIVE-11: a request that began before a step back uses no lease of others (hubs answer: %s)",
  async (areUp) => {
    const { process, clock, keeper, hubs, source } = await connected();
    await process.pass(20_000);
    clock.now();
    await process.pass(15_000);
    process.step(-20_000);
    hubs.areUp = areUp;
    process.region.active = { cluster_id: "b", epoch: 2 };
    const waiting = asRequest(() => keeper.wait(source));
    for (let ms = 0; ms < 4_000; ms += 100) await process.pass(100);
    expect((await waiting)?.cluster_id).toBe(areUp ? "b" : undefined);
  },
);

test("ACTIVE-12: a request that began before a step back names its own time, so that hubs deduct nothing", async () => {
  const { process, clock, keeper, source } = await connected();
  clock.now();
  process.step(-2 * LEASE_MS);
  const aheadMs: number[] = [];
  const ask: LeaseSource["ask"] = async (_, askedAt) => {
    aheadMs.push(askedAt - Date.now());
    return process.region.leases();
  };
  const waiting = asRequest(() => keeper.wait({ ...source, ask }));
  for (let turn = 0; turn < 10; turn++) await process.pass(10);
  expect([(await waiting)?.cluster_id, aheadMs]).toEqual(["a", [0]]);
});
