import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import os, { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { CLOSED_PORT } from "../../test/ports.ts";
import { ROOT } from "../base/layout.ts";
import { inProject, setProjectFolder } from "../base/project-folder.ts";
import { deployable } from "../deploy/deployable.ts";
import { wranglerFolder } from "../deploy/repository-files.ts";
import { testEdge } from "./commands/edge.test-helper.ts";
import { openProject } from "./open-project.ts";
import { programFor } from "./program.ts";
import { commandNamespace, defaultStateDir, nearbyProjectAdvice, projectSites, runsWranglerDev } from "./project.ts";

const PLAIN = readFileSync(join(ROOT, "infra/topologies/three-regions.yaml"), "utf8");
const SHOP = `${PLAIN}commands: { namespace: shop }\n`;
const edge = testEdge();
let top = "";
let errors = "";

function write(files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(top, name)), { recursive: true });
    writeFileSync(join(top, name), text);
  }
}

async function run(line: string): Promise<string> {
  const args = line.split(" ");
  let out = "";
  vi.spyOn(process.stdout, "write").mockImplementation((text) => {
    out += String(text);
    return true;
  });
  await openProject(args);
  await (await programFor(args)).parseAsync(args, { from: "user" });
  return out;
}

beforeEach(() => {
  top = realpathSync(mkdtempSync(join(tmpdir(), "mpreg-project-")));
  write({
    "shop/mpreg-federation.yaml": SHOP,
    "shop/mpreg-secrets.env": `JWT_SECRET_KEY=${"k".repeat(64)}\n`,
    "shop/sites.yaml": "",
    "shop/src/pages/index.ts": "",
  });
  process.chdir(join(top, "shop/src/pages"));
  for (const name of ["JWT_SECRET_KEY", "MPREG_URL", "MPREG_TOKEN", "MPREG_CONFIRM"]) vi.stubEnv(name, undefined);
  errors = "";
  vi.spyOn(process.stderr, "write").mockImplementation((text) => {
    errors += String(text);
    return true;
  });
});

afterEach(() => {
  vi.unstubAllEnvs();
  setProjectFolder(".");
  process.chdir(ROOT);
  rmSync(top, { recursive: true });
});

test("a subfolder uses the project's secrets, sites file, state and wrangler files", async () => {
  await openProject(["status"]);
  expect(process.env.JWT_SECRET_KEY).toBe("k".repeat(64));
  expect([projectSites(), defaultStateDir()]).toEqual(["../../sites.yaml", "../../.mpreg"]);
  expect(wranglerFolder().directory).toBe(join(top, "shop"));
});

test("apply without a file shows a valid one for the project's namespace", async () => {
  rmSync(join(top, "shop/sites.yaml"));
  const [, ...example] = (await run("apply").catch(({ message }) => message)).split("\n");
  expect(example).toContain("  namespace: shop");
  write({ "shop/src/pages/sites.yaml": example.join("\n") });
  expect(await run("validate-config sites.yaml")).toContain("sites.yaml: ok");
});

test.each(["apply FILE --yes", "apply FILE --dry-run", "validate-config FILE", "plan --sites FILE"])(
  "%s refuses a file without a namespace if the folder has one",
  async (line) => {
    write({ "shop/src/pages/services.yaml": "services: [{ name: web }]\n" });
    vi.stubEnv("MPREG_URL", `http://127.0.0.1:${CLOSED_PORT}`);
    const said = await run(line.replace("FILE", "services.yaml")).catch(({ message }) => message);
    process.exitCode = undefined;
    expect(`${said}${errors}`).toMatch(/Write namespace: shop into it.*write namespace: default/);
  },
);

test("a split without a namespace is for the folder's", async () => {
  const offered_by = ["default", "shop"].map((namespace) => ({ namespace, name: "web" }));
  edge.says = () => [200, { offered_by, value: { routing: { splits: {} } } }];
  await edge.run("config", "set", "routing.splits", '{"web":[{"version":"2","share":1}]}', "--dry-run", "--json");
  expect(edge.asked.at(-1)?.body).toEqual({ splits: { "shop/web": [{ version: "2", share: 1 }] } });
});

test("a path that the user types is relative to the subfolder", async () => {
  write({ "shop/src/pages/sites.yaml": "namespace: default\nsites: []\nservices: [{ name: web }]\n" });
  expect(await run("validate-config sites.yaml")).toContain("sites.yaml: ok");
});

