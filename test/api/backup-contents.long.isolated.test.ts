/** Backup and restore of clusters, eventual keys and pending proposals. */

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { byLabel } from "../../hub-core/base/cluster-labels.ts";
import type { registrationSchema } from "../../hub-core/catalog/registry/index.ts";
import type { Backup } from "../../workers/edge/handlers/admin/backup/schemas.ts";
import { type Edge, signed, startEdge } from "./edge-in-process.ts";

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const REPLACE = "?replace=everything";
const inHours = (hours: number): string => new Date(Date.now() + hours * HOUR).toISOString();
const start = (): Promise<Edge> => startEdge(Date.now());

let edge: Edge;
let fresh: Edge;
beforeEach(async () => {
  [edge, fresh] = [await start(), await start()];
});
afterEach(() => void vi.useRealTimers());

/** Returns the text of the answer, which has the digits of its numbers. */
async function send(at: Edge, method: string, path: string, body?: unknown): Promise<string> {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  return (await at.send(path, { method, role: "admin", ...(body !== undefined && { body: text }) })).text();
}

async function write(at: Edge, method: string, path: string, body?: unknown): Promise<Record<string, unknown>> {
  const text = await send(at, method, path, body);
  expect(text).not.toContain("urn:mpreg:problem");
  return text === "" ? {} : (JSON.parse(text) as Record<string, unknown>);
}

const get = async (at: Edge, path: string) => JSON.parse(await send(at, "GET", path)) as Record<string, unknown>;
const backup = (at = edge): Promise<string> => send(at, "POST", "/admin/backup", { groups: ["global"] });
const restore = async (taken: unknown, query = "", at = fresh): Promise<unknown> =>
  JSON.parse(await send(at, "POST", `/admin/restore${query}`, taken));

const register = (at: Edge, cluster_id: string, more: object = {}) =>
  write(at, "POST", "/api/clusters", {
    cluster_id,
    endpoints: [{ url: "tcp://db.example:5432" }],
    services: [{ name: "db" }],
    ...more,
  });
const drain = (at: Edge, id: string) => write(at, "POST", `/api/clusters/${id}/drain`);
const maintain = (at: Edge, id: string, window: object) => write(at, "POST", `/api/clusters/${id}/maintenance`, window);
const eventual = (at: Edge, key: string, op: unknown) => write(at, "PUT", `/api/state/${key}?consistency=eventual`, op);
const count = (at: Edge, key: string, by: number) => eventual(at, key, { type: "counter", op: "increment", by });

async function propose(at: Edge, key: string, more: object = {}): Promise<string> {
  const ballot = { kind: "ballot", key, value: "proposed", timeout_ms: 20 * DAY, ...more };
  return `/api/consensus/proposals/${(await write(at, "POST", "/api/consensus/proposals", ballot)).proposal_id}`;
}

async function clusterIds(at: Edge): Promise<string[]> {
  const { clusters } = (await get(at, "/api/clusters")) as { clusters: { cluster_id: string }[] };
  return clusters.map(({ cluster_id }) => cluster_id);
}

test("a cluster comes back with every field that a registration accepts", async () => {
  const full = {
    cluster_id: "full",
    region: "us-east",
    coordinates: { latitude: 40.73, longitude: -74.17 },
    endpoints: [{ url: "https://a.example/api", weight: 3 }],
    services: [{ name: "web", version: "2.1.0", tags: ["gpu"], weight: 0, capacity: 7, healthy: false }],
    health_check: { url: "https://a.example/health", interval_ms: DAY, timeout_ms: 900 },
    ttl_ms: DAY,
    deregister_after_ms: 0,
    metadata: { owner: "Zoë", serial: JSON.rawJSON("12345678901234567890.10") },
    ...byLabel(() => "us"),
    namespace: "shop",
  } satisfies Record<keyof typeof registrationSchema.shape, unknown>;
  await write(edge, "POST", "/api/clusters", full);
  await drain(edge, "full");
  await restore(await backup());
  const shown = await send(fresh, "GET", "/api/clusters/full");
  expect(JSON.parse(shown)).toMatchObject({ ...JSON.parse(JSON.stringify(full)), state: "draining" });
  expect(shown).toContain("12345678901234567890.10");
});

