import { getEventListeners } from "node:events";
import { afterEach, expect, test, vi } from "vitest";
import { Edges } from "./edges.ts";

afterEach(() => void vi.restoreAllMocks());

test("a long-lived signal stays linked to a streaming body, but not to finished requests", async () => {
  const sent = vi.spyOn(globalThis, "fetch").mockImplementation(async () => new Response("body"));
  const edges = new Edges({ edges: ["https://edge.example"] });
  const stop = new AbortController();
  const { signal } = stop;
  await Promise.all([edges.send("/", { signal }), edges.send("/", { signal })]);
  await edges.send("/", { signal }, { isStream: true });
  expect(getEventListeners(signal, "abort")).toHaveLength(1);
  stop.abort("stop");
  expect(sent.mock.calls.map(([, init]) => init?.signal?.reason)).toEqual([undefined, undefined, "stop"]);
});
