import { execFile } from "node:child_process";
import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { promisify } from "node:util";
import { decodeJwt } from "jose";
import { parse } from "smol-toml";
import { expect, onTestFinished, test } from "vitest";

const COMMAND = join(import.meta.dirname, "../../../bin/mpreg.js");
const EXAMPLE = join(import.meta.dirname, "../../../../examples/worker");

async function project(given: Record<string, string> = {}) {
  const cwd = await mkdtemp(join(tmpdir(), "My Shop "));
  onTestFinished(() => rm(cwd, { recursive: true, force: true }));
  for (const [file, text] of Object.entries(given)) {
    await mkdir(dirname(join(cwd, file)), { recursive: true });
    await writeFile(join(cwd, file), text);
  }
  const mpreg = (line: string) => promisify(execFile)(process.execPath, [COMMAND, ...line.split(" ")], { cwd });
  async function files(): Promise<Record<string, string>> {
    const entries = await readdir(cwd, { recursive: true, withFileTypes: true });
    const paths = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));
    return Object.fromEntries(
      await Promise.all(paths.map(async (at) => [relative(cwd, at), await readFile(at, "utf8")])),
    );
  }
  return { cwd, mpreg, files };
}

test("an empty folder gets the example and keys that sign an agent's token, and a second run changes nothing", async () => {
  const { cwd, mpreg, files } = await project();
  await mpreg("init --worker --namespace shop");
  const first = await files();
  for (const file of ["wrangler.jsonc", "src/index.ts", "tsconfig.json"])
    expect(first[file]).toBe(await readFile(join(EXAMPLE, file), "utf8"));
  expect((await stat(join(cwd, "mpreg-secrets.env"))).mode & 0o777).toBe(0o600);
  expect(first[".gitignore"]?.split("\n")).toEqual(expect.arrayContaining(["mpreg-secrets.env", ".mpreg/"]));

  expect((await mpreg("init --worker --namespace shop")).stdout).toContain("nothing changed");
  expect(await files()).toEqual(first);

  const { stdout } = await mpreg("token issue --role agent --namespace shop --cluster a --service b --expires 365d");
  const { iat = 0, exp = 0 } = decodeJwt(stdout.trim());
  expect(exp - iat).toBe(365 * 86_400);
});

test.each(["--worker", "--federation"])("init %s names what an older file lacks", async (kind) => {
  const { cwd, mpreg, files } = await project();
  await mpreg(`init ${kind}`);
  const line = "proxy: { edge_freshness: 5s }";
  const written = (await files())["mpreg-federation.yaml"] ?? "";
  expect(written.split("\n")).toContain(line);

  for (const [own, advised] of [
    ["", line],
    ["proxy: { edge_freshness: 2s }", undefined],
  ] as const) {
    const text = written.replace(line, own);
    await writeFile(join(cwd, "mpreg-federation.yaml"), text);
    expect(/proxy: .*/.exec((await mpreg(`init ${kind}`)).stderr)?.[0]).toBe(advised);
    const after = await files();
    expect(after["mpreg-federation.yaml"]).toBe(text);
  }
});

test("a Worker keeps its code and comments, and its public folder hides the secrets", async () => {
  const given = {
    "wrangler.jsonc":
      '{\n  // Mine\n  "name": "blog",\n  "assets": { "directory": "./" },\n  "env": { "staging": {} }\n}\n',
    "src/index.ts": "export default {};\n",
    ".gitignore": "node_modules",
    "node_modules/wrangler/package.json": '{ "version": "4.99.0" }',
  };
  const { mpreg, files } = await project(given);
  const { stderr } = await mpreg("init --worker --namespace news --name Blog");
  expect(stderr).toMatch(/env\.staging inherits no bindings.*has wrangler 4\.99\.0/s);
  const after = await files();
  expect(after["wrangler.jsonc"]).toMatch(/\/\/ Mine.*"service": "mpreg-blog-us-east".*"namespaces": \["news"\]/s);
  expect([after["src/index.ts"], after["tsconfig.json"]]).toEqual([given["src/index.ts"], undefined]);
  expect(after[".gitignore"]).toMatch(/^node_modules\nmpreg-secrets\.env\n(?!.*node_modules)/s);
  expect(after[".assetsignore"]).toContain("*mpreg*");
  expect(parse(after["wrangler.mpreg.toml"] ?? "").name).toBe("mpreg-blog-us-east");

  const other = await mpreg("init --worker --namespace other");
  expect(other.stderr).toContain('its namespaces lack other. To let the Worker use it, add "other"');
  expect(other.stdout).toContain("register --id checkout-1 --namespace news");
  const repeated = await mpreg("init --worker");
  expect(repeated.stdout).toContain("--namespace news");
  expect(repeated.stderr).not.toContain("its namespaces lack");
  expect(await files()).toEqual(after);
});

