import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { Env } from "../../../durable-objects/deployment/index.ts";
import { GATE_REPORT_PATH } from "../../../hub-core/base/load/gate-note.ts";
import { handle } from "../app.test-helper.ts";
import { HUB_ANSWERS_WITHIN_MS } from "./gate-report.ts";

const FEDERATION = `
federation: { name: planet }
regions: [{ id: us-east, coordinates: { latitude: 39, longitude: -77 }, url: "https://us.example" }]
hubs:
  - { id: hub, region: us-east, hub_tier: global }
  - { id: us, region: us-east, hub_tier: regional, parent_hub: hub }
`;

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"] }));
afterEach(() => void vi.useRealTimers());

/** Sends a probe, and returns once the edge has called the hub. `statuses` gets the answer. */
async function probe() {
  const called = Promise.withResolvers<void>();
  const hub = Promise.withResolvers<void>();
  const gather = () => {
    called.resolve();
    return hub.promise;
  };
  const env = {
    HUB: { idFromName: String, get: () => ({ gather }) } as unknown as Env["HUB"],
    MPREG_REGION: "us-east",
    MPREG_FEDERATION: FEDERATION,
    MPREG_PEER_KEY: "the key by which the hubs of this test know each other",
  };
  const request = Object.assign(new Request(`http://localhost${GATE_REPORT_PATH}`), { cf: { gateRefused: {} } });
  const ctx = { waitUntil: () => undefined } as unknown as ExecutionContext;
  const statuses: number[] = [];
  const answered = Promise.resolve(handle(request, env, ctx)).then(({ status }) => statuses.push(status));
  await Promise.race([called.promise, answered]);
  return { hub, statuses };
}

test.each(["resolve", "reject"] as const)("LOAD-5: a gate's probe waits for a call of a hub to %s", async (end) => {
  const { hub, statuses } = await probe();
  await vi.advanceTimersByTimeAsync(HUB_ANSWERS_WITHIN_MS - 1);
  expect(statuses).toEqual([]);
  hub[end]();
  await vi.advanceTimersByTimeAsync(0);
  expect(statuses).toEqual([204]);
});

test("LOAD-5: a gate's probe is answered while the hub hangs", async () => {
  const { statuses } = await probe();
  await vi.advanceTimersByTimeAsync(HUB_ANSWERS_WITHIN_MS);
  expect(statuses).toEqual([204]);
});
