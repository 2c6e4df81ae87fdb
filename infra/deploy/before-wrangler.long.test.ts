import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { BUNDLED_MODULE, programFile, ROOT } from "../base/layout.ts";

const FEDERATION = `federation: { name: shop, workers_subdomain: acme }
regions: [{ id: one, coordinates: { latitude: 53, longitude: -6 }, location_hint: weur }]
hubs:
  - { id: global-hub, region: one, hub_tier: global }
  - { id: regional-hub, region: one, hub_tier: regional, parent_hub: global-hub }
`;

/** Like wrangler, it runs the build command and then lives on. It ends with its input. */
const WRANGLER = `
const build = [${JSON.stringify(programFile("before-wrangler"))}, "--region", "one", "--split"];
const env = { ...process.env, WRANGLER_COMMAND: process.argv[2] };
const { status, stderr } = require("node:child_process").spawnSync(process.execPath, build, { env, encoding: "utf8" });
console.log(JSON.stringify({ status, stderr }));
process.stdin.resume();
`;

const folder = await mkdtemp(join(tmpdir(), "mpreg-build-"));
const program = join(folder, "wrangler-dist/cli.js");

beforeAll(async () => {
  await mkdir(join(folder, "wrangler-dist"));
  await writeFile(program, WRANGLER);
  await writeFile(join(folder, "mpreg-federation.yaml"), FEDERATION);
  await promisify(execFile)(process.execPath, [join(ROOT, "infra/bin/mpreg.js"), "plan", "--write"], { cwd: folder });
}, 60_000);
afterAll(() => rm(folder, { recursive: true }));

interface Built {
  readonly status: number;
  readonly stderr: string;
  end(): Promise<unknown>;
}

async function wrangler(...args: string[]): Promise<Built> {
  const child = spawn(process.execPath, [program, ...args, "--env", "one"], { cwd: folder });
  const closed = once(child, "close");
  const end = (): Promise<unknown> => {
    child.stdin.end();
    return closed;
  };
  onTestFinished(async () => void (await end()));
  const [line] = await once(child.stdout, "data");
  return { ...JSON.parse(String(line)), end };
}

async function isLimitedToLoopback(): Promise<boolean> {
  const bundled = await readFile(join(folder, ".wrangler/mpreg/one", BUNDLED_MODULE), "utf8");
  return bundled.includes(String.raw`\"outgoingCalls\":\"loopback\"`);
}

test("wrangler dev and an upload of the same region never replace each other's script", async () => {
  const upload = await wrangler("deploy", "--dry-run");
  expect(upload.status, upload.stderr).toBe(0);
  const early = await wrangler("dev");
  expect(await isLimitedToLoopback()).toBe(false);
  expect(early).toMatchObject({ status: 1, stderr: expect.stringContaining("one is being uploaded") });

  await upload.end();
  expect(await wrangler("dev")).toMatchObject({ status: 0 });
  const late = await wrangler("deploy", "--dry-run");
  expect(await isLimitedToLoopback()).toBe(true);
  expect(late).toMatchObject({ status: 1, stderr: expect.stringContaining("wrangler dev --env one runs") });
}, 120_000);
