/** The real wrangler judges what is published. A dry run lists the files that it reads, and those that it ignores. */
import { execFile } from "node:child_process";
import { mkdirSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, type TestContext, test, vi } from "vitest";
import { ROOT } from "../layout.ts";

vi.setConfig({ testTimeout: 120_000, maxConcurrency: 2 });

const WORKER = { name: "site", compatibility_date: "2026-11-01" };
const json = (more: object) => JSON.stringify({ ...WORKER, ...more });
const assets = (directory: string) => json({ assets: { directory } });
const toml = (more: string) => `name = "site"\ncompatibility_date = "2026-11-01"\n${more}\n`;
const scripts = (deploy: string) => JSON.stringify({ scripts: { deploy } });
const CF = 'export default { worker: { name: "site", compatibilityDate: "2026-11-01" } };\n';
const SECRETS = "JWT_SECRET_KEY=0123456789abcdef\n";

/** A text that begins with `->` makes a link. The site has a page whose name is like those of MPREG's files. */
async function site({ onTestFinished }: TestContext, given: Record<string, string | Buffer>) {
  const outside = await mkdtemp(join(tmpdir(), "mpreg-assets-"));
  onTestFinished(() => rm(outside, { recursive: true, force: true }));
  const root = join(outside, "site");
  for (const [file, text] of Object.entries({ "index.html": "welcome", "blog/mpreg.html": "a post", ...given })) {
    await mkdir(dirname(join(root, file)), { recursive: true });
    if (typeof text === "string" && text.startsWith("->")) await symlink(text.slice(2), join(root, file));
    else await writeFile(join(root, file), text);
  }
  const env = {
    ...process.env,
    XDG_CONFIG_HOME: join(outside, ".config"),
    WRANGLER_SEND_METRICS: "false",
    NO_COLOR: "1",
  };
  async function node(folder: string, args: string[], more = {}) {
    await mkdir(join(root, folder), { recursive: true });
    return promisify(execFile)(process.execPath, args, { cwd: join(root, folder), env: { ...env, ...more } });
  }
  return {
    root,
    read: (file: string) => readFile(join(root, file), "utf8"),
    all: async () => (await readdir(root, { recursive: true })).sort(),
    mpreg: (folder: string, line: string) => node(folder, [join(ROOT, "infra/bin/mpreg.js"), ...line.split(" ")]),
    /** Calls a function of the module in a process of its own, because it depends on the working directory. */
    call: (folder: string, name: string, input: unknown) =>
      node(folder, [
        "--input-type=module",
        "-e",
        `import { ${name} } from ${JSON.stringify(join(import.meta.dirname, "secret-files.ts"))};
        await ${name}(${JSON.stringify(input)}, console.error);`,
      ]),
    async published(folder: string, flags = ""): Promise<string[]> {
      const args = [join(ROOT, "node_modules/wrangler/bin/wrangler.js"), "deploy", "--dry-run"];
      const { stdout } = await node(folder, [...args, ...flags.split(" ").filter(Boolean)], { WRANGLER_LOG: "debug" });
      const ignored = new Set(stdout.match(/(?<=^Ignoring asset: ).*/gm));
      const files = (stdout.match(/(?<=^\/).*/gm) ?? []).filter((file) => !ignored.has(file));
      expect(files.join()).toContain("index.html");
      return files;
    },
  };
}

interface Layout {
  readonly files: Record<string, string>;
  /** The folders in which `init` and wrangler run. */
  readonly init?: string;
  readonly worker?: string;
  readonly flags?: string;
}

