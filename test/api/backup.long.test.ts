/** Backup and restore of strong keys and federation decisions. */
import { beforeEach, expect, test } from "vitest";
import { REVISIONS_SKIPPED, revisionAfterRestore } from "../../hub-core/protocols/consensus/revision-floor.ts";
import { MAX_BACKUP_BYTES } from "../../workers/edge/filters/http/index.ts";
import {
  type Backup,
  backupSchema,
  checksumOf,
  restoredSchema,
} from "../../workers/edge/handlers/admin/backup/schemas.ts";
import { type Edge, startEdge } from "./edge-in-process.ts";

const GLOBAL = JSON.stringify({ groups: ["global"] });
let edge: Edge;
beforeEach(async () => {
  edge = await startEdge();
});

async function put(key: string, value: unknown, query = "", at = edge): Promise<{ version: number }> {
  const body = JSON.stringify(value);
  const response = await at.send(`/api/state/${key}${query}`, { method: "PUT", role: "operator", body });
  expect([200, 201]).toContain(response.status);
  return (await response.json()) as { version: number };
}

async function backup(at = edge): Promise<Backup> {
  const response = await at.send("/admin/backup", { method: "POST", role: "admin", body: GLOBAL });
  expect(response.status).toBe(200);
  return backupSchema.parse(await response.json());
}

async function restore(given: unknown, query = "", at = edge, headers = {}) {
  const response = await at.send(`/admin/restore${query}`, {
    method: "POST",
    role: "admin",
    headers,
    body: JSON.stringify(given),
  });
  return { status: response.status, body: (await response.json()) as Record<string, unknown> };
}

/** Returns the backup with additional keys. */
async function withKeys(taken: Backup, more: Record<string, unknown>): Promise<Backup> {
  const added = Object.entries(more).map(([key, value]) => ({ key, value }));
  const groups = taken.groups.map((one) => ({ ...one, keys: [...one.keys, ...added] }));
  return { ...taken, groups, checksum: await checksumOf(groups) };
}

const keysOf = ({ groups }: Backup) =>
  Object.fromEntries(groups.flatMap((one) => one.keys.map((k) => [k.key, k.value])));

test("a restore brings back the same keys, decisions and values, with new versions", async () => {
  const values = { rate: 100, "a/b": { __proto__: null, deep: [1, null, "ü"] }, long: "x".repeat(60_000) };
  for (const [key, value] of Object.entries(values)) await put(key, value);
  const { version } = await put("rate", 101);
  const config = { method: "PUT", role: "admin", body: '{"gossip":{"fanout":4}}' } as const;
  expect((await edge.send("/admin/config", config)).ok).toBe(true);
  const taken = await backup();
  expect(taken.federation_groups).toEqual(["global", "us-east"]);

  const fresh = await startEdge();
  const { status, body } = await restore(taken, "", fresh);
  expect([status, restoredSchema.parse(body).groups]).toMatchObject([200, [{ group: "global", keys: 4, written: 4 }]]);
  expect(keysOf(await backup(fresh))).toEqual(keysOf(taken));
  expect(keysOf(taken)).toMatchObject({ rate: 101, "mpreg/config": { gossip: { fanout: 4 } } });
  // A compare-and-set with a version from before the restore must always fail.
  const stale = { method: "PUT", role: "operator", body: "1", headers: { "if-match": `"${version}"` } } as const;
  expect((await fresh.send("/api/state/rate", stale)).status).toBe(412);
  expect((await put("new", 1, "", fresh)).version).toBeGreaterThan(REVISIONS_SKIPPED);
});

test("FENCE-1: a backup whose versions are ahead of the clock is restored only on request", async () => {
  const taken = await withKeys(await backup(), { a: 1 });
  const revision = revisionAfterRestore(0, Date.now() + 3_600_000);
  const ahead = await withKeys({ ...taken, groups: taken.groups.map((group) => ({ ...group, revision })) }, {});
  expect(await restore(ahead)).toMatchObject({ status: 409, body: { code: "backup_ahead_of_clock" } });
  expect(keysOf(await backup())).toEqual({});
  expect((await restore(ahead, "?ignore_clock=true")).status).toBe(200);
  expect((await put("new", 1)).version).toBeGreaterThan(revision);
});

test("STRONG-18: a restore brings back more than the configured size, which applies again to the next write", async () => {
  const large = Array.from({ length: 17 }, (_, n) => [`large/${n}`, "x".repeat(500_000)]);
  const small = await startEdge(undefined, "{}", "{ max_strong_bytes: 8 MiB }");
  const { status, body } = await restore(await withKeys(await backup(), Object.fromEntries(large)), "", small);
  expect({ status, body }).toMatchObject({ status: 200, body: { groups: [{ written: 17 }] } });
  expect((await small.send("/api/state/more", { method: "PUT", role: "operator", body: "1" })).status).toBe(507);
}, 30_000);

test("an interrupted restore can be resumed, and repeating it changes nothing", async () => {
  for (const key of ["a", "b", "c"]) await put(key, key);
  const taken = await backup();
  const fresh = await startEdge();
  await put("b", "b", "", fresh);
  expect(await restore(taken, "", fresh)).toMatchObject({ status: 200, body: { groups: [{ keys: 3, written: 2 }] } });
  expect(await restore(taken, "", fresh)).toMatchObject({ status: 200, body: { groups: [{ keys: 3, written: 0 }] } });
});

test("each decision is restored by a ballot, even one about a region that no longer exists", async () => {
  const decisions = {
    "mpreg/config": { gossip: { fanout: 4 } },
    "mpreg/regions/lost": { state: "removed", force: true },
  };
  const fresh = await startEdge();
  const given = await withKeys(await backup(), decisions);
  const { status, body } = await restore(given, "", fresh, { "idempotency-key": "one for all of it" });
  expect([status, body]).toMatchObject([200, { groups: [{ written: 2 }] }]);
  expect(keysOf(await backup(fresh))).toEqual(decisions);
});

