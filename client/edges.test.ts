import { expect, onTestFinished, test, vi } from "vitest";
import { Edges } from "./edges.ts";

test("after a 503 that is not retried, the next request goes to another edge", async () => {
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.stubGlobal("fetch", async (url: string) =>
    url.startsWith("http://a") ? Response.json({ code: "no_quorum" }, { status: 503 }) : Response.json(true),
  );
  const edges = new Edges({ edges: ["http://a", "http://b"], attempts: 1 });
  const write = async () => (await edges.send("/v1/kv/k", { method: "PUT" })).status;
  expect([await write(), await write()]).toEqual([503, 200]);
});
