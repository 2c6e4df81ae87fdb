/** Data that a released version has stored opens in this one. The released code itself writes it, taken from the git history. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { LocalPlanet, until } from "./local-planet.ts";

const ROOT = join(import.meta.dirname, "../..");
const README = readFileSync(join(ROOT, "durable-objects/README.md"), "utf8");
const COMMITS = [...README.matchAll(/^\| \d+ \| `([0-9a-f]{7,})` \|/gm)].map(([, commit]) => commit as string);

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
  ["/api/state/hits?consistency=eventual", { type: "counter", op: "increment" }, 1],
];

function checkOut(commit: string): string {
  const directory = mkdtempSync(join(tmpdir(), "mpreg-released-"));
  const archive = join(directory, "sources.tar");
  execFileSync("git", ["archive", "--output", archive, commit], { cwd: ROOT });
  execFileSync("tar", ["-xf", archive], { cwd: directory });
  symlinkSync(join(ROOT, "node_modules"), join(directory, "node_modules"));
  return directory;
}

/** Early versions report that they are up before their groups accept writes. */
async function write(planet: LocalPlanet, method: string, path: string, body: unknown): Promise<void> {
  await until(`${method} ${path}`, 60_000, async () => {
    return (await planet.call(null, path, { method, role: "operator", body })).status < 300;
  });
}

test.for(COMMITS)("keys and clusters stored by %s are read by this version", async (commit, context) => {
  context.skip(spawnSync("git", ["cat-file", "-e", commit], { cwd: ROOT }).status !== 0, "the clone lacks this commit");
  const released = checkOut(commit);
  const planet = await LocalPlanet.at(join(released, "infra/topologies/smallest.yaml"));
  context.onTestFinished(async () => {
    await planet.remove();
    rmSync(released, { recursive: true });
  });
  const old = planet.runBy(join(released, "infra/bin/mpreg.js"));
  await old.start();
  await write(old, "POST", "/api/clusters", CLUSTER);
  for (const [path, body] of KEYS) await write(old, "PUT", path, body);
  expect((await old.stop()).code).toBe(0);

  await planet.start();
  const read = (path: string) => expect.poll(async () => (await planet.call(null, path)).body, { timeout: 60_000 });
  for (const [path, , value] of KEYS) await read(path).toMatchObject({ value });
  await read("/api/clusters/stored-1").toMatchObject({ services: CLUSTER.services, metadata: CLUSTER.metadata });
});
