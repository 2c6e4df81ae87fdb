import { mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { lossesOfRewrite } from "./changed-deployment.ts";
import { deployable } from "./deployable.ts";
import { wranglerFolder, writeRepositoryFiles } from "./repository-files.ts";
import { guardFile, uploadRefusal } from "./upload-check.ts";
import { wranglerCall } from "./wrangler-call.ts";

/** Whether the account has the regions' scripts, and the jurisdiction and version that their edges report. */
const account = vi.hoisted(() => ({ isDeployed: true, jurisdiction: "", version: "" }));

vi.mock("./wrangler.ts", () => ({
  secretsThere: async () => (account.isDeployed ? [] : null),
  wranglerLogin: async (_hidden: unknown, profile = "default") => ({ token: profile }),
}));
vi.stubGlobal("fetch", async () =>
  Response.json(account.version ? { version: account.version } : {}, {
    headers: account.jurisdiction ? { "x-mpreg-jurisdiction": account.jurisdiction } : {},
  }),
);

const SHIPPED = await readFile(join(import.meta.dirname, "../topologies/three-regions.yaml"), "utf8");
const edited = (from = "", to = "") => deployable(SHIPPED.replace(": example", ": acme").replace(from, to), "my.yaml");
const federation = edited();
const IN_EU = edited("id: eu-west,", "$& jurisdiction: eu,");
const A = "a".repeat(32);
const B = "b".repeat(32);
const lines = (peer: string, user = A): string => `MPREG_PEER_KEY=${peer}\nJWT_SECRET_KEY=${user}\n`;

let directory: string;
const record = (): string => join(directory, "deploy/first/uploaded-keys.json");

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "mpreg secrets "));
  Object.assign(account, { isDeployed: true, jurisdiction: "", version: "" });
  await writeRepositoryFiles(federation, wranglerFolder(directory));
});
afterEach(() => rm(directory, { recursive: true }));

function check(flags: readonly string[], next = federation, env = {}): Promise<string | null> {
  const call = wranglerCall(["deploy", ...flags], env);
  return uploadRefusal(next, { call, env, folder: wranglerFolder(directory), stateDir: directory, warn: () => {} });
}

async function upload(flags: string, text: string, env: Record<string, string> = {}): Promise<string | null> {
  const file = join(directory, "my.env");
  await writeFile(file, text);
  const refusal = await check([...flags.split(" "), "--secrets-file", file], federation, env);
  return refusal?.replace(file, "FILE") ?? null;
}

test.each([
  [lines(""), {}, "MPREG_PEER_KEY in FILE is empty."],
  [lines(A, '" "'), {}, "JWT_SECRET_KEY in FILE is empty."],
  [lines("$UNSET"), {}, "MPREG_PEER_KEY in FILE is empty."],
  [lines(A) + lines(""), {}, "MPREG_PEER_KEY in FILE is empty."],
  ['{ "MPREG_PEER_KEY": "" }', { MPREG_PEER_KEY: A }, "MPREG_PEER_KEY in FILE is empty."],
  ['\uFEFF{ "MPREG_PEER_KEY": "" }', {}, "MPREG_PEER_KEY in FILE is empty."],
  [lines(`\${A_LONG_NAME_THAT_IS_UNSET:-short}`), {}, "MPREG_PEER_KEY in FILE has fewer than 16 characters."],
  [lines("short"), {}, "MPREG_PEER_KEY in FILE has fewer than 16 characters."],
  [lines(A), { JWT_SECRET_KEY: "" }, "The environment variable JWT_SECRET_KEY, which overrides FILE, is empty."],
])("%j with the environment %j is refused", async (text, env, reason) => {
  expect(await upload("--env us-east", text, env)).toContain(reason);
});

test.each([
  [`'${A}$hush'`, "wrangler would replace a $ in JWT_SECRET_KEY"],
  [`'${A}\${hush}'`, "wrangler would replace a $ in JWT_SECRET_KEY"],
  [`'${A}\\$'`, "wrangler would replace a $ in JWT_SECRET_KEY"],
  [`${A}#hush`, "FILE:2: JWT_SECRET_KEY has a #"],
])("the key %s, which wrangler would change, is refused unless the environment has it", async (written, reason) => {
  const refusal = await upload("--env us-east", lines(A, written));
  expect(refusal).toContain(reason);
  expect(refusal).not.toContain("hush");
  expect(await upload("--env us-east", lines(A, written), { JWT_SECRET_KEY: `${A}$hush` })).toBeNull();
});