test("a drain that a maintenance window hides is restored, and so is a window that would now be unsafe", async () => {
  await register(edge, "static");
  await register(edge, "beating", { ttl_ms: DAY });
  const window = { starts_at: inHours(-1), ends_at: inHours(5) };
  await maintain(edge, "static", window);
  await drain(edge, "static");
  const taken = await backup();
  expect((JSON.parse(taken) as Backup).clusters).toMatchObject({ left_out: 1, entries: [{ draining: true }] });
  expect(await restore(taken)).toMatchObject({ clusters: { entries: 1, written: 1 } });
  expect(await clusterIds(fresh)).toEqual(["static"]);
  expect(await get(fresh, "/api/clusters/static")).toMatchObject({ state: "maintenance", maintenance: window });
  expect(await write(fresh, "DELETE", "/api/clusters/static/maintenance")).toMatchObject({ state: "draining" });
});

test("REG-140: all windows come back as they were, and a backup without their list gives an absolute one", async () => {
  for (const id of ["static", "spare"]) await register(edge, id);
  const windows = [1, 30].map((hours) => ({
    starts_at: inHours(hours),
    ends_at: inHours(hours + 1),
    force: hours > 1,
  }));
  for (const window of windows) await maintain(edge, "static", window);
  const taken = JSON.parse(await backup()) as Backup;
  const restoreInNew = async (document: unknown): Promise<unknown> => {
    fresh = await start();
    await restore(document);
    return (await get(fresh, "/api/clusters/static")).windows;
  };
  expect(await restoreInNew(taken)).toEqual(windows);
  expect(await restore(taken)).toMatchObject({ clusters: { written: 0 } });
  expect(await restore(JSON.stringify(taken).replace('"force":true', '"force":false'))).toMatchObject({
    code: "backup_damaged",
  });
  expect(await restoreInNew({ ...taken, cluster_windows: undefined })).toEqual([{ ...windows[0], force: true }]);
  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + DAY });
  expect(await restoreInNew(taken)).toEqual([windows[1]]);
});

test("a cluster with heartbeats is drained again, whether it registers before or after the restore", async () => {
  const newer = { ttl_ms: DAY, services: [{ name: "db", version: "2.0.0" }] };
  for (const id of ["early", "late"]) {
    await register(edge, id, { ttl_ms: DAY });
    await drain(edge, id);
  }
  await register(fresh, "early", newer);
  await restore(await backup());
  await register(fresh, "late", newer);
  for (const id of ["early", "late"])
    expect(await get(fresh, `/api/clusters/${id}`)).toMatchObject({ ...newer, state: "draining" });
});

test("a cluster that has registered before the restore keeps that registration, unless everything is replaced", async () => {
  const at = (port: number) => ({ endpoints: [{ url: `tcp://db.example:${port}` }] });
  await register(edge, "moved", at(1));
  await drain(edge, "moved");
  await register(fresh, "moved", at(2));
  const taken = await backup();
  expect(await restore(taken)).toMatchObject({ clusters: { kept: 1 } });
  expect(await get(fresh, "/api/clusters/moved")).toMatchObject({ ...at(2), state: "draining" });
  expect(await restore(taken, REPLACE)).toMatchObject({ clusters: { written: 1, kept: 0 } });
  expect(await get(fresh, "/api/clusters/moved")).toMatchObject({ ...at(1), state: "draining" });
});

test("windows and ballots that ended after the backup are reported and stay ended", async () => {
  for (const id of ["spare", "static"]) await register(edge, id);
  await register(edge, "beating", { ttl_ms: DAY });
  for (const id of ["static", "beating"]) await maintain(edge, id, { starts_at: inHours(1), ends_at: inHours(2) });
  const short = await propose(edge, "short", { timeout_ms: DAY });
  const long = await propose(edge, "long");
  const { expires_at } = await get(edge, long);
  const taken = await backup();
  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + 2 * DAY });
  fresh = await start();
  expect(await restore(taken)).toMatchObject({
    groups: [{ proposals: { entries: 2, written: 1, ended: 1 } }],
    clusters: { entries: 3, written: 2, ended: 2 },
  });
  expect(await clusterIds(fresh)).toEqual(["spare", "static"]);
  expect(await get(fresh, "/api/clusters/static")).toMatchObject({ state: "passing", maintenance: null });
  expect(await get(fresh, short)).toMatchObject({ code: "proposal_unknown" });
  const lateMs = Date.parse(String((await get(fresh, long)).expires_at)) - Date.parse(String(expires_at));
  // The clock of this hub runs ahead by half a second per request.
  expect(Math.abs(lateMs)).toBeLessThan(60_000);
});

