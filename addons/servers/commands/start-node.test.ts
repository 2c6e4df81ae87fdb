import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { programFor } from "../../../infra/cli/program.ts";
import { seed } from "./start-node.ts";

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "mpreg-node-"));
});
afterAll(() => rm(directory, { recursive: true }));
afterEach(() => vi.unstubAllEnvs());

test.each(["JWT_SECRET_KEY", "MPREG_PEER_KEY"])("a node refuses to start with a short %s", async (name) => {
  vi.stubEnv(name, "changeme");
  const config = join(directory, "node.yaml");
  await writeFile(config, "node: { id: a, region: r, hub_tier: global, coordinates: { latitude: 1, longitude: 2 } }");
  const args = ["start-node", "--config", config, "--state-dir", directory];
  const program = await programFor(args);
  await expect(program.parseAsync(args, { from: "user" })).rejects.toThrow(`${name} is too short`);
});

test("a seed is an address, with the id of its hub or without, and with its scheme or without", () => {
  expect(seed("global-hub-001=10.0.0.5:8090")).toEqual({ hubId: "global-hub-001", url: "http://10.0.0.5:8090" });
  expect(seed(" http://10.0.0.5:8090/ ")).toEqual({ hubId: null, url: "http://10.0.0.5:8090" });
  expect(() => seed("10.0.0.5:80x")).toThrow("--seed 10.0.0.5:80x is not a valid address");
});
