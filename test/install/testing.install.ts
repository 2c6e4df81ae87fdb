/** `mpreg/testing` inside Cloudflare's vitest plugin, and the cuts of `startFederation`. */
import { createServer } from "node:http";
import { afterAll, beforeAll, expect, inject, onTestFinished, test } from "vitest";
import { listen } from "../../infra/base/runtime/listen.ts";
import { readText, root } from "../conventions/source-files.ts";
import { follow } from "../docs/follow.ts";
import { type ShellStep, shellSteps } from "../docs/shell-steps.ts";
import { Project } from "./project.ts";

let project: Project;

beforeAll(async () => {
  project = await Project.empty();
  await project.run(`npm install '${inject("sources").tarball}'`);
});

afterAll(() => project.remove());

test("the guide's commands for the plugin work as printed", async () => {
  const shell = await project.shell();
  onTestFinished(() => shell.close());
  const step = shellSteps("docs/guides/TESTING.md").find(({ text }) => text.includes("vitest-plugin"));
  expect(await follow(shell, step as ShellStep)).not.toMatch(/uncaught|error/i);
});

test("the guide's configuration has the types that the plugin expects", async () => {
  await project.write("typed.ts", readText("examples/testing/worker/vitest.config.mjs"));
  await project.run(`'${root}/node_modules/.bin/tsc' --noEmit --strict --skipLibCheck --module nodenext typed.ts`);
});

const CONFIG = `
import { cloudflareTest } from "@cloudflare/vitest-plugin";
import { miniflareFederation } from "mpreg/testing";
const { vitest: miniflare } = await miniflareFederation();
export default {
  plugins: [cloudflareTest({ wrangler: { configPath: "shop-example/wrangler.jsonc" }, miniflare })],
  test: { include: ["*.test.mjs"], maxWorkers: 2, testTimeout: 240_000, expect: { poll: { timeout: 60_000 } } },
};`;

const faultsTest = (service: string): string => `
import { env } from "cloudflare:workers";
import { connect } from "mpreg/worker";
import { expect, test } from "vitest";
test("faults", async () => {
  const { FEDERATION, MPREG } = env;
  const [admin, europe] = [FEDERATION, MPREG].map((binding) => connect({ binding }));
  const status = async () => (await MPREG.fetch("http://mpreg/api/state/rate")).status;
  await FEDERATION.ready();
  expect(await status()).toBe(404);
  await admin.state.put("rate", 1);
  await expect(europe.state.put("rate", 2)).rejects.toMatchObject({ status: 403 });

  const json = { cluster_id: "web", region: "us-east", endpoints: [{ url: "${service}" }], services: [{ name: "web" }] };
  await admin.call(({ api }) => api.clusters.$post({ header: {}, json }));
  await expect.poll(async () => (await europe.fetch("web", new Request("http://shop.test/cart"))).text()).toBe("/cart");

  await FEDERATION.cutRegion("eu-west");
  await expect.poll(status).toBe(503);
  await FEDERATION.healRegion("eu-west");
  await expect.poll(status).toBe(200);

  for (const region of ["us-east", "eu-west"]) await FEDERATION.killRegion(region);
  expect(await status()).toBe(521);
  await FEDERATION.startRegion("eu-west");
  await expect.poll(status).toBe(200);
  await expect.poll(() => admin.state.get("rate")).toMatchObject({ value: 1 });
});`;

test("test files that run at the same time have separate data and faults, even from one description", async () => {
  const service = createServer((request, response) => response.end(request.url));
  onTestFinished(() => void service.close());
  const text = faultsTest(`http://127.0.0.1:${await listen(service, 0)}`);
  await project.write("vitest.config.mjs", CONFIG);
  for (const name of ["a", "b"]) await project.write(`${name}.test.mjs`, text);
  expect(await project.run("npx vitest run")).toMatch(/Tests +2 passed/);
});

test("startFederation cuts and heals a region with the same methods", async () => {
  const program = `import { startFederation } from "mpreg/testing";
    const { regions, token, cutRegion, healRegion, stop } = await startFederation();
    const init = { headers: { authorization: "Bearer " + token } };
    const status = async () => (await fetch(regions["eu-west"] + "/api/state/rate", init)).status;
    await cutRegion("eu-west");
    console.log("cut", await status());
    await healRegion("eu-west");
    while ((await status()) !== 404);
    await stop();`;
  await project.write("cut.mjs", program);
  expect(await project.run("timeout 240 node cut.mjs")).toMatch(/cut 50[34]/);
});