test.each([
  ["deploy --dry-run --wait 1m", "../.."],
  ["plan --sites a.yaml b.yaml", "../.."],
  ["start --detach", "../.."],
  ["lock a -- tool --state-dir x", "../.."],
  ["deploy staging.yaml", "."],
  ["plan --write staging.yaml", "."],
  ["start --topology=other.yaml", "."],
  ["status --state-dir other", "."],
  ["start-node --config node.yaml", "."],
  ["init --worker", "."],
])("the project of %s is in %s", async (line, folder) => {
  await openProject(line.split(" "));
  expect(inProject()).toBe(folder);
});

test.each(["src/.git", "src/pages/.mpreg/applied/default.json", "src/mpreg-secrets.env"])(
  "the search for the project ends at %s",
  async (file) => {
    write({ [`shop/${file}`]: "" });
    await openProject(["status"]);
    expect(inProject()).toBe(".");
  },
);

test("a nested project comes before the outer one", async () => {
  write({ "shop/src/mpreg-federation.yaml": PLAIN });
  await openProject(["status"]);
  expect([inProject(), await commandNamespace()]).toEqual(["..", undefined]);
});

test("the search enters neither the home folder nor a folder that everyone may write", async () => {
  vi.stubEnv("HOME", join(top, "shop"));
  expect(await commandNamespace()).toBeUndefined();
  vi.stubEnv("HOME", top);
  expect(await commandNamespace()).toBe("shop");
  chmodSync(join(top, "shop"), 0o777);
  expect(await commandNamespace()).toBeUndefined();
});

test("a running wrangler dev is noticed, and a killed one is not", async () => {
  await openProject(["status"]);
  write({ "shop/.wrangler/tmp/dev-a.pid": String(spawnSync("true").pid) });
  expect(await runsWranglerDev()).toBe(false);
  write({ "shop/.wrangler/tmp/dev-b.pid": String(process.pid) });
  expect(await runsWranglerDev()).toBe(true);
});

test("a user without a home folder finds the project", async () => {
  const homedir = vi.spyOn(os, "homedir").mockImplementation(() => {
    throw new Error("uv_os_homedir returned ENOENT");
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    homedir.mockRestore();
    syncBuiltinESMExports();
  });
  expect(await commandNamespace()).toBe("shop");
  expect(homedir).toHaveBeenCalled();
});

test("a running planet is found without a federation file, but start and plan --write stay in their folder", async () => {
  write({ "clone/.mpreg/federation.json": "{}", "clone/src/a.ts": "" });
  process.chdir(join(top, "clone/src"));
  for (const line of ["start", "plan --write", "deploy", "destroy"]) await openProject(line.split(" "));
  expect(inProject()).toBe(".");
  for (const name of ["status", "rolling-update"]) {
    setProjectFolder(".");
    await openProject([name]);
    expect(inProject()).toBe("..");
  }
});

test("broken secrets above do not stop a script that names its edge", async () => {
  write({ "shop/mpreg-secrets.env": 'JWT_SECRET_KEY="unclosed\n' });
  await expect(openProject(["status"])).rejects.toThrow("../../mpreg-secrets.env:1");
  await openProject(["status", "--url", "http://127.0.0.1:1"]);
  expect(errors).toContain("warning: ../../mpreg-secrets.env:1");
});

test.each([
  ["status", true],
  ["verify --wait 5s", true],
  ["status --url http://127.0.0.1:2", false],
  ["agent --dns 8600 --edges http://127.0.0.1:2", false],
  ["agent --config cluster.yaml", false],
  ["verify --wait 5s http://127.0.0.1:2", false],
])("for %s, the use of the URL and the token in the secrets above is %s", async (line, isUsed) => {
  write({ "shop/mpreg-secrets.env": "MPREG_URL=http://127.0.0.1:1\nMPREG_TOKEN=shop\n" });
  await openProject(line.split(" "));
  expect([process.env.MPREG_URL, process.env.MPREG_TOKEN].filter(Boolean)).toHaveLength(isUsed ? 2 : 0);
});

