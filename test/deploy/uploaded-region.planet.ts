/** Runs a region's script as the real wrangler uploads it, on workerd. */
import { execFile } from "node:child_process";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { SourceMap } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { PeerTokens } from "../../durable-objects/links/index.ts";
import { ROOT, WORKER_ENTRY } from "../../infra/base/layout.ts";
import { EMPTY_SYNC } from "../../workers/edge/replica/sources.ts";
import { edgeOf, Lab, SECRETS, tokenOf, VISITOR } from "../bench/uploaded/lab.ts";
import type { Isolate, Process } from "../bench/uploaded/process.ts";
import {
  federationText,
  HOME,
  plainWorker,
  readUpload,
  type Script,
  uploadedRegion,
} from "../bench/uploaded/upload.ts";
import { OFFLINE } from "./offline.ts";

const ROUTE = "/api/route?service=service-0";
const RELAY = /^(index\.js|modules\/(bundled\.js|(relay|rolldown-runtime|start)-\w+\.js))$/;
const FIRST_ROUTE =
  /^(index\.js|modules\/(bundled\.js|(airports|cities)\.txt|(edge|relay|rolldown-runtime|start)-\w+\.js))$/;

const folder = await mkdtemp(join(tmpdir(), "mpreg-upload-"));
const lab = await Lab.open();
const headers = { ...VISITOR, authorization: `Bearer ${await tokenOf("viewer", "test")}` };
let script: Script;
let written: string;

beforeAll(async () => {
  script = await uploadedRegion(ROOT, folder, await federationText());
  written = await readFile(join(folder, "wrangler.toml"), "utf8");
});
afterAll(() => Promise.all([lab.close(), rm(folder, { recursive: true })]));

async function statusAt(process: Process, isolate: string, path: string): Promise<number> {
  const answer = await fetch(process.urlOf(isolate) + path, { headers });
  await answer.arrayBuffer();
  return answer.status;
}

async function started(regions: Script, edges: readonly Isolate[]): Promise<Process> {
  const process = await lab.startFederation(regions, 2, edges);
  onTestFinished(() => lab.stop(process));
  return process;
}

/** Runs wrangler with `config` as its file. */
async function upload(config: string, ...args: string[]): Promise<Script> {
  await writeFile(join(folder, "wrangler.toml"), config);
  const wrangler = join(ROOT, "node_modules/wrangler/bin/wrangler.js");
  const line = [wrangler, "deploy", ...args, "--dry-run", "--env", HOME, "--outfile", "again"];
  await promisify(execFile)(process.execPath, line, { cwd: folder, env: { ...process.env, ...OFFLINE } });
  return readUpload(join(folder, "again"));
}

test("routes and flags need only the modules of a first route, unless a variable overrides the file", async () => {
  const pruned = { ...script, modules: script.modules.filter(({ name }) => FIRST_ROUTE.test(name)) };
  const overridden = (of: Script): Script => ({ ...of, vars: { ...of.vars, MPREG_MAX_CLUSTERS: "1999" } });
  const props = JSON.stringify(JSON.stringify({ role: "viewer", namespaces: ["default", "shop"] }));
  const process = await started(script, [
    edgeOf("pruned", pruned),
    edgeOf("overridden", overridden(script)),
    edgeOf("without-parser", overridden(pruned)),
    {
      name: "bound",
      script: await plainWorker(join(ROOT, "test/bench/start/workers/floor-caller.ts")),
      bindings: [`(name = "MPREG", service = (name = "pruned", entrypoint = "Api", props = (json = ${props})))`],
    },
  ]);
  for (const isolate of ["pruned", "bound"]) {
    for (const path of [
      ROUTE,
      `${ROUTE}&tags=production&version=%5E1&from=Kampala`,
      "/api/flags/shop%2Fflags%2Fclosed",
    ])
      expect(await statusAt(process, isolate, path), `${isolate} ${path}`).toBe(200);
  }
  expect(await statusAt(process, "pruned", "/api/clusters")).toBe(500);
  expect(await statusAt(process, "without-parser", ROUTE)).toBe(500);
  for (const path of [ROUTE, "/proxy/service-0/", "/api/clusters", "/openapi.json"])
    expect(await statusAt(process, "overridden", path), path).toBe(200);
});

