import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { jwtVerify } from "jose";
import { expect, onTestFinished, test } from "vitest";
import { ROOT } from "../../base/layout.ts";
import { miniflareFederation } from "./index.ts";

const read = (path: string): Promise<string> => readFile(join(ROOT, path), "utf8");

/** Writes the smallest federation with one more line. */
async function topologyWith(line: string): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "mpreg-miniflare-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, "own.yaml"), `${await read("infra/topologies/smallest.yaml")}${line}\n`);
  return join(directory, "own.yaml");
}

const PRINTED = ["miniflare.test.mjs", "worker/vitest.config.mjs", "worker/shop.test.mjs"];

test.each(PRINTED)("the guide prints %s, which the package's test runs", async (file) => {
  const example = await read(`examples/testing/${file}`);
  expect(await read("docs/guides/TESTING.md")).toContain(`\`\`\`js\n${example}\`\`\`\n`);
});

test("each region gets one Worker, which listens at the region's own URL", async () => {
  const { workers, regions } = await miniflareFederation();
  const listening = workers.map(({ config, dev }) => [
    config.name,
    ...dev.unsafeDirectSockets.map(({ host, port }) => `http://${host}:${port}`),
  ]);
  expect(listening).toEqual(Object.entries(regions).map(([id, url]) => [`mpreg-${id}`, url]));
  expect(new Set(Object.values(regions)).size).toBe(4);
});

test("a key that the federation file names as a variable signs the tokens", async () => {
  const key = "a key of this test, which has more than 32 characters";
  const topology = await topologyWith(`security: { authentication: { secret_key: "\${OWN_KEY}" } }`);
  const { workers, tokens } = await miniflareFederation({ topology, variables: { OWN_KEY: key } });
  expect(workers[0]?.config.env.JWT_SECRET_KEY).toEqual({ type: "text", value: key });
  expect((await jwtVerify(tokens.viewer, new TextEncoder().encode(key))).payload.roles).toEqual(["viewer"]);
});

test("a mistake in the federation file is reported with its line", async () => {
  await expect(miniflareFederation({ topology: await topologyWith("gosip: {}") })).rejects.toThrow(/own\.yaml:11/);
});

test("hubs can check clusters and send notifications over https", async () => {
  const { workers } = await miniflareFederation();
  expect(workers[0]?.config.env.CLUSTERS).toMatchObject({ tlsOptions: { trustBrowserCas: true } });
});
