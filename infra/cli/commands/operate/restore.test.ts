import { createHash } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { testEdge } from "../edge.test-helper.ts";
import { runGuarded } from "../guarded.test-helper.ts";

const GROUPS = ["global", "us-east", "eu-west"];
const edge = testEdge();
let folder: string;
let file: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "mpreg-restore-"));
  file = join(folder, "backup");
  await writeFile(file, GROUPS.map((group) => `${JSON.stringify(documentOf(group))}\n`).join(""));
});
afterAll(() => rm(folder, { recursive: true }));

function documentOf(...names: string[]) {
  const at = "2026-05-01T10:00:00.000Z";
  const keys = [{ key: "k", value: 1 }];
  const groups = names.map((group) => ({ group, revision: 7, taken_at: at, keys, leased_keys: 0 }));
  const checksum = createHash("sha256").update(JSON.stringify(groups)).digest("hex");
  const about = { format: "mpreg-backup", version: 1, federation: "f", federation_groups: GROUPS };
  return { ...about, created_at: at, groups, checksum };
}

const written = (): string[] =>
  edge.asked
    .filter(({ url }) => !url.includes("check=only"))
    .map(({ body }) => (body as ReturnType<typeof documentOf>).groups.map(({ group }) => group).join());

test("all groups are restored, the one that decides about regions last", async () => {
  edge.says = () => [200, { groups: [] }];
  expect((await edge.run("restore", file)).error).toBeNull();
  expect(written()).toEqual(["us-east", "eu-west", "global"]);
});

test("--without skips the named regions", async () => {
  edge.says = () => [200, { groups: [] }];
  expect((await edge.run("restore", file, "--without", "eu-west")).error).toBeNull();
  expect(written()).toEqual(["us-east", "global"]);
  for (const name of ["mars", "global"])
    expect((await edge.run("restore", file, "--without", name)).error).toMatchObject({
      exitCode: 2,
      message: expect.stringContaining("us-east, eu-west"),
    });
});

test("--without also works on a document that contains all groups", async () => {
  edge.says = () => [200, { groups: [] }];
  const whole = join(folder, "whole");
  await writeFile(whole, JSON.stringify(documentOf(...GROUPS)));
  expect((await edge.run("restore", whole, "--without", "eu-west")).error).toBeNull();
  expect(written()).toEqual(["global,us-east"]);
  expect(edge.asked[0]?.body).toEqual(documentOf("global", "us-east"));
});

test("a restore warns only of the maintenance that goes on", async () => {
  const document = documentOf("global");
  const closures = [{ host: "closed.example" }, { host: "opened.example" }];
  const declarations = [{ version: 1, declaration: { namespace: "default", sites: [], services: [] }, closures }];
  const groups = document.groups.map((group) => ({ ...group, declarations }));
  const checksum = createHash("sha256").update(JSON.stringify(groups)).digest("hex");
  const held = join(folder, "held");
  await writeFile(held, JSON.stringify({ ...document, federation_groups: ["global"], groups, checksum }));
  const sites = [{ hosts: ["closed.example"], maintenance_since: document.created_at }, { hosts: ["opened.example"] }];
  edge.says = () => [200, { groups: [], hosts: [], sites }];
  const printed = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  expect((await edge.run("restore", held)).error).toBeNull();
  expect(printed.mock.calls.join().match(/maintenance off \w+/g)).toEqual(["maintenance off closed"]);
});

async function withSections(): Promise<string> {
  const page = (entries: object[]) => {
    const checksum = createHash("sha256")
      .update(JSON.stringify([null, null, entries]))
      .digest("hex");
    return { cursor: null, next_cursor: null, entries, left_out: 0, failed_hubs: [], checksum };
  };
  const cluster = (region: string) => ({
    registration: { cluster_id: region, region },
    draining: false,
    maintenance: null,
  });
  const clusters = page([cluster("eu-west"), cluster("us-east")]);
  const path = join(folder, "sections");
  await writeFile(path, JSON.stringify({ ...documentOf(...GROUPS), clusters, eventual_keys: page([]) }));
  return path;
}

test("--without also skips the clusters of a region", async () => {
  edge.says = () => [200, { groups: [] }];
  expect((await edge.run("restore", await withSections(), "--without", "eu-west")).error).toBeNull();
  expect(edge.asked[0]?.body).toMatchObject({ clusters: { entries: [{ registration: { region: "us-east" } }] } });
});

test("--only sends one region's group, and nothing that --replace could delete elsewhere", async () => {
  edge.says = () => [200, { groups: [] }];
  for (const path of [file, await withSections()])
    expect((await edge.run("restore", path, "--only", "eu-west", "--replace", "everything")).error).toBeNull();
  expect(edge.asked.map(({ body }) => body)).toEqual(Array(4).fill(documentOf("eu-west")));
  expect((await edge.run("restore", file, "--only", "mars")).error?.message).toContain("--only mars: regions in");
});

test("a restore that finds no room says that it is incomplete", async () => {
  edge.says = ({ url }) =>
    url.includes("check") ? [200, { groups: [] }] : [507, { status: 507, code: "capacity_exhausted", detail: "full" }];
  expect((await edge.run("restore", await withSections())).error?.message).toMatch(
    /full.*incomplete, and up to 2 of 2 clusters/s,
  );
});

test("--replace everything guards what it would overwrite or delete, and only that", async () => {
  vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const whole = await withSections();
  const restore = async (counts: object, ...flags: string[]) => {
    const plan = { entries: 9, written: 9, deleted: 0, ended: 0, kept: 0, ...counts };
    edge.says = () => [200, { groups: [{ group: "global", ...plan }], clusters: plan }];
    return (await edge.run("restore", whole, "--replace", "everything", ...flags)).error?.body;
  };
  const lost = { count: 7, names: [..."abcde"] };
  expect(await restore({ lost })).toHaveProperty("losses", [
    "7 keys of global would be overwritten or deleted: a, b, c, d, e and 2 more",
    "7 clusters would be overwritten or deleted: a, b, c, d, e and 2 more",
  ]);
  expect(written()).toEqual([]);
  expect(await restore({ lost: { count: 0, names: [] } })).toBeUndefined();
  expect(await restore({ lost }, "--yes")).toBeUndefined();
  expect(written()).toHaveLength(2);
});

test.each([
  ["a promotion, which the federation does not know", { type: "agent" }, [], false],
  [
    "a promotion, which the federation knows",
    { type: "agent" },
    [{ namespace: "shop", service: "db", epoch: 1 }],
    true,
  ],
  ["no promotion", undefined, [], true],
])("a restore is guarded if it may activate a former primary: %s", async (_, promotion, services, hasWritten) => {
  const document = documentOf("global");
  const keys = [{ key: "mpreg/active/shop/db", value: { cluster_id: "db-1", epoch: 1, change: null } }];
  const declaration = { namespace: "shop", sites: [], services: [{ name: "db", clusters: [], promotion }] };
  const groups = document.groups.map((group) => ({ ...group, keys, declarations: [{ version: 1, declaration }] }));
  const checksum = createHash("sha256").update(JSON.stringify(groups)).digest("hex");
  const active = join(folder, "active");
  await writeFile(active, JSON.stringify({ ...document, federation_groups: ["global"], groups, checksum }));
  edge.says = () => [200, { groups: [], services }];
  const run = await runGuarded(edge, "restore", active);
  expect(run.hasWritten).toBe(hasWritten);
  expect(run.messages.includes("shop/db: db-1 becomes active")).toBe(!hasWritten);
  expect((await runGuarded(edge, "restore", active, "--yes")).hasWritten).toBe(true);
});
