import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, beforeEach, expect, test } from "vitest";
import { probe } from "./region-probe.ts";

let server: Server;
let url: string;
let asked: string[];
/** By the beginning of a path; the rest is well. */
let says: Record<string, readonly [status: number, text: string]>;

beforeEach(async () => {
  [asked, says] = [[], {}];
  server = createServer((request, response) => {
    const path = request.url ?? "";
    asked.push(path);
    const [, said] = Object.entries(says).find(([beginning]) => path.startsWith(beginning)) ?? [];
    const well = path.startsWith("/proxy/") ? ([404, ""] as const) : ([200, ""] as const);
    const services = path.startsWith("/api/services") ? JSON.stringify({ services: [{ name: "pay me" }] }) : "";
    const [status, text] = said ?? well;
    response.writeHead(status).end(text || services);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", () => resolve()));
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});

afterEach(() => {
  server.closeAllConnections();
  server.close();
});

const probed = (): Promise<string | null> => probe({ url, token: async () => "t" }, 0);

test("the smoke tests cover each client API without calling a real service", async () => {
  expect(await probed()).toBeNull();
  expect(asked).toContain("/api/route?service=pay%20me");
  expect(asked.filter((path) => path.startsWith("/proxy/"))).toEqual(["/proxy/mpreg-update-probe/"]);
});

test.each(["/health", "/api/services", "/api/state", "/api/route", "/proxy/"])(
  "one error of %s is a failure",
  async (path) => {
    says = { [path]: [500, "broken"] };
    expect(await probed()).toContain("500 broken");
  },
);

test("a service whose clusters are all down, or gone, is no fault of the build", async () => {
  says = { "/api/route": [503, '{"code":"no_eligible_cluster"}'] };
  expect(await probed()).toBeNull();
  says = { "/api/route": [404, '{"code":"service_unknown"}'] };
  expect(await probed()).toBeNull();
  says = { "/api/route": [503, '{"code":"stale"}'] };
  expect(await probed()).toContain("503");
});

test("ROUTE-95: an update goes on while the records of an absent hub are missing", async () => {
  const missing = [503, '{"code":"records_missing"}'] as const;
  says = { "/proxy/": missing, "/api/route": missing };
  expect(await probed()).toBeNull();
});
