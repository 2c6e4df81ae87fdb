import { expect, test, vi } from "vitest";
import { DEPTH_HEADER } from "../../../durable-objects/links/index.ts";
import { answered } from "../../../hub-core/base/problem.ts";
import { sleep } from "../../../lib/waits.ts";
import { inVirtualTime } from "../../base/virtual-time.test-helper.ts";
import { EMPTY_SYNC } from "../replica/sources.ts";
import { Arrivals } from "./arrivals.ts";
import type { HubStub } from "./hub-stub.ts";

test("ROUTE-70: a hub gets no requests until it has loaded", async () => {
  vi.useFakeTimers();
  try {
    let isLoaded = (): void => undefined;
    const loaded = new Promise<void>((resolve) => {
      isLoaded = resolve;
    });
    const ask = vi.fn(async () => answered("asked"));
    const stub = { ask, gather: () => loaded } as unknown as HubStub;
    const hub = new Arrivals(["h"]).through(
      () => stub,
      () => undefined,
    )("h");
    const early = Promise.all([hub.ask({ kind: "health" }), hub.ask({ kind: "health" })]);
    await vi.advanceTimersByTimeAsync(1_000);
    for (const reply of await early) expect(reply).toMatchObject({ problem: { status: 503, code: "hub_starting" } });
    // Later requests wait only briefly.
    const next = hub.ask({ kind: "health" });
    await vi.advanceTimersByTimeAsync(50);
    expect(await next).toMatchObject({ problem: { code: "hub_starting" } });
    expect(ask).not.toHaveBeenCalled();
    isLoaded();
    expect(await hub.ask({ kind: "health" })).toEqual(answered("asked"));
    expect(ask).toHaveBeenCalledTimes(1);
  } finally {
    vi.useRealTimers();
  }
});

test.each([
  { syncMs: 300, probeMs: 0, probes: 0, code: undefined },
  { syncMs: 2_500, probeMs: 300, probes: 1, code: undefined },
  { syncMs: 900, probeMs: 5_000, probes: 1, code: undefined },
  { syncMs: 5_000, probeMs: 5_000, probes: 1, code: "hub_starting" },
])(
  "ROUTE-103: a first sync of $syncMs ms gets $probes probes of $probeMs ms",
  async ({ syncMs, probeMs, probes, code }) => {
    const gather = vi.fn(() => sleep(probeMs));
    const stub = { ask: () => sleep(syncMs).then(() => answered({})), gather } as unknown as HubStub;
    const hub = new Arrivals(["h"]).through(
      () => stub,
      () => undefined,
    )("h");
    const reply = await inVirtualTime(() => hub.ask(EMPTY_SYNC));
    expect(reply.ok ? undefined : reply.problem.code).toBe(code);
    expect(gather).toHaveBeenCalledTimes(probes);
  },
);

test.each([
  [{ [DEPTH_HEADER]: "7" }, 7],
  [{ [DEPTH_HEADER]: "-1" }, undefined],
  [{}, undefined],
])("REST-4: a first request with the headers %j wakes the other hubs at the depth %s", async (headers, expected) => {
  const woken: unknown[] = [];
  const stubOf = (hub: string) =>
    ({
      fetch: async () => new Response(),
      gather: async (_counts: unknown, depth?: number) => void woken.push([hub, depth]),
    }) as unknown as HubStub;
  const through = new Arrivals(["called", "sibling"]).through(stubOf, () => undefined);
  await through("called").fetch(new Request("https://hub/peer/called", { headers }));
  expect(woken).toEqual([["sibling", expected]]);
});