test("a $ that wrangler keeps is uploaded", async () => {
  expect(await upload("--env us-east", lines(`'${A}$1$'`))).toBeNull();
  expect(await upload("--env us-east", JSON.stringify({ MPREG_PEER_KEY: `${A}$hush` }))).toBeNull();
});

test("a value may come from the environment, and a file may leave a secret out", async () => {
  expect(await upload("--env us-east", lines("", `\${KEY}`), { MPREG_PEER_KEY: A, KEY: A })).toBeNull();
  expect(await upload("--env us-east", lines(`\${KEY:-x}`), { KEY: A })).toBeNull();
  expect(await upload("--env eu-west", `JWT_SECRET_KEY=${A}`)).toBeNull();
});

test.each(["--env eu-west", "--env=eu-west", "-e eu-west", "-e=eu-west", "--minify"])(
  "with %s, a key that differs from another region's is refused until the record is deleted",
  async (flags) => {
    const env = { CLOUDFLARE_ENV: flags === "--minify" ? "eu-west" : "us-east" };
    expect(await upload("--env us-east", lines(A))).toBeNull();
    expect(await readFile(record(), "utf8")).not.toContain(A);
    expect(await upload(flags, lines(B), env)).toMatch(
      /^MPREG_PEER_KEY in FILE differs from the value that us-east got/,
    );
    expect(await upload(flags, lines(A, B), env)).toContain(`delete ${record()} and upload every region`);
    await rm(record());
    expect(await upload(flags, lines(B), env)).toBeNull();
  },
);

test("a dry run, a refused upload and the region's own last upload bind no later one", async () => {
  await upload("--env eu-west --dry-run", lines(B));
  await upload("--env eu-west", lines(B, ""));
  await upload("--env us-east", lines(B));
  expect(await upload("--env us-east", lines(A))).toBeNull();
  expect(await upload("--env eu-west", lines(A))).toBeNull();
});

test("a key can be rotated one region at a time", async () => {
  const rotating = `${lines(B)}MPREG_PEER_KEY_PREVIOUS=${A}`;
  for (const text of [lines(A), rotating, lines(B)])
    for (const region of ["us-east", "eu-west"]) expect(await upload(`--env ${region}`, text)).toBeNull();
});

test.each([[[]], [["--secrets-file", "gone.env"]], [["--secrets-file", "/dev/null"]]])(
  "%j is left to wrangler",
  async (flags) => {
    expect(await check(["--env", "us-east", ...flags])).toBeNull();
  },
);

test("a variable in the .env of the user's Worker does not become the federation's secret", async () => {
  await writeFile(join(directory, ".env"), `JWT_SECRET_KEY=${B}`);
  expect(await upload("--env us-east", lines(A), { JWT_SECRET_KEY: B })).toBeNull();
  await writeFile(join(directory, "wrangler.jsonc"), "{}");
  expect(await upload("--env us-east", lines(A), { JWT_SECRET_KEY: B })).toContain(
    "Your Worker's JWT_SECRET_KEY in .env",
  );
});

const EU = ["--env", "eu-west"];

test.each([
  ["--dry-run", true],
  ["--dryRun=true", true],
  ["--dry-run false", false],
  ["--dry-run --no-dry-run", false],
  ["--minify", false],
])("without addresses, %s may go on: %s", async (flags, mayGoOn) => {
  const refusal = await check([...EU, ...flags.split(" ")], deployable(SHIPPED, "my.yaml"));
  expect(refusal).toEqual(mayGoOn ? null : expect.stringContaining("could not reach each other"));
});

test.each([
  ["from none to eu", IN_EU],
  ["is not in the file", edited("regional-eu-west", "dublin")],
  ["first is now named second", edited("name: first", "name: second")],
])("an upload is refused with '%s' until the user gives the data up", async (loss, next) => {
  expect(await check(EU)).toBeNull();
  expect(await check([...EU, "--dry-run"], next)).toBeNull();
  expect(await check(EU, next)).toContain(loss);
  expect(await check(EU, next, { MPREG_LEAVE_BEHIND: "0" })).toContain(loss);
  expect(await check(EU, next, { MPREG_LEAVE_BEHIND: "1" })).toBeNull();
  expect(await check(EU, next)).toBeNull();
});