const LAYOUTS: Record<string, Layout> = {
  "the folder above": { files: { "worker/wrangler.jsonc": assets("..") } },
  "a roundabout path": { files: { "apps/w [1]/wrangler.json": assets("./dist/../../../") }, init: "apps/w [1]" },
  "an environment in TOML": {
    files: { "worker/wrangler.toml": toml('[env.live]\nassets = { directory = "../" }') },
    flags: "--env live",
  },
  "a configuration of another name": { files: { "worker/live.json": assets("..") }, flags: "-c live.json" },
  "a configuration in a subfolder": {
    files: { "config/live.json": assets("..") },
    init: ".",
    flags: "-c config/live.json",
  },
  "a Worker above": { files: { "wrangler.jsonc": assets(".") }, init: "ops/federation", worker: "." },
  "a Worker in another branch": {
    files: { "apps/web/wrangler.jsonc": assets("../..") },
    init: "ops",
    worker: "apps/web",
  },
  "a link as the folder": {
    files: { "worker/wrangler.jsonc": assets("public"), "worker/public": "->../ops", "ops/index.html": "" },
    init: "ops",
    worker: "worker",
  },
  "a link in the folder": {
    files: { "wrangler.jsonc": assets("public"), "public/index.html": "", "public/docs": "->../ops", "ops/a.html": "" },
    init: "ops",
    worker: ".",
  },
  "a workspace's link": {
    files: { "worker/wrangler.jsonc": assets(".."), ".assetsignore": "/worker", "node_modules/@a/w": "->../../worker" },
  },
  "an ignore file that takes the line back": {
    files: { "worker/wrangler.jsonc": assets(".."), ".assetsignore": "\ufeff*mpreg*\r\n!*.env\r\n!*.html" },
  },
  "a script's flag": {
    files: { "worker/wrangler.jsonc": json({}), "package.json": scripts("cd worker && wrangler deploy --assets='..'") },
    flags: "--assets ..",
  },
  "a flag that no file has": {
    files: { "worker/wrangler.jsonc": json({}), "worker/index.html": "" },
    flags: "--assets .",
  },
  "a program": {
    files: {
      "worker/cloudflare.config.ts": CF,
      "worker/wrangler.config.ts": 'export default { assetsDirectory: ".." };',
    },
    flags: "--experimental-new-config",
  },
  "a program that computes the folder": {
    files: {
      "worker/cloudflare.config.ts": CF,
      "worker/wrangler.config.ts":
        'import { dirname } from "node:path";\nconst assetsDirectory = dirname(import.meta.dirname);\nexport default { assetsDirectory };',
    },
    flags: "--experimental-new-config",
  },
};

