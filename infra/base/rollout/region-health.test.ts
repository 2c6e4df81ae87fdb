import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, beforeEach, expect, test } from "vitest";
import { awaitRegion, type RegionAddress, RegionUnhealthy, troubles } from "./region-health.ts";

const healthy = { status: "healthy", build: "new", synced: true, draining: false, checks: {} };
const NEW = { build: "new", least: "healthy" } as const;

let server: Server;
let region: RegionAddress;
/** By hub; a text is answered as it is. */
let says: Record<string, object | string>;

beforeEach(async () => {
  says = { one: healthy, two: healthy };
  server = createServer((request, response) => {
    const hub = request.url?.split("/")[2] ?? "";
    const said = says[hub] ?? "";
    const draining = typeof said === "object" && "draining" in said && said.draining === true;
    response.writeHead(draining || typeof said === "string" ? 503 : 200);
    response.end(typeof said === "string" ? said : JSON.stringify({ node_id: hub, ...said }));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", () => resolve()));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  region = { id: "eu-west", url, hubs: ["one", "two"] };
});

afterEach(() => {
  server.closeAllConnections();
  server.close();
});

test("a region is healthy when every hub is healthy, synced and on the right build, even while draining", async () => {
  says = { one: healthy, two: { ...healthy, draining: true } };
  expect([...(await troubles(region, NEW))]).toEqual([]);
});

test.each([
  [{ ...healthy, build: "old" }, /^runs build old, not new$/],
  [{ ...healthy, synced: false }, /still catching up/],
  [
    { ...healthy, status: "degraded", checks: { gossip: { status: "degraded", details: "full" } } },
    /^degraded \(gossip: full\)$/,
  ],
  ["no hub here", /^503 no hub here$/],
])("a hub's problem is reported: %o", async (said, reason) => {
  says = { one: healthy, two: said };
  const found = await troubles(region, NEW);
  expect([...found.keys()]).toEqual(["two"]);
  expect(found.get("two")).toMatch(reason);
});

test("for a hub to be up it may be degraded, and any build will do when none is named", async () => {
  says = { one: { ...healthy, status: "degraded", synced: false }, two: { ...healthy, build: "old" } };
  expect([...(await troubles(region, { build: null, least: "up" }))]).toEqual([]);
});

test("for a hub to be synced it may be degraded, but must have the catalog", async () => {
  says = { one: { ...healthy, status: "degraded" }, two: { ...healthy, synced: false } };
  expect([...(await troubles(region, { build: null, least: "synced" }))]).toEqual([["two", "is still catching up"]]);
});

test("a hub that lacks another's records is not synced, but does not hold up an update", async () => {
  says = { one: healthy, two: { ...healthy, missing_hubs: ["top"] } };
  expect([...(await troubles(region, { build: null, least: "synced" }))]).toEqual([
    ["two", "lacks the records of top"],
  ]);
  expect([...(await troubles(region, NEW))]).toEqual([]);
});

test("waiting reports progress, ends when all hubs are healthy, and times out with the reasons", async () => {
  says = { one: healthy, two: { ...healthy, synced: false } };
  const seen: string[] = [];
  const waiting = awaitRegion(region, NEW, {
    withinMs: 20_000,
    progress: (well, hubs) => {
      seen.push(`${well}/${hubs}`);
      says = { one: healthy, two: healthy };
    },
  });
  await waiting;
  expect(seen).toEqual(["1/2", "2/2"]);
  says = { one: healthy, two: "" };
  const gaveUp = await awaitRegion(region, NEW, { withinMs: 0, hopeless: () => "the runtime ended" }).catch((e) => e);
  expect(gaveUp).toBeInstanceOf(RegionUnhealthy);
  expect(gaveUp.message).toBe("the runtime ended\n  two: 503 ");
});
