import { expect, test, vi } from "vitest";
import { testEdge } from "../edge.test-helper.ts";
import { runGuarded } from "../guarded.test-helper.ts";
import { windowOf } from "./clusters.ts";

const edge = testEdge();
const NOON = Date.parse("2027-05-01T12:00Z");

test("list reads every page with the same filter", async () => {
  edge.says = ({ url }) => [200, { clusters: [url], next_cursor: url.includes("cursor") ? null : "a:1" }];
  const first = "/api/clusters?state=critical&limit=1000";
  const { out } = await edge.run("clusters", "--state", "Critical", "--json");
  expect(JSON.parse(out)).toEqual({ clusters: [first, `${first}&cursor=a%3A1`] });
});

test("a misspelled id removes nothing, and the error names the similar one", async () => {
  edge.says = ({ url }) => (url.includes("?") ? [200, { clusters: [{ cluster_id: "london-1" }] }] : [404, {}]);
  expect((await edge.run("clusters", "remove", "london-2")).error?.message).toContain("did you mean london-1?");
  expect(edge.asked.map(({ method }) => method)).not.toContain("DELETE");
});

const OWN = { cluster_id: "a", namespace: "default", state: "passing", services: [{ name: "web", healthy: true }] };
const OTHER = { cluster_id: "b", hub_id: "eu", window: null, rests_on_check: true, state_age_ms: 3_600_000 };
const windowIn = (in_ms: number) => ({ window: { starts_at: "2027-05-01T12:00:00Z", in_ms } });

function replacedBy(replacements: readonly object[], readiness: object = { fault: null }): void {
  edge.says = ({ url }) => {
    if (url.startsWith("/hubs/eu/api/traffic/use?cluster=b")) return [200, { views: [{ readiness }] }];
    if (url === "/api/simulate") return [200, { warnings: [] }];
    return [200, url.includes("replacing=a") ? { replacements } : OWN];
  };
}

test.each([
  ["remove", "has passed its check", {}, { fault: null }, true],
  ["remove", "has failed its last check", {}, { fault: "fails", failed_check: {} }, false],
  ["remove", "is new, and has no result yet", { state_age_ms: 0 }, { fault: "fails" }, false],
  ["remove", "has no result since its hub restarted", {}, { fault: "fails" }, true],
  ["remove", "has lost only one endpoint", { rests_on_check: false }, { fault: "fails", failed_check: {} }, true],
  ["remove", "has a window in an hour", windowIn(3_600_000), { fault: null }, false],
  ["drain", "has a window in an hour", windowIn(3_600_000), { fault: null }, true],
  ["drain", "has a window in a minute", windowIn(60_000), { fault: null }, false],
])("the guard of %s judges another passing copy that %s", async (command, _, fields, readiness, passes) => {
  replacedBy([{ filter: "", clusters: [{ ...OTHER, ...fields }] }], readiness);
  const { hasWritten, messages } = await runGuarded(edge, "clusters", command, "a");
  expect([hasWritten, messages.includes("web: no healthy cluster would be left")]).toEqual([passes, !passes]);
});

test("the guard of drain names the filter that would lose its last copy", async () => {
  replacedBy([
    { filter: "", clusters: [OTHER] },
    { filter: "jurisdiction eu", clusters: [] },
  ]);
  expect(await runGuarded(edge, "clusters", "drain", "a")).toMatchObject({
    hasWritten: false,
    messages: expect.stringContaining("web: no healthy cluster would be left for visits with jurisdiction eu"),
  });
});

test.each([
  ["is healthy", {}, true],
  ["is drained", { state: "draining" }, false],
  ["is unverified", { vouched: false }, false],
  ["fails its visitors", { sick_endpoints: [{ service: "web", url: "http://b" }] }, false],
  ["has a window soon", { maintenance: { starts_at: "2027-05-01T13:05Z", ends_at: "2027-05-01T14:00Z" } }, false],
  ["has had a window", { maintenance: { starts_at: "2027-05-01T12:05Z", ends_at: "2027-05-01T12:10Z" } }, true],
])("at a hub that lists no replacements, the guard of drain judges another copy that %s", async (_, fields, passes) => {
  const times = { state_since_at: "2027-05-01T12:00Z", updated_at: "2027-05-01T12:00Z", age_ms: 3_600_000 };
  const own = { ...OWN, ...times, endpoints: [{ url: "http://b" }] };
  const clusters = [own, { ...own, cluster_id: "b", hub_id: "eu", ...fields }];
  edge.says = ({ url }) => {
    if (url === "/api/simulate") return [200, { warnings: [] }];
    return [200, url.startsWith("/api/clusters?") ? { clusters, next_cursor: null } : OWN];
  };
  const { hasWritten, messages } = await runGuarded(edge, "clusters", "drain", "a");
  expect([hasWritten, messages.includes("web: no healthy cluster would be left")]).toEqual([passes, !passes]);
});

test("undrain ends the drain of a cluster whose instance has left", async () => {
  edge.says = ({ method }) => (method === "GET" ? [404, { code: "cluster_unknown", decisions_kept: true }] : [200, {}]);
  expect((await edge.run("clusters", "undrain", "a", "--wait")).out).toContain("a has no instance now");
  expect(edge.asked.at(-1)).toMatchObject({ method: "POST", url: "/api/clusters/a/undrain" });
});

test("undrain says that it does not end a maintenance window", async () => {
  edge.says = () => [200, { cluster_id: "a", vouched: true, state: "maintenance" }];
  expect((await runGuarded(edge, "clusters", "undrain", "a")).messages).toContain("clusters maintenance a --end");
});

