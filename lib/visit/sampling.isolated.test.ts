import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { Sample } from "../../hub-core/services/traffic/samples.ts";
import { HeaderCopy } from "../http/request-head.ts";
import { type Ending, endingOf } from "../proxy/ending.ts";
import { NO_BODY, type Payload, payloadOf, type Upload, withCheckedLength } from "../proxy/payload.ts";
import { Endpoints } from "./endpoints.ts";
import type { VisitContext } from "./proxied-visit.ts";
import { Sampler } from "./sampler.ts";
import { Sampling } from "./sampling.ts";
import type { HealthSource } from "./source.ts";

const TARGET = { cluster_id: "a", hub_id: "hub", url: "https://a.example" };
const HALF = 50_000;

beforeEach(() => {
  vi.useFakeTimers({ now: 0 });
  vi.stubGlobal("FixedLengthStream", function FixedLengthStream() {
    return new TransformStream();
  });
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

/** Begins an attempt. `end` ends it with a status or without a response, and returns the samples. */
function attempt(payload: Payload, address = "203.0.113.9", stickyKey?: string) {
  const samples: Sample[] = [];
  const health: Partial<HealthSource> = {
    endpoints: new Endpoints({ namespace: "default", service: "web" }, [], {}, { mayBePrivate: true, mayBeBare: true }),
    sampler: new Sampler(),
    stickyKey,
    isJudged: true,
    hasRoomForSample: () => true,
    sample: (sample) => void samples.push(sample),
    reportTrouble: () => undefined,
    keep: () => undefined,
  };
  const sampling = new Sampling({
    visit: { method: "POST", path: "/photos", search: "", address, headers: new HeaderCopy(new Headers()) },
    service: { namespace: "default", name: "web", mayEject: true },
    source: { health },
  } as unknown as VisitContext);
  sampling.begin(TARGET, payload);
  const end = (how: number | Ending): Sample[] => {
    const answer = typeof how === "number" ? { status: how, headers: new Headers() } : null;
    sampling.headed(TARGET, { ending: answer ? endingOf(answer) : (how as Ending), answer });
    return samples;
  };
  return { samples, end };
}

describe.each([
  ["a site", (request: Request): Upload => request],
  ["mpreg.fetch", withCheckedLength],
])("PASSIVE-1: a streamed upload through %s", (_, uploadOf) => {
  /** The visitor has sent half of the body, and the copy reads whatever arrives. */
  async function upload() {
    const { promise, resolve } = Promise.withResolvers<ReadableStreamDefaultController>();
    const init = { method: "POST", headers: { "content-length": `${2 * HALF}` }, duplex: "half" };
    const request = new Request("https://shop.example", { ...init, body: new ReadableStream({ start: resolve }) });
    const body = await promise;
    body.enqueue(new Uint8Array(HALF));
    const payload = (await payloadOf(uploadOf(request), Infinity)) as Extract<Payload, { kind: "stream" }>;
    const begun = attempt(payload);
    payload.watch?.();
    (payload.stream as ReadableStream).pipeTo(new WritableStream()).catch(() => undefined);
    const finishAfter = async (ms: number): Promise<void> => {
      await vi.advanceTimersByTimeAsync(ms);
      body.enqueue(new Uint8Array(HALF));
      body.close();
      await vi.advanceTimersByTimeAsync(0);
    };
    return { ...begun, body, finishAfter };
  }

  test.each([
    [204, "served"],
    [500, "failed"],
    ["broken", "failed"],
  ] as const)("that ends with %s is timed from its last byte", async (how, result) => {
    const { end, finishAfter } = await upload();
    await finishAfter(30_000);
    await vi.advanceTimersByTimeAsync(40);
    expect(end(how)).toMatchObject([{ result, ms: 40, at: 30_000 }]);
  });

  test.each([500, "unsent"] as const)("fails with %s before the copy has read the body", async (how) => {
    const { end } = await upload();
    await vi.advanceTimersByTimeAsync(300);
    expect(end(how)).toMatchObject([{ result: "failed", ms: 0 }]);
  });

  test("waits only after its last byte", async () => {
    const { samples, finishAfter } = await upload();
    await finishAfter(30_500);
    expect(samples).toEqual([]);
    await vi.advanceTimersByTimeAsync(2_000);
    expect(samples.at(-1)).toMatchObject({ result: "waiting", ms: 2_000 });
  });

  test.each([500, 504, "timeout", "broken", "abandoned"] as const)(
    "gives no sample if it ends with %s after the visitor has stalled",
    async (how) => {
      const { end } = await upload();
      await vi.advanceTimersByTimeAsync(10_000);
      expect(end(how)).toEqual([]);
    },
  );

  test("gives no sample if the visitor disconnects", async () => {
    const during = await upload();
    during.body.error(new Error("reset"));
    await vi.advanceTimersByTimeAsync(0);
    expect(during.end("broken")).toEqual([]);
    const after = await upload();
    await after.finishAfter(100);
    expect(after.end("abandoned")).toEqual([]);
  });
});

test("PASSIVE-1: a sticky key is one visitor at any address, and no sample contains it", () => {
  const [first, moved, other] = [
    ["203.0.113.1", "tenant-1"],
    ["203.0.113.2", "tenant-1"],
    ["203.0.113.1", "tenant-2"],
  ].flatMap(([address, key]) => attempt(NO_BODY, address, key).end(500));
  expect([moved?.visitor === first?.visitor, moved?.client === first?.client]).toEqual([true, false]);
  expect([other?.visitor === first?.visitor, other?.client === first?.client]).toEqual([false, true]);
  expect(first?.visitor).toBeLessThan(2 ** 16);
  expect(JSON.stringify(first)).not.toContain("tenant");
});
