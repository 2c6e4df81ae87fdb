/** A planet is backed up, lost with all its disks, and restored; and the drill does the same beside one that runs. */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import pLimit from "p-limit";
import { afterAll, beforeAll, expect, test } from "vitest";
import { LocalPlanet, until } from "./local-planet.ts";

const TOPOLOGY = join(import.meta.dirname, "three-regions.yaml");
const RELEASED = join(import.meta.dirname, "../released/backups");
const STARTED_WITHIN_MS = 180_000;

let planet: LocalPlanet;
let folder: string;
let sealed: readonly string[];

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "mpreg-backups-"));
  const key = join(folder, "key");
  await writeFile(key, "0123456789abcdef".repeat(4));
  sealed = [join(folder, "backup"), "--key-file", key];
  planet = await LocalPlanet.at(TOPOLOGY);
  await planet.start();
}, STARTED_WITHIN_MS);

afterAll(async () => {
  await planet?.remove();
  await rm(folder, { recursive: true, force: true });
});

interface Restored {
  readonly groups: readonly { readonly group: string; readonly keys: number; readonly written: number }[];
}

const KEYS = Array.from({ length: 300 }, (_, i) => `config/service-${i}`);

async function write(): Promise<number> {
  const put = { method: "PUT", role: "operator" } as const;
  // All at once would overload a busy machine, which then refuses some.
  const written = pLimit(8).map(KEYS, (key) => planet.call(null, `/api/state/${key}`, { ...put, body: { of: key } }));
  expect(new Set((await written).map(({ status }) => status))).toEqual(new Set([201]));
  await planet.mpregJson("state", "put", "local", "here", "--scope", "eu-west");
  await planet.mpregJson("state", "put", "large", JSON.stringify("ü".repeat(30_000)));
  const { version } = await planet.mpregJson<{ version: number }>("state", "get", "large");
  return version;
}

const DAY_MS = 86_400_000;
/** Only its owner's region and the hubs of the global group have this cluster's metadata. */
const DATABASE = {
  cluster_id: "database",
  region: "ap-southeast",
  endpoints: [{ url: "tcp://127.0.0.1:9" }],
  services: [{ name: "postgres" }],
  namespace: "shop",
  metadata: { owner: "Zoë" },
};
const HITS = "/api/state/hits?consistency=eventual";

async function change<T>(where: string | null, method: string, path: string, body?: unknown): Promise<T> {
  const answer = await planet.call(where, path, { method, role: "operator", body });
  expect(answer.status, JSON.stringify(answer.body)).toBeLessThan(300);
  return answer.body as T;
}

const read = (where: string | null, path: string) =>
  expect.poll(async () => (await planet.call(where, path)).body, { timeout: 30_000 });

/** Returns the path of a ballot with one vote, which an operator has cast for a local hub. */
async function writeTheRest(): Promise<string> {
  // Only the hub that redirected a registration knows its owner at once (REG-76).
  const clusters = "/hubs/local-nyc/api/clusters";
  await change("us-east", "POST", clusters, DATABASE);
  for (const id of ["database", "london-1"]) await change("us-east", "POST", `${clusters}/${id}/drain`);
  for (const { region } of planet.state.regions)
    await change(region, "PUT", HITS, { type: "counter", op: "increment" });
  const ballot = { kind: "ballot", group: "eu-west", key: "limit", value: 5, timeout_ms: 20 * DAY_MS };
  const { proposal_id } = await change<{ proposal_id: string }>("eu-west", "POST", "/api/consensus/proposals", ballot);
  const path = `/api/consensus/proposals/${proposal_id}`;
  await until("the vote", 30_000, () =>
    change(null, "POST", `/hubs/local-fra${path}/votes`, { vote: "no", reason: "too low" }),
  );
  return path;
}