test("check fails when it makes the cluster critical", async () => {
  const state = (): string => (edge.asked.some(({ url }) => url.endsWith("/check")) ? "critical" : "passing");
  edge.says = () => [200, { cluster_id: "a", vouched: true, state: state() }];
  expect([(await edge.run("clusters", "check", "a")).out, process.exitCode]).toEqual(["a: critical\n", 1]);
});

test.each([
  [{ for: "30m" }, "12:00", "12:30"],
  [{ from: "in 2 hours", for: "90m" }, "14:00", "15:30"],
  [{ from: "+1h", until: "2027-05-01 18:00+02:00" }, "13:00", "16:00"],
])("at noon, maintenance %j lasts from %s until %s", (flags, start, end) => {
  expect(windowOf(flags, NOON)).toEqual({
    starts_at: `2027-05-01T${start}:00.000Z`,
    ends_at: `2027-05-01T${end}:00.000Z`,
  });
});

test.each([
  [{}, "needs an end"],
  [{ for: "30" }, "a number and its unit"],
  [{ from: "2h", until: "1h" }, "must be after the start"],
  [{ until: "soon" }, "how long from now"],
])("maintenance %j is refused", (flags, reason) => {
  expect(() => windowOf(flags, NOON)).toThrow(reason);
});

test("maintenance sends --force and --replace, and prints all windows and warnings", async () => {
  const windows = ["1h", "3h"].map((from, i) => ({ ...windowOf({ from, for: "1h" }, NOON), force: i > 0 }));
  edge.says = () => [
    200,
    { cluster_id: "a", vouched: true, state: "passing", services: [], windows, warnings: ["No cluster."] },
  ];
  const warned = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const { out } = await edge.run("clusters", "maintenance", "a", "--for", "2h", "--force", "--replace");
  expect(JSON.stringify(edge.asked.at(-1))).toMatch(/force.+true.+replace.+true/);
  expect(out).toMatch(/T14:00:00.000Z\nmaintenance from .*T16:00:00.000Z \(absolute\)/);
  expect(warned).toHaveBeenCalledWith("warning: No cluster.\n");
  warned.mockRestore();
});

test("maintenance extends the window of a cluster whose instance has left", async () => {
  edge.says = ({ method }) => (method === "GET" ? [404, { code: "cluster_unknown", decisions_kept: true }] : [204, {}]);
  expect((await edge.run("clusters", "maintenance", "a", "--for", "2h")).out).toContain("It has a window from");
  expect(edge.asked.at(-1)).toMatchObject({ method: "POST", url: "/api/clusters/a/maintenance" });
});

test("maintenance --end says that it may cancel planned windows of a cluster whose instance has left", async () => {
  edge.says = ({ method }) => (method === "GET" ? [404, { code: "cluster_unknown", decisions_kept: true }] : [204, {}]);
  expect((await edge.run("clusters", "maintenance", "a", "--end")).out).toContain("planned windows are cancelled");
});

test("list warns if the hubs are not synced", async () => {
  const written = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  edge.says = () => [200, { clusters: [], next_cursor: null, synced: false }];
  await edge.run("clusters", "--json");
  expect(written).toHaveBeenCalledWith(expect.stringContaining("may be incomplete"));
});

test.each([
  [true, "lost visitors", "has lost the visitors of web"],
  [false, "fails visitors", "fails the visitors of web, and keeps them"],
])("list and show name an endpoint that passes its check and is sick (ejected: %s)", async (ejected, state, text) => {
  const since_at = "2027-05-01T12:00:00.000Z";
  const sick_endpoints = [{ service: "web", url: "http://a", ejected, since_at, reason: "7 of 7 failed" }];
  const facts = { cluster_id: "a", state: "passing", vouched: true, load: 0, endpoints: [], services: [] };
  const cluster = { ...facts, sick_endpoints };
  edge.says = ({ url }) => [200, url.includes("?") ? { clusters: [cluster], next_cursor: null } : cluster];
  expect((await edge.run("clusters", "list")).out).toContain(`passing, ${state}`);
  expect((await edge.run("clusters", "show", "a")).out).toContain(`http://a ${text}: 7 of 7 failed, since ${since_at}`);
});

test.each([
  [{}, ""],
  [{ jurisdiction: "us" }, "if they require jurisdiction eu"],
  [{ services: [{ name: "web", version: "1", healthy: true }] }, "if they require version 2"],
  [{ windows: [{ starts_at: "2001-01-01T00:00:00Z", ends_at: "2999-01-01T00:00:00Z" }] }, "if they require version 2"],
])("a window is guarded if clients with a filter would get no cluster: %j", async (difference, loss) => {
  const services = [{ name: "web", version: "2", healthy: true }];
  const own = { cluster_id: "a", namespace: "shop", state: "passing", vouched: true, jurisdiction: "eu", services };
  const clusters = [
    own,
    { ...own, cluster_id: "b", ...difference },
    { ...own, cluster_id: "c", state: "draining" },
    { ...own, cluster_id: "d", jurisdiction: null, services: [{ name: "web", healthy: true }] },
  ];
  edge.says = ({ url }) => [200, url.startsWith("/api/clusters?") ? { clusters, next_cursor: null } : own];
  const run = await runGuarded(edge, "clusters", "maintenance", "a", "--for", "2h");
  expect(run).toMatchObject({ hasWritten: loss === "", messages: loss && expect.stringContaining(loss) });
});
