/** Tests the guarantees that hold once `mpreg start` reports a planet as ready. */
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { freePort } from "../ports.ts";
import { LocalPlanet, type PlanetState } from "./local-planet.ts";

const SMALLEST = join(import.meta.dirname, "../../infra/topologies/smallest.yaml");
const LOCAL = "local-eu-west-01";

test("a planet avoids busy ports, names those that it has, and accepts writes in every group from the first moment on", async () => {
  const planet = await LocalPlanet.at(SMALLEST);
  const port = await freePort();
  // The edge would get the port after the front door's.
  const other = createServer().listen(port + 1, "127.0.0.1");
  await once(other, "listening");
  try {
    const args = ["start", "--detach", "--json", "--topology", SMALLEST, "--port"];
    const { code, stdout, stderr } = await planet.mpreg(...args, String(port));
    expect(code, stderr).toBe(0);
    const { url, regions } = JSON.parse(stdout) as PlanetState;
    for (const scope of ["global", "eu-west"]) await planet.mpregJson("state", "put", "a", "1", "--scope", scope);
    expect(url).toBe(`http://127.0.0.1:${port}`);
    expect(regions.map((region) => region.url)).toEqual([`http://127.0.0.1:${port + 2}`]);
    expect((await fetch(`${regions[0]?.url}/health`)).status).toBe(200);
    expect((await planet.mpreg("status")).stdout).toContain(`http://127.0.0.1:${port + 2}`);
    const elsewhere = await LocalPlanet.at(SMALLEST);
    const second = await elsewhere.mpreg(...args.filter((arg) => arg !== "--json"), String(port));
    expect([second.code, second.stderr]).toEqual([
      1,
      `mpreg: port ${port} on 127.0.0.1 is in use by another program: choose another with --port\n`,
    ]);
    await elsewhere.remove();
  } finally {
    other.close();
    await planet.remove();
  }
});

test("an unusual but valid file starts, with estimated latencies and the reason for each cluster that is left out", async () => {
  const planet = await LocalPlanet.at(join(import.meta.dirname, "unusual.yaml"));
  try {
    const port = String(await freePort());
    const { code, stdout, stderr } = await planet.mpreg(
      "start",
      "--detach",
      "--topology",
      planet.topology,
      "--port",
      port,
    );
    expect(code, stderr).toBe(0);
    expect(stderr).toContain('cluster refused is not registered: hubs refuse the version "^2"');
    expect(stderr).not.toContain("/2 clusters healthy");
    expect(stdout).toContain("route --service orders");
    expect((await planet.mpreg("chaos", "show")).stdout).toMatch(/\nEU_West.1 +r+ +96 /);
  } finally {
    await planet.remove();
  }
});

test("a renamed hub is refused until it was shut down or is left behind, and its group accepts writes", async (context) => {
  const file = join(await mkdtemp(join(tmpdir(), "mpreg-renamed-")), "federation.yaml");
  const planet = await LocalPlanet.at(file);
  context.onTestFinished(async () => {
    await planet.remove();
    await rm(dirname(file), { recursive: true });
  });
  const original = await readFile(SMALLEST, "utf8");
  const edit = (from: string, to: string) => writeFile(file, original.replace(from, to));
  const readKey = () => planet.mpregJson("state", "get", "a", "--scope", "eu-west");
  await writeFile(file, original);
  await planet.start();
  await planet.mpregJson("state", "put", "a", "1", "--scope", "eu-west");
  await planet.stop();

  await edit("name: smallest", "name: other");
  await expect(planet.start()).rejects.toThrow("holds the federation smallest");
  await edit(LOCAL, "second");
  await expect(planet.start()).rejects.toThrow(new RegExp(`${LOCAL} .* a vote in group eu-west \\(1 strong key\\)`));
  await planet.start("--leave-behind");
  expect(await readKey()).toMatchObject({ value: 1 });

  await planet.mpregJson("shutdown", "second");
  expect(await readKey()).toMatchObject({ value: 1 });
  await planet.stop();
  await edit(LOCAL, "third");
  await writeFile(join(planet.stateDir, "federation.json"), '{ "name": "sm');
  await planet.start();
  expect(await readKey()).toMatchObject({ value: 1 });
});