test("another name of the script is refused, wherever it comes from", async () => {
  expect(await check([...EU, "--name", "shop"])).toContain("uploaded as shop");
  expect(await check(EU, federation, { WRANGLER_CI_OVERRIDE_NAME: "shop" })).toContain("uploaded as shop");
  const { config } = wranglerFolder(directory);
  await writeFile(config, (await readFile(config, "utf8")).replace("mpreg-eu-west", "shop"));
  expect(await check(EU)).toContain("uploaded as shop");
});

test("a region that never had the usual name may keep its own", async () => {
  account.isDeployed = false;
  expect(await check([...EU, "--name", "dublin"])).toBeNull();
});

test("a wrangler file of another name is the one that is checked", async () => {
  const renamed = join(directory, "federation.toml");
  await rename(wranglerFolder(directory).config, renamed);
  expect(await check([...EU, "-c", renamed])).toBeNull();
});

test("an upload that never arrived binds no later one", async () => {
  account.isDeployed = false;
  await check(EU);
  expect(await check(EU, IN_EU)).toBeNull();
});

test("without a record, the running edge reveals a new jurisdiction", async () => {
  account.jurisdiction = "none";
  expect(await check(EU, IN_EU)).toContain("from none to eu");
});

test("a region is not uploaded while the federation runs a release before 0.6.0", async () => {
  account.version = "0.5.0";
  expect(await check(EU, federation, { MPREG_CONFIRM: "0", MPREG_LEAVE_BEHIND: "1" })).toContain(
    "Update through 0.6.0",
  );
  account.version = "0.6.0";
  expect(await check(EU)).toBeNull();
});

test("after an upload from another machine, the replaced file reveals a new jurisdiction", async () => {
  for (const replaced of [federation, IN_EU])
    expect(await lossesOfRewrite(IN_EU.federation, replaced, directory)).toHaveLength(1);
  expect(await check(EU, IN_EU)).toContain("from none to eu");
});

test.each([
  [["own.ts"], true],
  [["--env", "eu-west", "--dry-run", "src/own.mjs"], true],
  [["--script", "own.js"], true],
  [["--message", "Update worker.ts"], false],
  [["--var", "A:1", "SCRIPT:app.js"], false],
  [["--outfile", "upload.js"], false],
])("wrangler deploy %j names an entry: %s", (args, hasOwnEntry) => {
  expect(wranglerCall(["deploy", ...args], {})).toMatchObject({ hasOwnEntry });
});

test("an upload guards the file with the account of its --profile", async () => {
  for (const name of ["API_TOKEN", "ACCOUNT_ID"]) vi.stubEnv(`CLOUDFLARE_${name}`, undefined);
  const accounts = vi.spyOn(globalThis, "fetch").mockImplementation(async (_url, init) => {
    const id = new Headers(init?.headers).get("authorization")?.replace("Bearer", "account of");
    return Response.json({ success: true, result: [{ id, name: id }] });
  });
  onTestFinished(() => {
    accounts.mockRestore();
    vi.unstubAllEnvs();
  });
  await writeFile(join(directory, "wrangler.jsonc"), "{}");
  const folder = wranglerFolder(directory);
  await writeRepositoryFiles(federation, folder);
  const call = wranglerCall(["deploy", "--env", "us-east", "--profile", "work"], {});
  const upload = { call, env: {}, folder, stateDir: directory, warn: vi.fn() };
  expect(await readFile(folder.config, "utf8")).not.toContain("account_id");
  await guardFile(federation, upload);
  expect(await readFile(folder.config, "utf8")).toContain('account_id = "account of work"');
});

test("a running region is not uploaded while neither a list nor a record names its hubs", async () => {
  account.jurisdiction = "none";
  expect(await check(EU)).toContain("no region listed its hubs");
  expect(await check(EU, federation, { MPREG_CONFIRM: "0" })).toBeNull();
  expect(await check(EU)).toBeNull();
});

test("a region that demands a token for its health counts as running", async () => {
  vi.spyOn(globalThis, "fetch").mockImplementation(async () => Response.json({}, { status: 401 }));
  onTestFinished(() => void vi.restoreAllMocks());
  expect(await check(EU)).toContain("no region listed its hubs");
});