test("a binding's pattern covers its namespaces, and is not advised as one", async () => {
  const services = [{ binding: "MPREG", service: "mpreg-blog-us-east", props: { namespaces: ["team-*", "news"] } }];
  const { mpreg } = await project({ "wrangler.json": JSON.stringify({ name: "blog", services }) });
  expect((await mpreg("init --worker --name blog")).stdout).toContain("--namespace news ");
  expect((await mpreg("init --worker --namespace team-a")).stderr).not.toContain("namespaces");
});

test("a binding whose namespaces are no list gets a warning", async () => {
  const services = [{ binding: "MPREG", service: "mpreg-blog-us-east", props: { namespaces: "news" } }];
  const { mpreg } = await project({ "wrangler.json": JSON.stringify({ name: "blog", services }) });
  expect((await mpreg("init --worker --name blog")).stderr).toContain("namespaces as a list");
});

test("a federation without a Worker allows no binding until a Worker joins it", async () => {
  const { mpreg, files } = await project({ "src/index.ts": "// Mine\n" });
  const { name, regions } = JSON.parse((await mpreg("init --federation --json")).stdout);
  expect([name, regions]).toEqual([expect.stringMatching(/^my-shop-/), ["us-east", "eu-west", "ap-southeast"]]);
  const alone = await files();
  expect(alone["mpreg-federation.yaml"]).not.toMatch(/highest_binding_role|workers_subdomain/);
  expect([parse(alone["wrangler.toml"] ?? "").name, alone["wrangler.jsonc"]]).toEqual(["mpreg", undefined]);

  await mpreg("init --worker");
  const bound = await files();
  expect(bound["mpreg-federation.yaml"]).toMatch(/# Ashburn.*highest_binding_role: operator/s);
  expect(bound["wrangler.jsonc"]).toMatch(/"main": "src\/worker.ts".*"namespaces": \["default"\]/s);
  expect(bound["src/worker.ts"]).toContain('"default/flags/closed"');
  expect(parse(bound["wrangler.toml"] ?? "")).toMatchObject({ name: "mpreg-us-east", workers_dev: true });
  for (const file of ["mpreg-secrets.env", "src/index.ts"]) expect(bound[file]).toBe(alone[file]);
});

test("a project of cf gets its binding once, and no wrangler file that wrangler would use by default", async () => {
  const config = 'import { bindings } from "cf/config";\nexport default {\n\tworker: {\n\t\tenv: {\n\t\t},\n\t},\n};\n';
  const { mpreg, files } = await project({ "cloudflare.config.ts": config });
  expect((await mpreg("init --worker")).stdout).toContain("npx cf deploy");
  await mpreg("init --worker");
  const after = await files();
  expect(after["cloudflare.config.ts"]?.match(/MPREG: bindings\.worker/g)).toHaveLength(1);
  expect(Object.keys(after).filter((file) => /^(wrangler|src)/.test(file))).toEqual([
    "wrangler.federation.json",
    "wrangler.mpreg.toml",
  ]);
});

test("a federation beside a public folder hides its secrets, and completes the user's file of them", async () => {
  const config = '{ "assets": { "directory": "." } }';
  const { mpreg, files } = await project({ "wrangler.json": config, "mpreg-secrets.env": "MPREG_PEER_KEY=mine" });
  await mpreg("init --federation");
  expect(await files()).toMatchObject({
    "wrangler.json": config,
    ".assetsignore": expect.stringContaining("*mpreg*"),
    "mpreg-secrets.env": expect.stringMatching(/^MPREG_PEER_KEY=mine\nJWT_SECRET_KEY=.{32,}\n$/),
  });
  const pages = await project({ "wrangler.toml": 'pages_build_output_dir = "."' });
  await expect(pages.mpreg("init --worker")).rejects.toThrow("the secrets would be public");
});

test("a checkout of a deployed project gets no new keys", async () => {
  const shipped = await readFile(join(EXAMPLE, "mpreg-federation.yaml"), "utf8");
  const { mpreg, files } = await project({ "mpreg-federation.yaml": shipped.replace(": example", ": acme") });
  expect((await mpreg("init --worker")).stderr).toContain("the keys are missing");
  expect(await files()).not.toHaveProperty(["mpreg-secrets.env"]);
});

test.each([
  ["--worker", "wrangler.jsonc:1: correct the syntax"],
  ["--worker --namespace a/b", "--namespace a/b is not valid"],
  ["--namespace shop", "--namespace needs --worker"],
  ["--worker --host shop.test", "cannot be used with"],
])("init %s is refused, and writes nothing", async (flags, message) => {
  const given = { "wrangler.jsonc": '{ "name": }' };
  const { mpreg, files } = await project(given);
  await expect(mpreg(`init ${flags}`)).rejects.toThrow(message);
  expect(await files()).toEqual(given);
});