test("token signs with the key of its environment, whatever the project above needs", async () => {
  write({ "shop/mpreg-federation.yaml": PLAIN.replace("name: first", `name: \${UNSET_NAME}`) });
  vi.stubEnv("JWT_SECRET_KEY", "s".repeat(64));
  expect(await run("token --role viewer")).toMatch(/^eyJ/);
  await openProject(["token", "revocations"]);
  expect(inProject()).toBe("../..");
});

test("console says why its link has no token", async () => {
  const url = "http://127.0.0.1:1";
  write({ "shop/mpreg-federation.yaml": PLAIN.replace("id: us-east,", `id: us-east, url: "${url}",`) });
  await run(`console --url ${url}`);
  expect(errors).toBe("");
  vi.stubEnv("JWT_SECRET_KEY", undefined);
  rmSync(join(top, "shop/mpreg-secrets.env"));
  expect(await run(`console --url ${url}`)).toBe(`${url}/console/\n`);
  expect(errors).toMatch(/^warning: this link has no token.*\n.* \.\.\/\.\.\/mpreg-secrets\.env is missing/);
});

test("a Worker's folder beside the federation's is told where the project is", () => {
  write({ "worker/wrangler.jsonc": "{}" });
  process.chdir(join(top, "worker"));
  expect(nearbyProjectAdvice()).toContain("the project in ../shop");
});

test("a folder above several projects is told of each", () => {
  write({ "blog/mpreg-federation.yaml": PLAIN });
  process.chdir(top);
  expect(nearbyProjectAdvice()).toContain("the project in blog or shop");
});

test("without a planet, commands name wrangler dev, and stop names the deployment that still runs", async () => {
  write({ "shop/mpreg-federation.yaml": PLAIN.replace(/^.*workers_subdomain.*$/m, "") });
  await expect(run("chaos kill eu-west")).rejects.not.toThrow("--url wrangler");
  await expect(run("clusters")).rejects.toThrow("add --url wrangler");
  await run("stop");
  expect(errors).toBe("");
  write({ "shop/mpreg-federation.yaml": "federation: { workers_subdomain: acme }" });
  await run("stop");
  expect(errors).toContain("until mpreg destroy");
});

test("a refused --url names the planet for which the command could sign a token", async () => {
  const planet = { url: "http://127.0.0.1:2", regions: [], supervisor: {}, wan: {} };
  write({ "shop/.mpreg/federation.json": JSON.stringify(planet) });
  edge.says = () => [401, { code: "unauthenticated" }];
  await edge.run("clusters");
  const url = `http://${edge.asked[0]?.headers.host}`;
  await expect(run(`clusters --url ${url}`)).rejects.toThrow(`its own token for the planet at ${planet.url}`);
});

test("a key with other separators is pointed to the key of the folder's namespace", async () => {
  edge.says = () => [200, { keys: [], key: "shop.flags.closed", value: true }];
  await openProject(["state"]);
  await edge.run("state", "put", "shop.flags.closed", "true");
  expect(errors).toContain("Did you mean shop/flags/closed?");
});

test("init in a subfolder asks before it hides the project", async () => {
  await expect(run("init --federation")).rejects.toThrow("run the command in ../..");
  expect(errors).toContain("would no longer reach the one in ../..");
});

test("init writes the namespace into a new file, and only names it for an existing one", async () => {
  write({ "new/a": "", "old/mpreg-federation.yaml": PLAIN });
  process.chdir(join(top, "new"));
  await run("init --federation --namespace 007");
  expect(await commandNamespace()).toBe("007");
  process.chdir(join(top, "old"));
  await run("init --federation --namespace shop");
  expect(errors).toContain("\n  commands: { namespace: shop }");
  expect(readFileSync("mpreg-federation.yaml", "utf8")).toBe(PLAIN);
});

test.each([
  "route --service web --from London",
  "export",
  "sites --versions",
  "rollback",
  "canary stop web",
  "canary clear web --yes",
  "dns resume --yes",
  "services promote web web-1 --dry-run",
  "simulate --demand London:web:5",
])("%s uses the folder's namespace, unless it has --namespace", async (line) => {
  edge.says = () => [400, { status: 400, code: "invalid_request" }];
  const sent = async (...flags: string[]): Promise<string> => {
    edge.asked.length = 0;
    await edge.run(...line.split(" "), ...flags);
    return edge.asked.map(({ url, text }) => url + text).join();
  };
  expect(await sent()).toContain("shop");
  expect(await sent("--namespace", "billing")).toMatch(/^(?!.*shop).*billing/);
});

