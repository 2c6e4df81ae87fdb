/** Takes one region through its first deployment and two failed updates, with the real wrangler and the stand-in. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { ROOT } from "../../infra/base/layout.ts";
import { COMMAND, KEYS } from "./command.ts";
import { startAccount } from "./stand-in/account.ts";

const directory = await mkdtemp(join(tmpdir(), "mpreg-wrangler-"));
const { cloudflare, env, close } = await startAccount(directory, "acme");
afterAll(() => close().then(() => rm(directory, { recursive: true })));

const WRANGLER = join(ROOT, "node_modules/wrangler/bin/wrangler.js");
const ON_A_TERMINAL = "--import=data:text/javascript,process.stdin.isTTY=true";

/** Writes a federation of one region, and its wrangler file, into a new folder. */
async function project(region: string, more = ""): Promise<void> {
  await mkdir(join(directory, region));
  const text = `federation: { name: ${region}, workers_subdomain: acme }
regions: [{ id: ${region}, coordinates: { latitude: 53, longitude: -6 }, location_hint: weur${more} }]
hubs:
  - { id: global-hub, region: ${region}, hub_tier: global }
  - { id: regional-hub, region: ${region}, hub_tier: regional, parent_hub: global-hub }
`;
  await writeFile(join(directory, region, "mpreg-federation.yaml"), text);
  await writeFile(join(directory, region, "keys.json"), JSON.stringify(KEYS));
  await expectEnd(region, 0, [COMMAND, "plan", "--write"]);
}

/** Runs Node in a project's folder, answers a question with yes, and returns the output. */
async function expectEnd(region: string, expected: number, args: readonly string[], keys = KEYS): Promise<string> {
  const PATH = [dirname(process.execPath), process.env.PATH].join(delimiter);
  const variables = { PATH, XDG_CONFIG_HOME: join(directory, "config"), ...env, ...keys };
  const child = spawn(process.execPath, args, { cwd: join(directory, region), env: variables });
  let told = "";
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (chunk: Buffer) => {
      told += chunk;
      if (String(chunk).includes("[y/N]")) child.stdin.end("y\n");
    });
  const [code] = await once(child, "close");
  expect(code, told).toBe(expected);
  expect(cloudflare.unknownCalls).toEqual([]);
  return told;
}

const liveVersion = (): string | undefined => cloudflare.scripts.get("mpreg-one")?.version;

test("Cloudflare refuses the first upload to a free account whose plan cannot be read", async () => {
  await project("one");
  Object.assign(cloudflare, { plans: [], limited: { billing: "none" } });
  expect(await expectEnd("one", 1, [ON_A_TERMINAL, COMMAND, "deploy"])).toContain("has no Workers Paid plan");
  expect(cloudflare.scripts.size).toBe(0);
});

test("with the paid plan, the deployment ends only when no machine answers 404 any more", async () => {
  cloudflare.plans = ["workers_paid"];
  let requests = 0;
  let pagesLeft = 10;
  cloudflare.isUnknownAt = () => pagesLeft > 0 && ++requests % 20 === 0 && pagesLeft-- > 0;
  await expectEnd("one", 0, [ON_A_TERMINAL, COMMAND, "deploy", "--no-verify"]);
  expect(pagesLeft).toBe(0);
});

test("a rolling update whose build does not start is rolled back", async () => {
  const before = liveVersion();
  const file = join(directory, "one/wrangler.toml");
  await writeFile(file, (await readFile(file, "utf8")).replace("vars = { ", '$&MPREG_FEDERATION = "broken", '));
  const told = await expectEnd("one", 1, [COMMAND, "rolling-update", "--force", "--timeout", "10s", "--watch", "0"]);
  expect(told).toContain("one: failed, and was rolled back");
  expect(told).toMatch(/one runs build \w+, not drained/);
  expect(told).toContain("configuration is not valid");
  expect(liveVersion()).toBe(before);
});

test("the command that a failed deployment prints rolls back, also to other secrets", async () => {
  const before = liveVersion();
  const keys = { ...KEYS, MPREG_PEER_KEY: "another key of the hubs" };
  const told = await expectEnd("one", 1, [COMMAND, "deploy", "--yes", "--renew-secrets", "--wait", "1s"], keys);
  expect(liveVersion()).not.toBe(before);
  const [, printed = ""] = /npx wrangler (rollback .*)/.exec(told) ?? [];
  await expectEnd("one", 0, [WRANGLER, ...printed.split(" ")]);
  expect(liveVersion()).toBe(before);
});

test("wrangler deploy gets a KV namespace in the region's jurisdiction", async () => {
  await project("dublin", ", jurisdiction: eu");
  const upload = [WRANGLER, "deploy", "--env", "dublin", "--secrets-file", "keys.json"];
  expect(await expectEnd("dublin", 1, upload)).toMatch(/Nothing was uploaded.*run this command again/);
  await expectEnd("dublin", 0, upload);
  const own = cloudflare.namespaces.filter(({ title }) => title.includes("dublin"));
  expect(own).toMatchObject([{ jurisdiction: "eu" }]);
  expect(cloudflare.scripts.get("mpreg-dublin")?.bindings).toContainEqual(
    expect.objectContaining({ name: "EDGE_COPY", namespace_id: own[0]?.id }),
  );
});
