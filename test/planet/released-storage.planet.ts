/**
 * Data that a released version has stored or backed up opens in this one, 45 days later. The released code itself writes it, taken from the git
 * history, with a clock that is that far behind.
 */
import { spawnSync } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { RECORD_KINDS } from "../../hub-core/features.ts";
import { migrateRecords, type RecordRow } from "../../hub-core/migrations/record-rows.ts";
import { openReadOnly } from "../../infra/base/runtime/hub-databases.ts";
import { hubsStoredIn } from "../../infra/base/runtime/stored-hubs.ts";
import { PREVIOUS_RELEASE } from "../released/previous-release.ts";
import { checkOut } from "./check-out.ts";
import { LocalPlanet, until } from "./local-planet.ts";
import { wrongClock } from "./wrong-clock/index.ts";

const ROOT = join(import.meta.dirname, "../..");
const README = readFileSync(join(ROOT, "durable-objects/README.md"), "utf8");
const COMMITS = [...README.matchAll(/^\| \d+ \| `([0-9a-f]{7,})` \|/gm)].map(([, commit]) => commit as string);

const AGE_MS = 45 * 86_400_000;

const CLUSTER = {
  cluster_id: "stored-1",
  coordinates: { latitude: 50.1, longitude: 8.7 },
  endpoints: [{ url: "http://127.0.0.1:9" }],
  services: [{ name: "orders", version: "2.1.0", tags: ["gpu"] }],
  metadata: { owner: "Zoë", floor: 3 },
};
const VALUE = { text: "größe 😀", list: [1, 2.5, null, true] };
/** The path, the body that is written, and the value that is read. */
const KEYS: readonly (readonly [string, unknown, unknown])[] = [
  ["/api/state/global", VALUE, VALUE],
  ["/api/state/regional?scope=region:eu-west", "text", "text"],
  ["/api/state/tags?consistency=eventual", { type: "set", op: "add", values: ["a", "b"] }, ["a", "b"]],
  ["/api/state/hits?consistency=eventual", { type: "counter", op: "increment" }, 1],
];

const DECLARATION = {
  namespace: "default",
  sites: [{ hosts: ["shop.example"], service: "web", paths: [], when_down: { page: "down.html" } }],
  services: [
    {
      name: "web",
      affinity: "cookie",
      drain_time_ms: 60_000,
      timeout_ms: 5_000,
      max_request_bytes: 1_048_576,
      request_headers: {},
      public: false,
      clusters: [{ id: "declared", coordinates: CLUSTER.coordinates, endpoints: CLUSTER.endpoints }],
    },
  ],
  pages: { "down.html": "<h1>Größe</h1>" },
};

const SINGLE_ACTIVE = {
  namespace: "billing",
  sites: [],
  services: DECLARATION.services.map((web) => ({
    ...web,
    failover: "single_active",
    clusters: web.clusters.map((cluster) => ({ ...cluster, id: "primary" })),
  })),
  pages: {},
};

const ACTIVE = "/api/active?namespace=billing";

const DELETED_KEY = "/api/state/deleted?consistency=eventual";

/** Early versions report that they are up before their groups accept writes. */
async function write(planet: LocalPlanet, method: string, path: string, body: unknown): Promise<void> {
  await until(`${method} ${path}`, 60_000, async () => {
    return (await planet.call(null, path, { method, role: "operator", body })).status < 300;
  });
}

/** The parts of the product that a release had. */
interface Parts {
  readonly hasSites: boolean;
  readonly hasCanaries: boolean;
}

async function writeEverything(planet: LocalPlanet): Promise<Parts> {
  await write(planet, "POST", "/api/clusters", CLUSTER);
  for (const [path, body] of KEYS) await write(planet, "PUT", path, body);
  for (const cluster_id of ["drained", "deleted"])
    await write(planet, "POST", "/api/clusters", { ...CLUSTER, cluster_id });
  await write(planet, "POST", "/api/clusters/drained/drain", undefined);
  await write(planet, "DELETE", "/api/clusters/deleted", undefined);
  await write(planet, "PUT", DELETED_KEY, { type: "lww", op: "set", value: 1 });
  await write(planet, "DELETE", DELETED_KEY, undefined);
  const hasSites = (await planet.call(null, "/api/sites")).status === 200;
  if (hasSites) await write(planet, "POST", "/api/sites/apply", { declaration: DECLARATION });
  const hasCanaries = (await planet.call(null, "/api/canaries")).status === 200;
  if (hasCanaries) {
    await write(planet, "POST", "/api/sites/apply", { declaration: SINGLE_ACTIVE });
    await until("an active cluster", 60_000, async () => {
      return JSON.stringify((await planet.call(null, ACTIVE)).body).includes('"epoch":1');
    });
    await write(planet, "POST", "/api/canaries/orders/start", { version: "3.0.0" });
    await write(planet, "POST", "/api/canaries/orders/stop", {});
  }
  return { hasSites, hasCanaries };
}

function read(planet: LocalPlanet, path: string) {
  return expect.poll(async () => (await planet.call(null, path)).body, { timeout: 60_000, message: path });
}

/** Every release has these in its backups. */
async function expectStrongKeys(planet: LocalPlanet): Promise<void> {
  for (const [path, , value] of KEYS) if (!path.includes("eventual")) await read(planet, path).toMatchObject({ value });
}