test("ROUTE-102: a peer's sync needs only the modules of the relay", async () => {
  const pruned = { ...script, modules: script.modules.filter(({ name }) => RELAY.test(name)) };
  const process = await started(script, [edgeOf("relay", pruned)]);
  const peer = { federation: "first", keys: [SECRETS.MPREG_PEER_KEY], self: "regional-eu-west", region: "eu-west" };
  const { token } = await new PeerTokens({ ...peer, tier: "regional" }).issue("global-hub", "1", Date.now());
  const answer = await fetch(`${process.urlOf("relay")}/peer/global-hub/sync`, {
    method: "POST",
    headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
    body: JSON.stringify(EMPTY_SYNC),
  });
  expect(await answer.json()).toMatchObject({ catalog: null, wait_ms: expect.any(Number) });
  expect(await statusAt(process, "relay", ROUTE)).toBe(500);
});

test("every module can be the first that an isolate imports", async () => {
  const names = script.modules.map(({ name }) => name).filter((name) => name.endsWith(".js"));
  const text = `export default { fetch: ({ url }) => import("." + new URL(url).pathname).then(() => new Response()) }`;
  const importer = { ...script, modules: [{ name: "main.js", kind: "esModule", text } as const, ...script.modules] };
  expect(names.length).toBeGreaterThan(50);
  for (let from = 0; from < names.length; from += 20) {
    const some = names.slice(from, from + 20);
    const process = await lab.start(some.map((_, at) => ({ name: `new-${at}`, script: importer })));
    for (const [at, name] of some.entries()) expect(await statusAt(process, `new-${at}`, `/${name}`), name).toBe(200);
    await lab.stop(process);
  }
});

test("the upload has source maps that lead to the project's files", () => {
  const withCode = script.modules.filter(({ name, text }) => name.endsWith(".js") && /=>|function/.test(text));
  const unmapped = withCode.map(({ name }) => name).filter((name) => !script.sourceMaps?.[`${name}.map`]);
  expect(unmapped.filter((name) => !name.includes("rolldown-runtime"))).toEqual([]);
  const { name = "", text = "" } = script.modules.find((module) => module.name.includes("/edge-")) ?? {};
  const before = text.slice(0, text.indexOf("deployment_misconfigured")).split("\n");
  const map = new SourceMap(JSON.parse(script.sourceMaps?.[`${name}.map`] ?? ""));
  expect(map.findEntry(before.length - 1, before.at(-1)?.length ?? 0)).toMatchObject({
    originalSource: "workers/edge/dispatch/edge.ts",
  });
});

test("a module of an earlier build is not uploaded", async () => {
  const modules = join(folder, ".wrangler/mpreg", HOME, "modules");
  await writeFile(join(modules, "edge-outdated.js"), "export {};");
  expect((await upload(written)).modules).toHaveLength(script.modules.length);
  expect(await readdir(modules)).not.toContain("edge-outdated.js");
});

test("a wrangler file of 0.4.0 uploads nothing", async () => {
  await expect(upload(written.replaceAll(" --split", ""))).rejects.toThrow("Update through 0.6.0");
});

test.each([
  ["an own entry with --bundle", () => written, ["own.ts", "--bundle", "--minify"]],
  [
    "an own entry with no_bundle = false",
    () => written.replaceAll("no_bundle = true", "no_bundle = false"),
    ["own.ts"],
  ],
  ["MPREG's entry with no_bundle = false", () => written.replaceAll("no_bundle = true", "no_bundle = false"), []],
])("%s uploads a script that routes", async (_, config, args) => {
  const entry = JSON.stringify(WORKER_ENTRY);
  await writeFile(join(folder, "own.ts"), `export * from ${entry};\nexport { default } from ${entry};\n`);
  const uploaded = await upload(config(), ...args);
  expect(await statusAt(await started(uploaded, [edgeOf("edge", uploaded)]), "edge", ROUTE)).toBe(200);
});

test("an own entry is not uploaded without the bundler", async () => {
  await writeFile(join(folder, "own.ts"), "export default {};");
  await expect(upload(written, "own.ts")).rejects.toThrow("Add --bundle --minify to the command");
});
