import { afterEach, expect, test, vi } from "vitest";
import { parseClusterFile } from "../../hub-core/sites/files/cluster-file.ts";
import { Agent } from "./agent.ts";
import { HubSocket, SocketClosed } from "./hub-socket.ts";

const FILE = `
cluster: { id: c, coordinates: { latitude: 0, longitude: 0 }, endpoints: ["http://127.0.0.1:1"] }
services: [{ name: s }]
`;

afterEach(() => void vi.restoreAllMocks());

test("an agent moves to the next edge if a hub closes the socket before it accepts the registration", async () => {
  const parsed = parseClusterFile(FILE, {});
  if (!parsed.ok) throw new Error("the cluster file is invalid");
  const stop = new AbortController();
  const dialled: string[] = [];
  const dismissed = { ask: () => Promise.reject(new SocketClosed({ code: 1012, reason: "left" })), close: () => null };
  vi.spyOn(HubSocket, "open").mockImplementation(async (url) => {
    if (dialled.push(new URL(url).hostname) === 3) stop.abort();
    return dismissed as unknown as HubSocket;
  });
  const edges = ["http://first", "http://second"];
  const context = { edges, token: async () => null, coordinates: null, namespace: null, log: () => undefined };
  await new Agent({ ...context, file: parsed.value, stop: stop.signal }).run();
  expect(dialled).toEqual(["first", "second", "first"]);
});