test("a ballot keeps its id and its condition, and a repeated restore neither copies nor reopens it", async () => {
  await write(edge, "PUT", "/api/state/other", 0);
  const { version } = await write(edge, "PUT", "/api/state/limit", 1);
  const kept = await propose(edge, "limit", { expect: { version }, value: JSON.rawJSON("2.10") });
  const overtaken = await propose(edge, "absent", { expect: { version: 0 } });
  const taken = await backup();
  expect(await restore(taken)).toMatchObject({ groups: [{ proposals: { entries: 2, written: 2 } }] });
  expect(await restore(taken)).toMatchObject({ groups: [{ proposals: { entries: 2, written: 0, ended: 0 } }] });
  expect(await write(fresh, "POST", `${kept}/votes`, { vote: "yes" })).toMatchObject({ state: "committed" });
  expect(await send(fresh, "GET", "/api/state/limit")).toContain('"value":2.10');
  await write(fresh, "PUT", "/api/state/absent", 2);
  expect(await write(fresh, "POST", `${overtaken}/votes`, { vote: "yes" })).toMatchObject({ state: "rejected" });
  expect(await restore(taken, REPLACE)).toMatchObject({ groups: [{ proposals: { written: 0, ended: 2 } }] });
});

test("eventual keys come back with their types and digits, and count once however often they are restored", async () => {
  await count(edge, "hits", 1_000_000_000_000);
  await count(edge, "hits", 5);
  await eventual(edge, "price", '{"type":"lww","op":"set","value":2.10}');
  await eventual(edge, "tags", { type: "set", op: "add", values: ["b", ["a"], null] });
  for (const value of [1, 2]) await eventual(edge, "cart", { type: "mv", op: "set", value, context: "" });
  await eventual(edge, "map", { type: "map", op: "put", field: "number", value: 3 });
  const increment = { type: "map", op: "update", update: { type: "counter", op: "increment" } };
  await eventual(edge, "map", { ...increment, field: "counter" });
  await count(edge, "gone", 1);
  await write(edge, "DELETE", "/api/state/gone?consistency=eventual");
  const taken = await backup();
  expect(await restore(taken)).toMatchObject({ eventual_keys: { entries: 5, written: 5 } });
  for (const query of ["", REPLACE])
    expect(await restore(taken, query)).toMatchObject({ eventual_keys: { written: 0 } });
  const listed = async (at: Edge) =>
    (await send(at, "GET", "/api/state?consistency=eventual")).replace(
      /"(version|revision|context)":("[^"]*"|\d+)/g,
      "",
    );
  expect(await listed(fresh)).toBe(await listed(edge));
  expect(await listed(fresh)).toMatch(/"siblings":\[2,1\].*1000000000005.*2\.10/);
  expect(await eventual(fresh, "map", { ...increment, field: "counter" })).toMatchObject({ value: { counter: 2 } });
  const refusal = await send(fresh, "PUT", "/api/state/map?consistency=eventual", { ...increment, field: "number" });
  expect(refusal).toContain("type_mismatch");
});

test.each<[string, (at: Edge) => Promise<unknown>]>([
  ["hits", (at) => count(at, "hits", 1)],
  ["static", (at) => register(at, "static", { namespace: "other" })],
])("a restore that would overwrite %s is refused, and nothing is written", async (name, change) => {
  await write(edge, "PUT", "/api/state/strong", 1);
  await count(edge, "hits", 7);
  await register(edge, "static");
  await change(fresh);
  const before = fresh.catalog();
  expect(await restore(await backup())).toMatchObject({ code: "not_empty", detail: expect.stringContaining(name) });
  expect(fresh.catalog()).toEqual(before);
});

test("only replace=everything removes what came after the backup, and an older backup never does", async () => {
  await count(edge, "hits", 7);
  const taken = await backup();
  await count(edge, "later", 1);
  await register(edge, "static", { services: [{ name: "another" }] });
  await register(edge, "beating", { ttl_ms: DAY });
  await drain(edge, "beating");
  const ballot = await propose(edge, "later");
  const state = async () => ({
    keys: ((await get(edge, "/api/state?consistency=eventual")).keys as { value: unknown }[]).map(({ value }) => value),
    clusters: await clusterIds(edge),
    beating: (await get(edge, "/api/clusters/beating")).state,
    ballot: (await get(edge, ballot)).state,
  });
  const untouched = { keys: [7, 1], clusters: ["beating", "static"], beating: "draining", ballot: "pending" };
  await write(edge, "POST", "/admin/restore", taken);
  await write(edge, "POST", `/admin/restore${REPLACE}`, OLDER);
  expect(await state()).toEqual(untouched);
  await count(edge, "hits", 100);
  expect(await write(edge, "POST", `/admin/restore${REPLACE}&check=only`, taken)).toMatchObject({
    clusters: { lost: { count: 1, names: ["static"] } },
    eventual_keys: { lost: { count: 2, names: ["later", "hits"] } },
  });
  await write(edge, "POST", `/admin/restore${REPLACE}`, taken);
  expect(await state()).toEqual({ keys: [7], clusters: ["beating"], beating: "draining", ballot: "rejected" });
});

