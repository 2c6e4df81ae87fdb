import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parse } from "smol-toml";
import { beforeEach, expect, test } from "vitest";
import { ROOT } from "../base/layout.ts";
import { readDeployable } from "./deployable.ts";
import {
  configAdvice,
  developmentScript,
  readEditedConfig,
  unguardedScript,
  wranglerFolder,
  writeRepositoryFiles,
} from "./repository-files.ts";

const federation = await readDeployable(join(ROOT, "infra/topologies/three-regions.yaml"));

let directory: string;
const write = (): Promise<string[]> => writeRepositoryFiles(federation, wranglerFolder(directory));
const read = (name: string): Promise<string> => readFile(join(directory, name), "utf8");

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "mpreg folder "));
  return () => rm(directory, { recursive: true });
});

test("a clone writes into the user's folder, and into its own root only from within", async () => {
  expect(await write()).toEqual(["wrangler.federation.json", "wrangler.toml"]);
  expect(parse(await read("wrangler.toml")).name).toBe("mpreg");
  expect(configAdvice(wranglerFolder(directory))).toEqual([]);
  expect(wranglerFolder(join(ROOT, "docs")).directory).toBe(ROOT);
  expect(wranglerFolder(`${ROOT}-shop`).directory).toBe(`${ROOT}-shop`);
});

test.each([
  ["wrangler.json", '{ "name": "shop" }', "mpreg-us-east"],
  ["wrangler.jsonc", '// "mpreg-us-east"\n{ "services": [{ "service": "mpreg-eu-west" }] }', "mpreg-eu-west"],
  ["wrangler.toml", "services = [{ service = 'mpreg-ap-southeast' }]", "mpreg-ap-southeast"],
])(
  "beside the user's %s, the federation has a file of its own and the name of the binding",
  async (own, text, script) => {
    await writeFile(join(directory, own), text);
    expect(await write()).toContain("wrangler.mpreg.toml");
    expect(await read(own)).toBe(text);
    expect(parse(await read("wrangler.mpreg.toml")).workers_dev).toBe(true);
    expect(developmentScript(wranglerFolder(directory))).toBe(script);
    expect(configAdvice(wranglerFolder(directory))).toContain(`  npx wrangler dev -c ${own} -c wrangler.mpreg.toml`);
  },
);

test.each([
  ["0.4.0", " --split"],
  ["0.3.0", / --split| --no-install/g],
])("a file of %s is refused, and stays as it is", async (_, absent) => {
  await write();
  const old = (await read("wrangler.toml")).replaceAll(absent, "");
  await writeFile(join(directory, "wrangler.toml"), old);
  await expect(write()).rejects.toThrow("Update through 0.6.0");
  expect(await read("wrangler.toml")).toBe(old);
});

test("a file keeps its name and the user's settings when a Worker joins its folder", async () => {
  await write();
  await writeFile(join(directory, "wrangler.toml"), `logpush = true\n${await read("wrangler.toml")}`);
  await writeFile(join(directory, "wrangler.jsonc"), "{}");
  expect(await write()).toContain("wrangler.toml");
  expect(parse(await read("wrangler.toml"))).toMatchObject({
    logpush: true,
    env: { "us-east": { secrets: { required: ["MPREG_PEER_KEY", "JWT_SECRET_KEY"] } } },
  });
  expect(configAdvice(wranglerFolder(directory)).join()).toContain("--config wrangler.toml");
});

test("a wrangler.jsonc in a folder above hides the federation's file too", async () => {
  await writeFile(join(directory, "wrangler.jsonc"), "{}");
  await mkdir(join(directory, "federation"));
  expect(configAdvice(wranglerFolder(join(directory, "federation")))[0]).toContain("reads ../wrangler.jsonc");
});

test("a file that the user wrote is never replaced", async () => {
  for (const name of ["wrangler.toml", "wrangler.mpreg.toml"]) await writeFile(join(directory, name), 'name = "shop"');
  await expect(write()).rejects.toThrow("wrangler.mpreg.toml was not written by mpreg");
});

test.each([
  ["mpreg deploy", "", "found"],
  ["the user", 'account_id = "typed"\nlogpush = true\n', "typed"],
])("once %s has named the account, only the regions have it", async (_, own, account) => {
  await writeFile(join(directory, "wrangler.jsonc"), "{}");
  const folder = wranglerFolder(directory);
  await write();
  expect(unguardedScript(folder)).toBe("mpreg-us-east");
  await writeFile(folder.config, own + (await read("wrangler.mpreg.toml")));
  await writeRepositoryFiles(federation, folder, "found");

  const { account_id: topLevel, env } = parse(await read("wrangler.mpreg.toml"));
  expect(topLevel).toContain("--env REGION");
  expect(Object.values(env ?? {}).map(({ account_id }) => account_id)).toEqual([account, account, account]);
  expect([await write(), unguardedScript(folder)]).toEqual([[], undefined]);
  expect((await readEditedConfig(federation, folder))?.edited.account_id).toBe(account);
});

test("a file without a region's name at its top level is not tied to an account", async () => {
  await write();
  expect(await writeRepositoryFiles(federation, wranglerFolder(directory), "found")).toEqual([]);
});

test("a region's own account stays, and the others follow a new account at the top level", async () => {
  await writeFile(join(directory, "wrangler.jsonc"), "{}");
  const accountsAfter = async (edit: (text: string) => string): Promise<unknown[]> => {
    await writeFile(join(directory, "wrangler.mpreg.toml"), edit(await read("wrangler.mpreg.toml")));
    await write();
    return Object.values(parse(await read("wrangler.mpreg.toml")).env ?? {}).map(({ account_id }) => account_id);
  };
  await write();
  const both = (text: string) => `account_id = "top"\n${text.replace("[env.us-east]\n", '$&account_id = "own"\n')}`;
  expect(await accountsAfter(both)).toEqual(["own", "top", "top"]);
  expect((await readEditedConfig(federation, wranglerFolder(directory)))?.edited.account_id).toBe("top");
  expect(await accountsAfter((text) => text.replace(/"none: .*"/, '"new"'))).toEqual(["own", "new", "new"]);
});