test("a restore into a non-empty federation requires replace=everything", async () => {
  await put("a", 1);
  const taken = await backup();
  await put("a", 2);
  await put("other", 3);
  const before = await backup();
  expect(await restore(taken)).toMatchObject({ status: 409, body: { code: "not_empty", group: "global", keys: 2 } });
  expect((await backup()).groups[0]?.revision).toBe(before.groups[0]?.revision);
  expect(await restore(taken, "?replace=everything&check=only")).toMatchObject({
    body: { groups: [{ lost: { count: 2, names: ["other", "a"] } }] },
  });
  expect((await restore(taken, "?replace=yes")).status).toBe(400);
  expect(await restore(taken, "?replace=everything")).toMatchObject({
    status: 200,
    body: { groups: [{ deleted: 1 }] },
  });
  expect(keysOf(await backup())).toEqual({ a: 1 });
});

test("replace=everything keeps later revocations, and restores one that covers more tokens", async () => {
  const revoke = async (subject: string, hoursAgo: number): Promise<void> => {
    const body = JSON.stringify({ subject, issued_before_at: new Date(Date.now() - hoursAgo * 3_600_000) });
    expect((await edge.send("/admin/revocations", { method: "POST", role: "admin", body })).ok).toBe(true);
  };
  await revoke("twice", 0.2);
  await revoke("narrowed", 0);
  const taken = await backup();
  await revoke("twice", 0);
  await revoke("later", 0);
  await edge.send("/admin/revocations/subjects/narrowed", { method: "DELETE", role: "admin" });
  await revoke("narrowed", 0.2);
  const narrowed = "mpreg/revoked/subjects/narrowed";
  const expected = { ...keysOf(await backup()), [narrowed]: keysOf(taken)[narrowed] };
  expect(await restore(taken, "?replace=everything")).toMatchObject({ body: { groups: [{ written: 1, deleted: 0 }] } });
  expect(keysOf(await backup())).toEqual(expected);
});

test("replace=everything undoes decisions made after the backup", async () => {
  const taken = await backup();
  await edge.send("/admin/config", { method: "PUT", role: "admin", body: '{"gossip":{"fanout":4}}' });
  expect((await restore(taken)).status).toBe(409);
  expect(await restore(taken, "?replace=everything")).toMatchObject({
    status: 200,
    body: { groups: [{ written: 1 }] },
  });
  const { agreed } = (await (await edge.send("/admin/config", { role: "admin" })).json()) as { agreed: unknown };
  expect(agreed).toEqual({});
  expect(await restore(taken, "?replace=everything")).toMatchObject({
    status: 200,
    body: { groups: [{ written: 0 }] },
  });
});

test.each<[string, (taken: Backup) => unknown, number, string]>([
  ["another federation", (taken) => ({ ...taken, federation: "mars" }), 409, "wrong_federation"],
  ["another version", (taken) => ({ ...taken, version: 4 }), 400, "invalid_request"],
  [
    "a changed value",
    (taken) => JSON.parse(JSON.stringify(taken).replace('"value":1', '"value":2')),
    422,
    "backup_damaged",
  ],
  [
    "a key less",
    (taken) => ({ ...taken, groups: taken.groups.map((one) => ({ ...one, keys: [] })) }),
    422,
    "backup_damaged",
  ],
])("a bad backup is refused, and nothing is written: %s", async (_, change, status, code) => {
  await put("a", 1);
  const fresh = await startEdge();
  expect(await restore(change(await backup()), "", fresh)).toMatchObject({ status, body: { code } });
  expect((await backup(fresh)).groups[0]).toMatchObject({ revision: 0, keys: [] });
});

test("a restore checks the token before it reads or measures the body", async () => {
  const sent = await edge.send("/admin/restore", { method: "POST", body: "x".repeat(MAX_BACKUP_BYTES + 1) });
  expect(sent.status).toBe(401);
});

test("DECIDE-9: a removed region takes no backup", async () => {
  expect((await backup()).federation_groups).toEqual(["global", "us-east"]);
  // A ballot would never remove the federation's only region.
  const removed = {
    key: "mpreg/regions/us-east",
    value: '{"state":"removed"}',
    expect: null,
    fence: null,
    lease: null,
  };
  edge.hub.agreement.of("global")?.propose({ kind: "put", ...removed }, Date.UTC(2026, 0, 2), () => undefined);
  const take = () => edge.send("/admin/backup", { method: "POST", role: "admin", body: "{}" });
  await expect.poll(async () => (await take()).json()).toMatchObject({ code: "region_removed" });
});

test("leased keys are counted but not backed up", async () => {
  const grant = await edge.send("/api/leases", { method: "POST", role: "operator", body: '{"ttl_ms":60000}' });
  const { lease_id } = (await grant.json()) as { lease_id: string };
  await put("locks/a", "me", `?lease=${lease_id}`);
  await put("kept", 1);
  expect((await backup()).groups).toMatchObject([{ leased_keys: 1, keys: [{ key: "kept", value: 1 }] }]);
});

test("backup and restore require an admin and are audited", async () => {
  const taken = await backup();
  await restore(taken);
  const audit = await edge.send("/admin/audit", { role: "admin" });
  const { entries } = (await audit.json()) as { entries: { action: string }[] };
  expect(entries.map(({ action }) => action)).toEqual(expect.arrayContaining(["restore", "backup"]));
  for (const path of ["/admin/backup", "/admin/restore"])
    expect((await edge.send(path, { method: "POST", role: "operator", body: "{}" })).status).toBe(403);
});