/** An empty backup of a build that saved only strong keys. */
const OLDER = {
  format: "mpreg-backup",
  version: 1,
  federation: "one-hub",
  federation_groups: ["global", "us-east"],
  created_at: "2026-01-01T00:00:00.000Z",
  groups: [{ group: "global", revision: 0, taken_at: "2026-01-01T00:00:00.000Z", keys: [], leased_keys: 0 }],
  checksum: "e97800ddfc2899ab759ae86459743d438efe48a3769df02aca4ff1406f21d3ed",
};

test("a large section comes in pages, and each page replaces only its own range of keys", async () => {
  const names = Array.from({ length: 90 }, (_, i) => `k${String(i).padStart(2, "0")}`);
  for (const key of names) await eventual(edge, key, { type: "lww", op: "set", value: key.repeat(5_000) });
  const page = async (cursor?: string | null) =>
    (await write(edge, "POST", "/admin/backup", { groups: [], sections: ["eventual_keys"], cursor })) as Backup;
  const first = await page();
  const second = await page(first.eventual_keys?.next_cursor);
  const keysOf = ({ eventual_keys }: Backup) => eventual_keys?.entries.map(({ key }) => key) ?? [];
  expect([...keysOf(first), ...keysOf(second)]).toEqual(names);
  for (const key of ["a", "z"]) await count(edge, key, 1);
  for (const one of [first, second])
    expect(await restore(one, REPLACE, edge)).toMatchObject({ eventual_keys: { written: 0, deleted: 1 } });
});

test("a modified section is refused", async () => {
  await count(edge, "hits", 7);
  const modified = (await backup()).replace('"values":[7]', '"values":[8]');
  expect(await restore(modified)).toMatchObject({ status: 422, code: "backup_damaged" });
});

test("an admin's token that is limited to namespaces can neither back up nor restore", async () => {
  const token = await signed({ roles: ["admin"], namespaces: ["shop"] });
  for (const path of ["/admin/backup", "/admin/restore", "/admin/restore/cluster", "/admin/restore/clusters"]) {
    const headers = { authorization: `Bearer ${token}` };
    expect((await edge.send(path, { method: "POST", headers, body: "{}" })).status).toBe(403);
  }
});

test("REG-143: a check's header values are in a backup and come back from it, but are in no other answer", async () => {
  const options = { method: "POST", host: "shop.example", status: [200], body_contains: "ok" };
  const check = { url: "https://a.example/health", interval_ms: DAY, timeout_ms: 900, ...options };
  await register(edge, "a", { health_check: { ...check, headers: { Authorization: "Bearer hush" } } });
  const taken = await backup();
  expect(taken).toContain('"headers":{"authorization":"Bearer hush"}');
  await restore(taken);
  expect(await backup(fresh)).toContain('"headers":{"authorization":"Bearer hush"}');
  expect((await get(fresh, "/api/clusters/a")).health_check).toEqual({ ...check, header_names: ["authorization"] });

  const paths = ["/api/clusters?withSecrets=true", "/api/services/db", "/v1/health/service/db", "/admin/audit"];
  const answers = await Promise.all(paths.map((path) => send(edge, "GET", path)));
  const slice = await write(edge, "POST", "/api/catalog/slice", { protocol_version: 17, services: ["db"] });
  const items = (slice.sections as { items: string }[]).map(({ items }) => atob(items)).join();
  expect(items).toContain("db.example");
  const wrong = { health_check: { ...check, headers: { authorization: "Bearer hush\n" } } };
  const refusal = await send(edge, "POST", "/api/clusters", wrong);
  expect(refusal).toContain("printable ASCII");
  expect([...answers, items, refusal].join()).not.toContain("hush");
});