describe.concurrent("wrangler publishes no secret", () => {
  test.for(Object.entries(LAYOUTS))("after init, with %s", async ([, layout], context) => {
    const { files, init = "worker", worker = init, flags } = layout;
    const { mpreg, published, read } = await site(context, files);
    await mpreg(init, "init --federation");
    expect(await read(`${init}/mpreg-secrets.env`)).toContain("JWT_SECRET_KEY=");
    const uploaded = await published(worker, flags);
    expect(uploaded.filter((file) => /mpreg-secrets|mpreg-federation/.test(file))).toEqual([]);
    if (uploaded.includes("blog")) expect(uploaded).toContain("blog/mpreg.html");
    expect((await mpreg(init, "init --federation")).stdout).toContain("nothing changed");
  });

  test.for([
    ["a site", "--host shop.test --copy London=https://a.shop.test", /mpreg-secrets/],
    ["servers", "--host shop.test --server London=127.0.0.1 --port 3000", /mpreg-se|\.join/],
  ] as const)("after init for %s", async ([, flags, secrets], context) => {
    const { mpreg, published, all } = await site(context, { "wrangler.jsonc": assets(".") });
    expect((await mpreg("ops", `init ${flags}`)).stderr).toContain("wrote ../.assetsignore");
    expect((await all()).join()).toMatch(secrets);
    expect((await published(".")).join()).not.toMatch(secrets);
  });

  test("after a change of the servers, whose files an earlier version has left public", async (context) => {
    const { mpreg, published, root } = await site(context, {});
    await mpreg("ops", "init --host shop.test --server London=127.0.0.1 --port 3000");
    await writeFile(join(root, "wrangler.jsonc"), assets("."));
    expect(await published(".")).toContain("ops/london.join");
    expect((await mpreg("ops", "servers ports 3000 3001")).stderr).toContain("publishes secrets: ops/london.join");
    expect((await published(".")).join()).not.toMatch(/mpreg-se|\.join/);
  });

  test("beside a branch that has more folders than the search reads", async (context) => {
    const { mpreg, read, root } = await site(context, { "web/wrangler.jsonc": assets("..") });
    for (let i = 0; i < 5_400; i++) mkdirSync(join(root, `ops/.venv/${i % 60}/${i}`), { recursive: true });
    await mpreg("ops", "init --federation");
    expect(await read(".assetsignore")).toContain("mpreg-secrets.env");
  });

  test("in a state directory, or in a file whose name the user has chosen", async (context) => {
    const names = ["#1 [eu]*?.json", "!copy", "night.backup", "ends with a space "].map((name) => `saved/${name}`);
    const { call, published, root } = await site(context, { "worker/wrangler.jsonc": assets(".."), "a/state/b": "" });
    await call("worker", "hideStateDirectory", "../state");
    await call(
      "worker",
      "hideSecretFiles",
      names.map((name) => join(root, name)),
    );
    for (const file of [...names, "state/secrets.json", "saved/public.json"]) {
      await mkdir(dirname(join(root, file)), { recursive: true });
      await writeFile(join(root, file), "");
    }
    const uploaded = (await published("worker")).filter((file) => /(saved|state)\//.test(file));
    expect(uploaded.sort()).toEqual(["a/state/b", "saved/public.json"]);
  });
});

describe.concurrent("a command refuses, and writes nothing", () => {
  const PUBLIC = "the secrets would be public";
  test.for([
    ["Pages", { "worker/wrangler.toml": 'pages_build_output_dir = ".."' }, PUBLIC],
    ["a script of Pages", { "package.json": scripts("npx wrangler@4 pages deploy --branch main .") }, PUBLIC],
    [
      "Workers Sites",
      { "worker/a": "", "wrangler.json": json({ env: { a: { site: { bucket: "worker" } } } }) },
      PUBLIC,
    ],
    ["an ignore file that is a folder", { "worker/wrangler.json": assets(".."), ".assetsignore/a": "" }, "directory"],
    [
      "an ignore file in UTF-16",
      { "worker/wrangler.json": assets(".."), ".assetsignore": Buffer.from("\ufeff.git\n", "utf16le") },
      "save it as UTF-8",
    ],
  ] as const)("with %s", async ([, files, message], context) => {
    const { mpreg, all } = await site(context, { "worker/index.js": "", ...files });
    const before = await all();
    await expect(mpreg("worker", "init --worker")).rejects.toMatchObject({
      code: 2,
      stderr: expect.stringContaining(message),
    });
    expect(await all()).toEqual(before);
  });

  test.for([
    "start",
    "start --detach",
    "backup saved.json --plain --url http://127.0.0.1:9 --token none",
    "agent --consul 127.0.0.1:0 --url http://127.0.0.1:9 --token none",
  ])("if Pages would publish the file of mpreg %s", async (line, context) => {
    const { mpreg, all } = await site(context, { "wrangler.toml": 'pages_build_output_dir = "."' });
    const before = await all();
    await expect(mpreg(".", line)).rejects.toThrow(PUBLIC);
    expect(await all()).toEqual(before);
  });
});

describe.concurrent("nothing is refused or changed", () => {
  test("in a folder that has no secret", async (context) => {
    const { mpreg, all } = await site(context, {
      "worker/wrangler.jsonc": assets("../public"),
      "public/vendor": "->../worker/node_modules/a",
      "worker/node_modules/a/index.js": "",
      "work/wrangler.toml": 'pages_build_output_dir = "."',
      "broken/wrangler.toml": "assets = {",
      "old/wrangler.toml": 'site = { bucket = "..", exclude = ["worker"] }',
      "package.json": scripts("cd public && wrangler pages deploy . --project-name worker"),
    });
    expect((await mpreg("worker", "init --worker")).stderr).toBe("");
    expect((await all()).filter((file) => file.endsWith(".assetsignore"))).toEqual(["worker/.assetsignore"]);
  });

  test("by a state directory that is in use, which gets a warning", async (context) => {
    const { call } = await site(context, {
      "wrangler.toml": 'pages_build_output_dir = "."',
      ".mpreg/secrets.json": "",
    });
    expect((await call(".", "hideStateDirectory", ".mpreg")).stderr).toMatch(
      /^warning: wrangler.toml publishes .mpreg /,
    );
  });
});

test("deploy warns of the secrets that wrangler publishes, and init hides its own", {
  timeout: 300_000,
}, async (context) => {
  const { mpreg, published, read } = await site(context, {
    "worker/wrangler.jsonc": assets(".."),
    "worker/mpreg-secrets.env": SECRETS,
    "worker/.mpreg/secrets.json": JSON.stringify({ userKey: "a", peerKey: "b" }, null, 2),
    "worker/.mpreg/regions/a.sqlite": "",
    ".assetsignore": "secrets.json\n",
    "i18n.json": '{"userKey":"Key"}',
    "worker/mpreg-secrets.env.example": "",
    "saved/monday": await readFile(join(ROOT, "test/released/backups/1a7433a.plain")),
    "saved/log": JSON.stringify({ group: "global", logs: [] }, null, 2),
  });
  const exposed = ["saved/log", "saved/monday", "worker/mpreg-secrets.env", "worker/.mpreg/"];
  const uploaded = await published("worker");
  expect(exposed.filter((route) => !uploaded.some((file) => file.startsWith(route)))).toEqual([]);
  const warned = async (line: string): Promise<string[]> => {
    const { stderr } = await mpreg("worker", line).catch((error) => error);
    return (
      /wrangler.jsonc publishes secrets: (.*?)\. List them in ..\/.assetsignore/
        .exec(stderr.replace(/\s+/g, " "))?.[1]
        ?.split(", ") ?? []
    );
  };
  expect(await warned(`deploy ${join(ROOT, "infra/topologies/three-regions.yaml")}`)).toEqual(exposed);
  expect(await read(".assetsignore")).toBe("secrets.json\n");
  expect(await warned("init --worker")).toEqual(exposed);
  expect(await warned("deploy --dry-run --region us-east")).toEqual(["saved/log", "saved/monday"]);
});
