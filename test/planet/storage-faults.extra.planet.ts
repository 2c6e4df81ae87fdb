/** A planet goes on when its disk is full, and starts when its databases are damaged. */
import { execFileSync } from "node:child_process";
import { readdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Tunnel } from "../../addons/tunnels/agent/tunnel.ts";
import { cluster, declaration, service } from "../../hub-core/apply/sites.test-helper.ts";
import { objectIdOf } from "../../infra/base/runtime/hub-databases.ts";
import { LocalPlanet, until } from "./local-planet.ts";

const SMALLEST = join(import.meta.dirname, "../../infra/topologies/smallest.yaml");
const write = (value: unknown) => ({ method: "PUT", role: "operator", body: value }) as const;

/** Mounting a test disk requires root. */
function mounted(directory: string): boolean {
  try {
    execFileSync("mount", ["-t", "tmpfs", "-o", "size=80m", "tmpfs", directory], { stdio: "ignore" });
    return true;
  } catch {
    return false;
  }
}

let planet: LocalPlanet;
let hasDisk = false;
beforeAll(async () => {
  planet = await LocalPlanet.at(SMALLEST);
  hasDisk = mounted(planet.stateDir);
  await planet.start();
});
afterAll(async () => {
  await planet.stop();
  // Lazily, because a process that is ending may still have its log open.
  if (hasDisk) execFileSync("umount", ["--lazy", planet.stateDir]);
  rmSync(planet.stateDir, { recursive: true, force: true });
});

function fill(file: string): void {
  for (const size of [1_048_576, 4_096]) {
    try {
      for (;;) writeFileSync(file, Buffer.alloc(size), { flag: "a" });
    } catch {
      // Less than one block of this size is free now.
    }
  }
}

async function openedTunnel(): Promise<Tunnel> {
  const { url, tokens } = planet.state;
  const stop = AbortSignal.timeout(30_000);
  const context = { edges: [url], token: async () => tokens.operator, coordinates: null, namespace: null, stop };
  const options = { clusterId: crypto.randomUUID(), namespace: null, endpoints: [url] };
  const tunnel = new Tunnel({ ...context, log: () => undefined }, options);
  tunnel.open();
  await tunnel.opened(stop);
  expect(tunnel.isOpen).toBe(true);
  return tunnel;
}

test("a full disk allows reads, tunnels, a rollback, a drain and a promotion, and rejects other writes until space is freed", async (context) => {
  if (!hasDisk) context.skip("only root can mount a disk of its own");
  expect(await planet.call(null, "/api/state/before", write(1))).toMatchObject({ status: 201 });
  const post = (path: string, body: object) => planet.call(null, path, { method: "POST", role: "operator", body });
  const clusters = ["a", "b"].map((id) =>
    cluster(id, "eu-west", { endpoints: [{ url: `${planet.state.url}/${id}` }] }),
  );
  for (const timeout_ms of [1_000, 2_000]) {
    const db = service("db", clusters, { failover: "single_active", timeout_ms });
    expect(await post("/api/sites/apply", { declaration: declaration([db]) })).toMatchObject({ status: 200 });
  }
  const filler = join(planet.stateDir, "filler");
  fill(filler);
  // Also fill the space that the planet's reserve releases.
  await until(
    "writes are refused",
    10_000,
    async () => (await planet.call(null, "/api/state/full", write("x"))).status === 507,
  );
  fill(filler);
  for (let i = 0; i < 10; i++) {
    const refusal = { status: 507, body: { code: "storage_full", detail: expect.stringContaining("disk") } };
    expect(await planet.call(null, "/api/state/full", write("x".repeat(60_000)))).toMatchObject(refusal);
    expect(await planet.call(null, "/api/state/before", { role: "viewer" })).toMatchObject({
      status: 200,
      body: { value: 1 },
    });
  }
  expect((await planet.mpreg("status")).stdout).toContain("the disk that holds this hub's data is full");
  await (await openedTunnel()).close(0);
  expect(await planet.mpregJson("rollback")).toMatchObject({ version: 3 });
  expect(await post("/api/services/db/promote", { cluster_id: "b" })).toMatchObject({ body: { change: { to: "b" } } });
  expect(await post("/api/clusters/a/drain", {})).toMatchObject({ body: { state: "draining" } });
  rmSync(filler);
  await until(
    "writes are taken",
    10_000,
    async () => (await planet.call(null, "/api/state/after", write(2))).status === 201,
  );
  const tunnel = await openedTunnel();
  const notes = () => readdirSync(join(planet.stateDir, "gateway/storage")).join();
  await expect.poll(notes, { timeout: 10_000 }).toMatch(/[0-9a-f]{64}\.connected/);
  await tunnel.close(0);
});

test("a planet starts with a damaged database, and nothing that was acknowledged is missing", async () => {
  for (let i = 0; i < 20; i++)
    expect(await planet.call(null, `/api/state/k${i}`, write("x".repeat(3_000)))).toMatchObject({ status: 201 });
  await planet.stop();
  const [storage = ""] = readdirSync(join(planet.stateDir, "regions/eu-west/storage"));
  const directory = join(planet.stateDir, "regions/eu-west/storage", storage);
  truncateSync(join(directory, `${objectIdOf(storage, "global-hub")}.sqlite`), 40_000);
  await planet.start();
  for (const key of ["k0", "k19"])
    expect(await planet.call(null, `/api/state/${key}`, { role: "viewer" })).toMatchObject({ status: 200 });
  expect(await planet.call(null, "/api/state/new", write(1))).toMatchObject({ status: 201 });
  expect((await planet.mpreg("status")).stdout).toMatch(/damaged databases[\s\S]*global-hub~/);
});
