import { expect, test } from "vitest";
import { PROXY_RULES, SITE_RULES } from "../visit/rules.ts";
import { Outliers } from "./outliers.ts";
import type { Upload } from "./payload.ts";
import { forward } from "./pipeline.ts";
import { type Answer, type Transport, Unsent } from "./transport.ts";

/** Runs a request through a transport that has neither `fetch` nor sockets, and lists what happens. */
async function phases(send: Transport<Answer>["send"], body: ReadableStream | null = null): Promise<string[]> {
  const steps: string[] = [];
  const note = (step: string): void => void steps.push(step);
  const method = body ? "POST" : "GET";
  await forward({
    request: { method, body, headers: { get: () => null }, arrayBuffer: async () => new ArrayBuffer(0) },
    method,
    rules: PROXY_RULES,
    isUpgrade: false,
    gone: null,
    now: Date.now,
    limits: { timeoutMs: 60_000, maxRequestBytes: 4, maxAttempts: 3, hedgeAfter: null, retryPart: 1 },
    transport: { send, discard: ({ status }) => note(`discard ${status}`), tie: (answer) => answer },
    choose: async () => ({
      named: ["a", "b"].map((cluster_id) => ({ cluster_id, hub_id: "hub", url: "" })),
      stats: { outliers: new Outliers() },
      others: async () => [],
      judged: ({ cluster_id }, { ending, isDoubtful }) => note(`${cluster_id} ${ending}${isDoubtful ? "!" : ""}`),
    }),
    answer: ({ status }) => note(`answer ${status}`),
    refuse: (failure) => note(`refuse ${failure}`),
    count: (_, tried) => note(`count ${tried}`),
  });
  return steps;
}

test.each([
  [200, ["b answered", "answer 200"]],
  [700, ["b erred", "discard 700", "refuse invalid"]],
])("after 503 and %i, each response is either delivered or freed, and the request counts once", async (last, end) => {
  const steps = await phases(async ({ cluster_id }) => ({
    status: cluster_id === "a" ? 503 : last,
    headers: { get: () => null },
  }));
  expect(steps).toEqual(["a failed!", "discard 503", ...end, "count a,b"]);
});

test.each([
  [true, "count a"],
  [false, "count a,b"],
])("a write that gets 521 is repeated only if Cloudflare may have sent that (own: %s)", async (isOwn, count) => {
  const steps = await phases(async () => ({ status: 521, isOwn, headers: new Headers() }), new Blob(["x"]).stream());
  expect(steps.at(-1)).toBe(count);
});

test("an upload that exceeds its limit before the connection is open is not held against any cluster", async () => {
  const steps = await phases(async (_, signal) => {
    await expect.poll(() => signal.aborted, { timeout: 20_000 }).toBe(true);
    throw new Unsent();
  }, new Blob(["large"]).stream());
  expect(steps).toEqual(["a broken", "refuse too-large", "count a"]);
});

/** Lists the cluster and the counted status of ten writes in a row. `b` works, and each takes `ms`. */
async function writes(atA: Answer | "hangs", ms: number, request?: Upload): Promise<string> {
  const outliers = new Outliers();
  const counted: string[] = [];
  let now = 1;
  for (let n = 0; n < 10; n++) {
    const client = new AbortController();
    await forward<Answer, void>({
      request: request ?? new Request("https://shop.example"),
      method: "POST",
      rules: SITE_RULES,
      isUpgrade: false,
      gone: client.signal,
      now: () => now,
      limits: { timeoutMs: 60_000, maxRequestBytes: 4, maxAttempts: 3, hedgeAfter: null, retryPart: 1 },
      transport: {
        async send({ cluster_id }) {
          now += await ms;
          if (cluster_id === "b") return new Response();
          if (atA !== "hangs") return atA;
          client.abort();
          throw new Error("cancelled");
        },
        follow(answer, ended) {
          ended("complete");
          return answer;
        },
        discard: () => undefined,
        tie: (answer) => answer,
      },
      choose: async () => ({
        named: ["a", "b"].map((cluster_id) => ({ cluster_id, hub_id: "hub", url: "" })),
        stats: { outliers },
        others: async () => [],
      }),
      answer: () => undefined,
      refuse: () => undefined,
      count: (_, tried, __, status) => void counted.push(`${tried}${status ?? ""}`),
    });
  }
  return counted.join(" ");
}

test("failed gRPC calls eject their endpoint, wherever their status is", async () => {
  const fields = new Headers({ "grpc-status": "14" });
  expect(await writes({ status: 200, headers: fields }, 1)).toMatch(/^(a503 ){3}b200/);
  const late = { status: 200, headers: new Headers(), endsWithStatus: true, trailers: fields };
  expect(await writes(late, 1)).toMatch(/^(a200 ){3}b200/);
});

test.each([
  ["a short deadline count as 504, once nobody has had a response for 4 s", 900, "a a a a a a a504 a504 a504 b200"],
  ["quick clicks count as nothing", 100, "a a a a a a a a a a"],
  ["long polls count as nothing", 25_000, "a a a a a a a a a a"],
])("clients who leave after %s", async (_, ms, expected) => {
  expect(await writes("hangs", ms)).toBe(expected);
});

test.each([
  [false, /^a( a){9}$/],
  [true, /^a a (a504 ){3}b200/],
])("a gRPC call that is left after 5 s counts only if its method is brief (%s)", async (isBrief, expected) => {
  const rest = { stream: { locked: false }, broken: null, length: null, movedAt: () => 0 };
  const grpc = { isBrief, isWhole: () => true };
  const request: Upload = { body: {}, payload: async () => ({ kind: "stream", grpc, ...rest }) };
  expect(await writes("hangs", 5_000, request)).toMatch(expected);
});
