import { createServer } from "node:http";
import { expect, test, vi } from "vitest";
import type { FederationCluster } from "../../hub-core/base/config/index.ts";
import { listen } from "../base/runtime/listen.ts";
import { arrivalMs, keepRegistered, loadOf, registration } from "./registration.ts";

const service = { name: "checkout", version: "1.0.0", tags: [], weight: 100, capacity: 200 };
const cluster: FederationCluster = {
  id: "nairobi",
  region: "af-south",
  coordinates: { latitude: -1.29, longitude: 36.82 },
  services: [service, { ...service, name: "search", version: null, capacity: null }],
  namespace: null,
  jurisdiction: null,
};

test("a registration says what the file says, and leaves out what it does not", () => {
  expect(registration(cluster, "http://127.0.0.1:9/c/nairobi")).toEqual({
    cluster_id: "nairobi",
    region: "af-south",
    coordinates: { latitude: -1.29, longitude: 36.82 },
    endpoints: [{ url: "http://127.0.0.1:9/c/nairobi" }],
    services: [
      { name: "checkout", version: "1.0.0", weight: 100, capacity: 200 },
      { name: "search", weight: 100 },
    ],
    health_check: { url: "http://127.0.0.1:9/c/nairobi/health", interval_ms: 2_000, timeout_ms: 2_000 },
  });
});

test("the clusters of a region arrive one after the other, the first at once and all within a second", () => {
  const arrivals = Array.from({ length: 12 }, (_, i) => arrivalMs(i, 12));
  expect(arrivals[0]).toBe(0);
  expect(new Set(arrivals).size).toBe(12);
  expect(Math.max(...arrivals)).toBeLessThan(1_000);
});

test("load is requests in flight divided by capacity, capped at 1", () => {
  expect(loadOf(cluster, 50)).toBe(0.25);
  expect(loadOf(cluster, 1_000)).toBe(0.99);
  expect(loadOf({ ...cluster, services: [] }, 5)).toBe(0);
});

test("every call of a cluster carries a token of its own: it may register again long after its start", async () => {
  const sent: unknown[] = [];
  const edge = createServer(({ headers }, response) => {
    sent.push(headers.authorization);
    response.writeHead(sent.length === 1 ? 503 : 403, { connection: "close" }).end();
  });
  const edgeUrl = `http://127.0.0.1:${await listen(edge, 0)}`;
  vi.spyOn(console, "error").mockReturnValue();
  let issued = 0;
  const token = async (): Promise<string> => `token-${++issued}`;
  const agent = { cluster, edgeUrl, token, url: "http://cluster", inFlight: () => 0 };
  await expect(keepRegistered(agent)).rejects.toThrow("refused with 403");
  expect(sent).toEqual(["Bearer token-1", "Bearer token-2"]);
  edge.close();
  vi.restoreAllMocks();
});

test("ROUTE-95: a cluster registers again if only a missing hub may know it", async () => {
  const methods: unknown[] = [];
  const edge = createServer(({ method }, response) => {
    response.writeHead([201, 503][methods.length] ?? 403, { connection: "close" }).end('{"code":"records_missing"}');
    methods.push(method);
  });
  const edgeUrl = `http://127.0.0.1:${await listen(edge, 0)}`;
  vi.spyOn(console, "error").mockReturnValue();
  const agent = { cluster, edgeUrl, token: async () => "t", url: "http://cluster", inFlight: () => 0 };
  await expect(keepRegistered(agent)).rejects.toThrow("refused with 403");
  expect(methods).toEqual(["POST", "GET", "POST"]);
  edge.close();
  vi.restoreAllMocks();
}, 20_000);
