import { once } from "node:events";
import { createServer } from "node:net";
import { assert, expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import type { Health } from "../../../client/answers.ts";
import { type NodeFile, parseNodeFile } from "../../../hub-core/base/config/index.ts";
import { requiredVotes } from "../../../hub-core/base/voting/required-votes.ts";
import { listen } from "../../../infra/base/runtime/listen.ts";
import { addressFindings, clockFinding, droppedPortFindings, flawOfCaddy, portFindings } from "./checks.ts";
import { joinText, type Roster, type Server } from "./join-file.ts";
import { rosterIn, rosterOf, survivalOf } from "./roster.ts";
import { firstSitesText, withAddress, withoutServer, withServer } from "./sites-text.ts";

function server(name: string, address: string): Server {
  return { name, place: name, address, coordinates: { latitude: 1, longitude: 2 }, key: name.repeat(16) };
}

function nodeOf(text: string): NodeFile {
  const parsed = parseNodeFile(text, {});
  assert(parsed.ok);
  return parsed.value;
}

const london = server("london", "192.0.2.1");
const paris = server("paris", "192.0.2.10");
const oslo = server("oslo", "2001:db8::1");
const roster: Roster = { secrets: ["1".repeat(64)], first: "london", ports: [3_000], servers: [london, paris] };
const sitesOf = (...servers: Server[]): string => firstSitesText(["shop.example"], "/", { ...roster, servers });

test("the first sites file redirects plain HTTP, unless no host can get a certificate", () => {
  expect(sitesOf(london)).toContain("https_only: true");
  expect(firstSitesText(["shop.localhost", "shop.internal"], "/", roster)).not.toContain("https_only");
});

test("a rewritten join file has all other servers as seeds, and keeps the user's keys", () => {
  const edited = joinText(roster, paris).replace("network:", "network:\n  access_log: visits.log");
  const node = nodeOf(joinText({ ...roster, servers: [paris, oslo] }, paris, edited));
  expect(node).toMatchObject({
    hub: { tier: "regional", parent: "london" },
    seeds: [{ url: "https://[2001:db8::1]:7440" }],
    sites: { accessLog: "visits.log" },
    warnings: [],
  });
});

test("join files give the roster back, even without the first server", () => {
  const later = { ...roster, servers: [oslo, paris] };
  const files = later.servers.map((each) => ({ file: `${each.name}.join`, text: joinText(later, each) }));
  expect(rosterOf(files)).toEqual(later);
  expect(() => rosterOf([{ file: "server.join", text: joinText(later, oslo) }])).toThrow("rename it to oslo.join");
});

test("a running server refuses the file of its namesake, unless its own address is gone", () => {
  const at = (address: string): NodeFile => nodeOf(joinText(roster, { ...london, address }));
  expect(addressFindings(at("198.51.100.7"), at("127.0.0.1"))).toMatchObject([{ level: "error" }]);
  expect(addressFindings(at("198.51.100.7"), at("198.51.100.8"))).toMatchObject([{ level: "warning" }]);
});

test("an edited sites file equals the one that init would write", () => {
  const two = sitesOf(london, paris);
  const three = withServer(two, oslo, roster.servers);
  expect(three).toBe(sitesOf(london, paris, oslo));
  expect(withServer(three, oslo, roster.servers)).toBe(three);
  expect(withoutServer(three, london)).toBe(sitesOf(paris, oslo));
  const moved = { ...london, address: "a.shop.example" };
  expect(withAddress(three, london, moved)).toBe(sitesOf(moved, paris, oslo));
});

test("an endpoint with a weight, and a cluster's own check, follow their server", () => {
  const longOf = (...servers: Server[]): string =>
    sitesOf(...servers).replaceAll(/\[ (http\S+) \]/g, "[ { url: $1, weight: 2 } ], check: $1/health");
  const two = longOf(london, paris);
  const moved = { ...london, address: "192.0.2.7" };
  expect(two).toContain("weight");
  expect(withServer(two, oslo, roster.servers)).toBe(longOf(london, paris, oslo));
  expect(withAddress(two, london, moved)).toBe(longOf(moved, paris));
  expect(withoutServer(two, london)).toBe(longOf(paris));
});

test("a running server refuses a file that lacks the port of a running application", async () => {
  const application = createServer();
  const port = await listen(application, 0);
  const offering = (...ports: number[]): NodeFile => nodeOf(joinText({ ...roster, ports }, london));
  const one = offering(3_000);
  const both = offering(3_000, port);
  expect(await droppedPortFindings(one, both)).toMatchObject([{ level: "error" }]);
  expect(await droppedPortFindings(both, both)).toEqual([]);
  await once(application.close(), "close");
  expect(await droppedPortFindings(one, both)).toEqual([]);
});

test("a service that runs on only some servers does not spread, and other endpoints stay", () => {
  const endpoints = "[http://192.0.2.1.node.internal:4000, https://cms.example]";
  const text = `${sitesOf(london, paris)}  - { name: cms, clusters: [{ id: cms, endpoints: ${endpoints} }] } # mine\n`;
  const changed = withoutServer(withServer(text, oslo, roster.servers), london);
  expect(parse(changed).services[1].clusters).toEqual([{ id: "cms", endpoints: ["https://cms.example"] }]);
  expect(changed).toContain("# mine");
});

test.each([1, 2, 3, 4, 5, 6, 7])("what %i servers are said to survive follows from their quorum", (count) => {
  expect(survivalOf(count)).toMatch(
    [/no failure|need both/, /any one/, /any two/][count - requiredVotes(count, 0.6)] as RegExp,
  );
});

test.each([
  [[900], null, "ok"],
  [[900], false, "warning"],
  [[60_000, 60_000], null, "error"],
  [[-60_000], false, "error"],
  [[60_000, 0], null, "warning"],
  [[60_000], true, "warning"],
])("peers that are %j ms ahead, with NTP %s, give the finding %s", (offsets, isSynced, level) => {
  const peers = offsets.map((aheadMs) => ({ url: "", aheadMs, health: { node_id: "paris" } as Health }));
  expect(clockFinding(peers, isSynced).level).toBe(level);
});

test.each(["", "null", "{}", `${JSON.stringify(roster)},`])(
  "a damaged roster is to be restored, not removed (%#)",
  (text) => {
    expect(() => rosterIn(text)).toThrow("restore it from your copy");
  },
);

test("a port in use is named", async () => {
  const other = createServer();
  const port = await listen(other, 0);
  onTestFinished(async () => void (await once(other.close(), "close")));
  const node = nodeOf(joinText(roster, london));
  expect(
    await portFindings({ ...node, listenHost: "127.0.0.1", ports: { ...node.ports, listen: port } }),
  ).toContainEqual({
    level: "error",
    text: expect.stringContaining(`port ${port} is in use`),
  });
});

test("join warns about a Caddy that hides a broken download", () => {
  expect(["2.6.2", "v2.7.5", "v2.7.6", "v2.11.2", "(devel)"].filter(flawOfCaddy)).toEqual(["2.6.2", "v2.7.5"]);
  expect(["v2.11.4", "v2.11.6", "v2.11.10"].map((each) => flawOfCaddy(each)?.text).join()).toMatch(
    /underscore,.*Install.*dot$/,
  );
});