/** Checks what both a disk and a backup have. */
async function expectContents(planet: LocalPlanet, { hasSites }: Parts): Promise<void> {
  const { services, metadata } = CLUSTER;
  for (const [path, , value] of KEYS) await read(planet, path).toMatchObject({ value });
  await read(planet, "/api/clusters/stored-1").toMatchObject({ services, metadata });
  await read(planet, "/api/clusters/drained").toMatchObject({ state: "draining" });
  await read(planet, "/api/clusters/deleted").toMatchObject({ status: 404 });
  await read(planet, DELETED_KEY).toMatchObject({ status: 404 });
  if (!hasSites) return;
  await read(planet, "/api/sites/export").toMatchObject({ version: 1, declaration: DECLARATION });
  await read(planet, "/api/clusters/declared").toMatchObject({ declared: true });
}

async function expectEverything(planet: LocalPlanet, parts: Parts): Promise<void> {
  await expectContents(planet, parts);
  if (parts.hasCanaries) {
    await read(planet, ACTIVE).toMatchObject({ services: [{ cluster_id: "primary", epoch: 1 }] });
    await read(planet, "/api/canaries").toMatchObject({ canaries: [{ version: "3.0.0", state: "stopped" }] });
  }
  const { state_since_at } = (await planet.call(null, "/api/clusters/stored-1")).body as { state_since_at: string };
  expect(Date.now() - Date.parse(state_since_at)).toBeGreaterThan(AGE_MS);
  // A peer could return a record that its hub has failed to read.
  for (const hub of planet.state.regions.flatMap(({ hubs }) => hubs)) {
    const { body } = await planet.call(null, `/hubs/${hub}/metrics`);
    expect(body).toContain("federation_frames_received_total");
    expect(body).not.toMatch(/records_unreadable_total.*\} [1-9]/);
  }
}

/** Stops the planet, and counts the stored rows that are not in today's form. */
async function stopAndCountOldRows(planet: LocalPlanet): Promise<number> {
  expect((await planet.stop()).code).toBe(0);
  const hubs = hubsStoredIn(join(planet.stateDir, "regions"));
  expect(hubs).toHaveLength(3);
  let count = 0;
  for (const { file } of hubs) {
    using database = openReadOnly(file);
    const rows = database.prepare("SELECT * FROM records").all();
    const withBothColumns = rows.map((row) => ({ newest: null, ...row }) as RecordRow);
    count += migrateRecords(withBothColumns, RECORD_KINDS).rewrites.length;
  }
  return count;
}

/** The previous release opens the migrated data and adds old rows, and this build opens the mixture. */
async function rollBackAndUpdate(planet: LocalPlanet, previous: LocalPlanet, parts: Parts): Promise<void> {
  await previous.start();
  await expectEverything(previous, parts);
  await read(previous, "/api/clusters/after-update").toMatchObject({ metadata: CLUSTER.metadata });
  await write(previous, "POST", "/api/clusters/after-update/drain", undefined);
  await write(previous, "POST", "/api/clusters", { ...CLUSTER, cluster_id: "after-rollback" });
  expect(await stopAndCountOldRows(previous)).toBeGreaterThan(0);

  await planet.start();
  await expectEverything(planet, parts);
  await read(planet, "/api/clusters/after-update").toMatchObject({ state: "draining" });
  await read(planet, "/api/clusters/after-rollback").toMatchObject({ metadata: CLUSTER.metadata });
  expect(await stopAndCountOldRows(planet)).toBe(0);
}

test.for(COMMITS)(
  "everything that %s stored or backed up is there 45 days later, and nothing that it deleted",
  async (commit, context) => {
    context.skip(
      spawnSync("git", ["cat-file", "-e", commit], { cwd: ROOT }).status !== 0,
      "the clone lacks this commit",
    );
    const released = checkOut(commit);
    const topology = join(released, "infra/topologies/smallest.yaml");
    const planet = await LocalPlanet.at(topology);
    const empty = await LocalPlanet.at(topology);
    const folders = [released];
    context.onTestFinished(async () => {
      await Promise.all([planet.remove(), empty.remove()]);
      for (const folder of folders) rmSync(folder, { recursive: true });
    });
    const clock = wrongClock(released);
    clock.setAhead(-AGE_MS / 1_000);
    const old = planet.runBy(join(released, "infra/bin/mpreg.js"), clock.env);
    await old.start();
    const parts = await writeEverything(old);
    const keyFile = join(released, "backup-key");
    writeFileSync(keyFile, "0123456789abcdef".repeat(4));
    const backup = [join(released, "backup"), "--key-file", keyFile];
    const summary = await old.mpregJson<{ clusters?: number }>("backup", ...backup);
    expect(await stopAndCountOldRows(old)).toBeGreaterThan(0);

    await planet.start();
    await expectEverything(planet, parts);
    await write(planet, "POST", "/api/clusters", { ...CLUSTER, cluster_id: "after-update" });
    expect(await stopAndCountOldRows(planet)).toBe(0);

    if (commit === COMMITS[0] || PREVIOUS_RELEASE.startsWith(commit)) {
      const previous = checkOut(PREVIOUS_RELEASE);
      folders.push(previous);
      await rollBackAndUpdate(planet, planet.runBy(join(previous, "infra/bin/mpreg.js")), parts);
    }

    await empty.start();
    await empty.mpregJson("restore", ...backup);
    // The backups of the first two formats have only strong keys.
    expect(summary.clusters === undefined).toBe(COMMITS.indexOf(commit) < 2);
    await (summary.clusters === undefined ? expectStrongKeys(empty) : expectContents(empty, parts));
  },
);
