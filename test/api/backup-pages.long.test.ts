/** `mpreg backup` and `mpreg restore` move a group that is too large for one request. */
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { BackupWriter } from "../../infra/cli/backup/backup-file.ts";
import { type BackupDocument, checksumOf } from "../../infra/cli/backup/documents.ts";
import { groupInPages } from "../../infra/cli/backup/group-pages.ts";
import { restoreFrom } from "../../infra/cli/commands/operate/backup.ts";
import { type Edge, startEdge } from "./edge-in-process.ts";

const LARGE = "x".repeat(200_000);
const MOST_CHARACTERS = 1_500_000;
const KEYS = Array.from({ length: 15 }, (_, i) => `large/${String(i).padStart(2, "0")}`);

beforeEach(() => {
  const quiet = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  return () => quiet.mockRestore();
});

async function write(edge: Edge, key: string, value?: unknown): Promise<void> {
  const init = value === undefined ? { method: "DELETE" } : { method: "PUT", body: JSON.stringify(value) };
  expect((await edge.send(`/api/state/${key}`, { ...init, role: "admin" })).ok).toBe(true);
}

/** Serves the edge over HTTP, and notes the largest message. */
async function served(edge: Edge, before: () => Promise<void> = async () => undefined) {
  const sizes = [0];
  const server = createServer(async (request, response) => {
    const body = await text(request);
    await before();
    const answer = await edge.send(request.url as string, { method: "POST", role: "admin", body });
    const answered = await answer.text();
    sizes.push(body.length, answered.length);
    response.writeHead(answer.status, { "content-type": answer.headers.get("content-type") ?? "" }).end(answered);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { target: { url, token: null }, largest: () => Math.max(...sizes) };
}

async function inOneCall(edge: Edge, groups = ["global"]): Promise<BackupDocument> {
  const body = JSON.stringify({ groups, sections: [] });
  return (await (await edge.send("/admin/backup", { method: "POST", role: "admin", body })).json()) as BackupDocument;
}

const keysOf = (document: BackupDocument | null) =>
  Object.fromEntries(document?.groups[0]?.keys.map(({ key, value }) => [key, value === LARGE || value]) ?? []);

test("a group's pages are small, and give one snapshot although keys change between them", async () => {
  const edge = await startEdge();
  for (const key of KEYS) await write(edge, key, LARGE);
  let round = 0;
  const { target, largest } = await served(edge, async () => {
    round += 1;
    for (const key of ["a", "z", `b/${round}`]) await write(edge, key, round);
    await write(edge, KEYS[round - 1] as string);
  });
  const taken = await groupInPages(target, "global", await inOneCall(edge, []));
  expect([round, largest() < MOST_CHARACTERS]).toEqual([3, true]);
  expect(keysOf(taken)).toMatchObject({ a: 3, z: 3, "b/2": 2 });
  expect(keysOf(taken)).toEqual(keysOf(await inOneCall(edge)));
});

test("a large group is restored in small parts, which are all checked first and replace everything else", async () => {
  const folder = await mkdtemp(join(tmpdir(), "mpreg-backup-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const edge = await startEdge();
  const empty = await inOneCall(edge);
  const small = { "mpreg/config": { gossip: { fanout: 4 } }, "default/.consul/session": 1, z: 1 };
  const keys = [...KEYS.map((key) => [key, LARGE] as const), ...Object.entries(small)];
  const groups = empty.groups.map((group) => ({ ...group, keys: keys.map(([key, value]) => ({ key, value })) }));
  const saved = { ...empty, version: 1 as const, federation_groups: ["global"], groups, checksum: checksumOf(groups) };
  const file = join(folder, "backup");
  const writer = await BackupWriter.create(file, null);
  await writer.add(saved, true);
  await writer.finish();

  const { target, largest } = await served(edge);
  await write(edge, "z", 2);
  await expect(restoreFrom(file, null, target)).rejects.toThrow("differ from the backup (z)");
  expect(keysOf(await inOneCall(edge))).toEqual({ z: 2 });
  for (const key of ["a", "large/05x", "zz"]) await write(edge, key, 1);
  const restored = await restoreFrom(file, null, target, { replace: "everything", yes: true });
  expect(restored.groups).toMatchObject([{ group: "global", keys: 18, written: 18, deleted: 3 }]);
  expect(keysOf(await inOneCall(edge))).toEqual(keysOf(saved));
  expect((await restoreFrom(file, null, target)).groups).toMatchObject([{ keys: 18, written: 0 }]);
  expect(largest()).toBeLessThan(MOST_CHARACTERS);
}, 30_000);

async function propose(edge: Edge, key: string, value: unknown): Promise<void> {
  const body = JSON.stringify({ kind: "ballot", key, value, timeout_ms: 86_400_000 });
  expect((await edge.send("/api/consensus/proposals", { method: "POST", role: "admin", body })).ok).toBe(true);
}

test("pending proposals are backed up in small pages, and restored in small parts beyond the default limit", async () => {
  const folder = await mkdtemp(join(tmpdir(), "mpreg-backup-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const edge = await startEdge(Date.now());
  for (let i = 0; i < 50; i++) await propose(edge, `large/${i}`, "x".repeat(60_000));
  const old = await served(edge);
  const taken = (await groupInPages(old.target, "global", await inOneCall(edge, []))) as BackupDocument;
  const [group] = taken.groups as [BackupDocument["groups"][number]];
  const large = group.proposals ?? [];
  expect(large.map(({ key }) => key)).toEqual(Array.from({ length: 50 }, (_, i) => `large/${i}`));

  const small = [...large, ...large].map((each, i) => ({ ...each, key: `small/${i}`, value: i }));
  const proposals = [...large, ...small].map((each, i) => ({ ...each, proposal_id: `p${i}` }));
  const groups = [{ ...group, proposals }];
  const file = join(folder, "backup");
  const writer = await BackupWriter.create(file, null);
  await writer.add({ ...taken, version: 1, federation_groups: ["global"], groups, checksum: checksumOf(groups) }, true);
  await writer.finish();
  const fresh = await startEdge(Date.now());
  await propose(fresh, "surplus", 1);
  const { target, largest } = await served(fresh);
  const restored = await restoreFrom(file, null, target, { replace: "everything", yes: true });
  expect(restored.groups).toMatchObject([{ proposals: { entries: 150, written: 150, deleted: 1 } }]);
  const keysIn = (all: typeof large = []): string[] => all.map(({ key }) => key).sort();
  expect(keysIn((await inOneCall(fresh)).groups[0]?.proposals)).toEqual(keysIn(proposals));
  expect(Math.max(old.largest(), largest())).toBeLessThan(MOST_CHARACTERS);
}, 60_000);
