/** Estimates the total memory of a region's hubs, because the platform may run them all in one 128 MiB isolate. */
import { ISOLATE_BYTES, MAX_ISOLATE_BYTES } from "../../../../../hub-core/base/config/memory.ts";
import type { MetricsSnapshot } from "../../../../../hub-core/hub/index.ts";
import type { Hubs } from "../../../hub-client/index.ts";

export interface RegionMemory {
  readonly used: number;
  readonly max: number;
  /** Number of hubs that reported their memory. */
  readonly hubs: number;
}

/** Memory that hubs share is counted once, at the largest reported size. */
export function regionMemory(hubs: readonly MetricsSnapshot[]): RegionMemory {
  const parts = (which: string): number[] =>
    hubs.flatMap(({ gauges }) =>
      gauges.flatMap(({ name, labels, value }) =>
        name === "federation_memory_bytes" && labels.part === which ? [value] : [],
      ),
    );
  const own = parts("own").reduce((sum, bytes) => sum + bytes, 0);
  return { used: ISOLATE_BYTES + own + Math.max(0, ...parts("shared")), max: MAX_ISOLATE_BYTES, hubs: hubs.length };
}

export async function regionMemoryAt(hubs: Pick<Hubs, "askEach">): Promise<RegionMemory> {
  const asked = await hubs.askEach({ kind: "metrics" });
  return regionMemory(asked.flatMap(({ reply }) => (reply.ok ? [reply.value] : [])));
}