test("after a total loss, a restore brings back the data of every region and invalidates old versions", async () => {
  const ballot = await writeTheRest();
  const version = await write();
  const summary = await planet.mpregJson<{ groups: readonly { group: string; keys: number }[] }>("backup", ...sealed);
  expect(Object.fromEntries(summary.groups.map(({ group, keys }) => [group, keys]))).toMatchObject({
    global: KEYS.length + 1,
    "eu-west": 1,
    "ap-southeast": 0,
  });
  expect(summary).toMatchObject({ clusters: 8, eventual_keys: 1, failed_hubs: [] });
  expect(await planet.mpregJson("backup", ...sealed, "--inspect")).toEqual(summary);
  expect(await readFile(sealed[0] as string, "utf8")).not.toContain("service-7");
  await planet.mpregJson("state", "put", "local", "there", "--scope", "eu-west");
  expect(await planet.mpreg("restore", ...sealed)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("not_empty"),
  });

  await planet.remove();
  planet = await LocalPlanet.at(TOPOLOGY);
  await planet.start();
  const { groups } = await planet.mpregJson<Restored>("restore", ...sealed);
  expect(groups.map(({ group }) => group).at(-1)).toBe("global");
  expect(await planet.mpregJson("state", "get", "config/service-7", "--region", "ap-southeast")).toMatchObject({
    value: { of: "config/service-7" },
  });
  expect(await planet.mpregJson("state", "get", "local", "--scope", "eu-west")).toMatchObject({ value: "here" });
  const stale = await planet.mpreg("state", "put", "large", "short", "--if-version", String(version));
  expect(stale).toMatchObject({ code: 1, stderr: expect.stringContaining("version_mismatch") });
  const { entries } = await planet.mpregJson<{ entries: readonly { target: string }[] }>(
    "audit",
    "--action",
    "restore",
  );
  const restored = [...groups.map(({ group }) => group), "clusters", "eventual_keys"];
  expect(entries.map(({ target }) => target).sort()).toEqual(restored.sort());

  // Repeat it through another region.
  await read("eu-west", HITS).toMatchObject({ value: 3 });
  expect(await planet.mpregJson("restore", ...sealed, "--region", "eu-west")).toMatchObject({
    eventual_keys: { entries: 1, written: 0 },
  });
  await read("ap-southeast", HITS).toMatchObject({ value: 3 });
  const { endpoints: _, ...database } = DATABASE;
  await read(null, "/api/clusters/database").toMatchObject({ ...database, hub_id: "local-sin", state: "draining" });
  await read(null, "/api/clusters/london-1").toMatchObject({ state: "draining" });
  await read(null, ballot).toMatchObject({
    state: "pending",
    votes: [{ hub_id: "local-fra", vote: "no", reason: "too low", by: "operator" }],
  });
}, 600_000);

test("the drill restores into a planet of its own, finds everything as it was, and leaves nothing behind", async () => {
  const drill = await planet.mpregJson<{ ok: boolean; keys: number; phases: readonly { phase: string }[] }>("dr-drill");
  expect(drill).toMatchObject({ ok: true, keys: KEYS.length + 2, clusters: 8, eventual_keys: 1, differences: [] });
  expect(drill.phases.map(({ phase }) => phase)).toEqual(["backup", "start", "restore", "compare"]);
}, 600_000);

test.for([
  ["1a7433a", "plain"],
  ["08e2a3f", "sealed"],
])(
  "a backup that release %s took (%s) is restored, and leaves alone what it does not cover",
  async ([commit, kind]) => {
    const file = [join(RELEASED, `${commit}.${kind}`), ...(kind === "sealed" ? sealed.slice(1) : [])];
    expect(await planet.mpreg("restore", ...file, "--replace", "everything", "--yes")).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("an older build took this backup"),
    });
    await read(null, "/api/state/written/by").toMatchObject({ value: `${commit} größe` });
    await read(null, "/api/state/regional?scope=region:eu-west").toMatchObject({ value: { list: [1, 2.5, null] } });
    await read(null, "/api/state/mpreg/config").toMatchObject({ value: { gossip: { fanout: 4 } } });
    await read(null, HITS).toMatchObject({ value: 3 });
    await read(null, "/api/clusters/database").toMatchObject({ state: "draining" });
  },
);

test("while a region is down, the previous file stays, and a partial backup has the rest", async () => {
  const before = await readFile(sealed[0] as string, "utf8");
  await planet.kill("ap-southeast");
  expect(await planet.mpreg("backup", ...sealed)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("region_unreachable"),
  });
  expect(await readFile(sealed[0] as string, "utf8")).toBe(before);
  const onlyClusters = { method: "POST", role: "admin", body: { groups: [], sections: ["clusters"] } } as const;
  await expect
    .poll(async () => (await planet.call("us-east", "/admin/backup", onlyClusters)).body, { timeout: 30_000 })
    .toMatchObject({ code: "region_unreachable", region: "ap-southeast" });
  const partial = [`${sealed[0]}.partial`, ...sealed.slice(1)];
  const inspected = await planet.mpreg("backup", ...partial, "--inspect", "--json");
  expect(JSON.parse(inspected.stdout)).toMatchObject({ unreachable_groups: ["ap-southeast"], eventual_keys: 1 });
  expect(await planet.mpreg("restore", ...partial)).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("lacks the strong keys and proposals of ap-southeast"),
  });
});
