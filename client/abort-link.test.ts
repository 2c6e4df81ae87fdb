import { getEventListeners } from "node:events";
import { afterEach, expect, test, vi } from "vitest";
import { connect } from "./connect.ts";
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

test("a forwarded upload of unknown length follows the caller's signal only until it has ended", async () => {
  const sent = vi.spyOn(globalThis, "fetch").mockImplementation(async () => new Response(null, { status: 204 }));
  const combined = vi.spyOn(AbortSignal, "any");
  const mpreg = connect({ edges: ["https://edge.example"] });
  const stop = new AbortController();
  const upload = (): Request =>
    new Request("https://shop.example/", { method: "POST", body: new ReadableStream(), duplex: "half" } as RequestInit);
  await mpreg.fetch("web", "/", upload(), { signal: stop.signal });
  sent.mockImplementation(async () => new Response("still streaming"));
  await mpreg.fetch("web", "/", upload(), { signal: stop.signal });
  stop.abort("stop");
  expect(sent.mock.calls.map(([, init]) => init?.signal?.reason)).toEqual([undefined, "stop"]);
  expect(combined).not.toHaveBeenCalled();
});