test.each(["clusters", "sites", "incidents", "traffic", "requests", "canary", "dns", "notifications"])(
  "%s lists all namespaces",
  async (line) => {
    edge.says = () => [400, { status: 400, code: "invalid_request" }];
    await edge.run(line);
    expect(edge.asked[0]?.url).not.toContain("namespace");
  },
);

test.each([
  ["", "shop"],
  ["namespace: billing, ", "billing"],
])("an agent whose file has '%s' registers in %s", async (key, namespace) => {
  const cluster = `{ ${key}id: a, place: Paris, endpoints: ["http://127.0.0.1:1"] }`;
  writeFileSync("cluster.yaml", `cluster: ${cluster}\nservices: [{ name: web }]\n`);
  const { registration } = JSON.parse(await run("agent --config cluster.yaml --dry-run --json"));
  expect(registration.namespace).toBe(namespace);
});

test("init says that a tarball outside the project is missing on other machines", async () => {
  write({ "new/package.json": '{ "dependencies": { "mpreg": "file:../mpreg-0.7.0.tgz" } }' });
  process.chdir(join(top, "new"));
  await run("init --federation");
  expect(errors).toContain("run npm install ./mpreg-0.7.0.tgz, and commit it");
});

test.each(["agent --config cluster.yaml", "expose 3000 --service web --id a --place Portland --host web.localhost"])(
  "%s asks before it replaces the last copy of another service",
  async (line) => {
    const cluster = '{ id: a, place: Portland, endpoints: ["http://127.0.0.1:1"] }';
    writeFileSync("cluster.yaml", `cluster: ${cluster}\nservices: [{ name: web }]\n`);
    const before = { cluster_id: "a", namespace: "shop", state: "passing", services: [{ name: "checkout" }] };
    edge.says = ({ url }) => [200, url === "/api/clusters/a" ? before : { clusters: [before], next_cursor: null }];
    expect((await edge.run(...line.split(" "))).error?.message).toContain("nothing was changed");
    expect(errors).toMatch(/this agent would replace it\nwarning: shop\/checkout/);
    expect(errors).toContain("the place was read as Portland, OR, US. If you mean another, write 'Portland, ME, US'");
    expect(edge.asked.filter(({ method }) => method !== "GET")).toEqual([]);
  },
);

test("register names an empty file, and a file without an id", async () => {
  writeFileSync("a.yaml", "");
  await expect(run("register --file a.yaml")).rejects.toThrow("a.yaml:1:1: the file is empty");
  writeFileSync("a.yaml", "services: [{ name: web }]");
  await expect(run("register --file a.yaml")).rejects.toThrow("a.yaml has no id");
});

test("only an agent's token is limited to the folder's namespace", async () => {
  const limitOf = async (flags: string): Promise<unknown> => JSON.parse(await run(`token --json ${flags}`)).namespaces;
  expect(await limitOf("--role agent --cluster web-1")).toEqual(["shop"]);
  expect(await limitOf("--role operator")).toEqual([]);
});

test("a bare init names the other kinds of project", async () => {
  write({ "new/a": "" });
  process.chdir(join(top, "new"));
  await expect(run("init")).rejects.toThrow(/init --worker .*init --federation/);
});

test("a mistake in the section is refused, instead of leading to the namespace default", async () => {
  write({ "shop/mpreg-federation.yaml": `${PLAIN}commands: { namspace: shop }\n` });
  await expect(commandNamespace()).rejects.toThrow("did you mean namespace?");
});

test("the section changes nothing that is deployed", () => {
  const text = `${PLAIN}commands: { namespace: "\${TEAM}" }\n`;
  expect(deployable(text, "a.yaml", { TEAM: "shop" })).toEqual(deployable(PLAIN, "a.yaml"));
});

test("before the first deployment, only a command that can use one advises mpreg deploy", async () => {
  write({ "shop/mpreg-federation.yaml": SHOP.replace(/^.*workers_subdomain.*\n/m, "") });
  await expect(run("status")).rejects.toThrow("mpreg deploy");
  await expect(run("rolling-update")).rejects.toThrow("The first time, run mpreg deploy");
  await expect(run("chaos kill eu-west")).rejects.toThrow(/mpreg start$/);
});
