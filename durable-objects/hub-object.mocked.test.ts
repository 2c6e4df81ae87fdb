import { expect, test, vi } from "vitest";
import type { Env } from "./deployment/index.ts";
import { HubObject } from "./hub-object.ts";
import { CallBudget, DEPTH_HEADER, MAX_CALL_DEPTH } from "./links/index.ts";
import { callSync } from "./sync-call.ts";

const mocks = vi.hoisted(() => ({ calls: null as CallBudget | null }));

vi.mock("cloudflare:sockets", () => ({}));
vi.mock("cloudflare:workers", () => ({ DurableObject: class {} }));
vi.mock("./hub-code.ts", async () => ({
  ...(await import("./sync-call.ts")),
  feature: null,
  loadParserFor: () => undefined,
  isPollRequest: () => false,
  isDiagnostic: () => false,
  hubObject: () => ({ id: { equals: () => true } }),
  readDeployment: () => ({
    hosted: ["a"],
    hubConfig: () => ({ hub: { hubId: "a", tier: "global" } }),
    federation: { settings: { monitoring: {} } },
  }),
  ScratchObject: class {},
  HubProcess: class {
    calls = mocks.calls;
    sessions = { accept: () => new Response() };
    start() {}
    gather() {}
    ask = async () => [{ ok: false, status: 503 }];
  },
}));

async function started() {
  const calls = new CallBudget(() => undefined);
  mocks.calls = calls;
  let starting: Promise<unknown> | undefined;
  const ctx = {
    storage: { getAlarm: async () => null },
    blockConcurrencyWhile: (start: () => Promise<unknown>) => (starting = start()),
  };
  const hub = new HubObject(ctx as unknown as DurableObjectState, {} as Env, vi.fn());
  await starting;
  /** The depth of a call that the hub makes now, or null if the call has to wait. */
  const depthOfCall = () => {
    let found: number | null = null;
    void calls.run("stub", null, async (depth) => (found = depth));
    return found;
  };
  const sync = () => callSync(hub, { question: { kind: "health" }, times: {} } as Parameters<typeof callSync>[1]);
  return { hub, calls, depthOfCall, sync };
}

test("REST-4: a sync counts as the newest invocation before its body is read", async () => {
  const { calls, depthOfCall, sync } = await started();
  calls.invokedByAlarm();
  const afterAlarm = depthOfCall();
  const synced = sync();
  expect(depthOfCall()).toBeGreaterThan(Number(afterAlarm));
  await synced;
});

test("REST-4: a peer's request stays the newest invocation if it arrives while a sync's body is read", async () => {
  const { hub, depthOfCall, sync } = await started();
  const synced = sync();
  await hub.fetch(new Request("https://hub/peer/a", { headers: { [DEPTH_HEADER]: String(MAX_CALL_DEPTH) } }));
  await synced;
  expect(depthOfCall()).toBeNull();
});

test("REST-4: a hub that a peer's request wakes in passing continues that request's chain", async () => {
  const { hub, depthOfCall } = await started();
  hub.gather({ counters: [], histograms: [] }, MAX_CALL_DEPTH);
  expect(depthOfCall()).toBeNull();
});
