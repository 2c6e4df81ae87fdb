import { expect, test } from "vitest";
import { ISOLATE_BYTES } from "../../../../../hub-core/base/config/memory.ts";
import type { MetricsSnapshot } from "../../../../../hub-core/hub/index.ts";
import { regionMemory } from "./region-memory.ts";

const hub = (own: number, shared: number): MetricsSnapshot => ({
  counters: [],
  histograms: [],
  gauges: [
    { name: "federation_limit_used", labels: { limit: "memory_bytes" }, value: 9_999 },
    { name: "federation_memory_bytes", labels: { part: "own" }, value: own },
    { name: "federation_memory_bytes", labels: { part: "shared" }, value: shared },
  ],
});

test("shared memory is counted once, at the largest reported size", () => {
  expect(regionMemory([hub(20, 30), hub(30, 40), hub(10, 0)])).toMatchObject({ used: ISOLATE_BYTES + 100, hubs: 3 });
  expect(regionMemory([])).toMatchObject({ used: ISOLATE_BYTES, hubs: 0 });
});
