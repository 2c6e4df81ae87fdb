import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, describe, expect, test, vi } from "vitest";
import { problemError } from "../base/api.ts";
import { EXIT } from "../base/errors.ts";
import { ROOT } from "../base/layout.ts";
import { FEDERATION_FILE, SECRETS_FILE } from "./project.ts";
import { resolveTarget, type TargetOptions } from "./target.ts";

vi.mock("./output.ts");

const SHIPPED = readFileSync(join(ROOT, "examples/worker", FEDERATION_FILE), "utf8");
const OWN = SHIPPED.replace(": example", ": acme");
const withUrl = (text: string, url: string): string => text.replace("id: eu-west,", `$& url: "${url}",`);
const called = new Set<string>();

beforeEach(() => {
  called.clear();
  vi.stubGlobal("fetch", async (url: string) => {
    called.add(new URL(url).origin);
    return new Response(null, { status: 404 });
  });
  vi.stubEnv("JWT_SECRET_KEY", "cd34".repeat(16));
  const before = process.cwd();
  const folder = mkdtempSync(join(tmpdir(), "mpreg-project-"));
  process.chdir(folder);
  return () => {
    process.chdir(before);
    rmSync(folder, { recursive: true });
  };
});

function target(text: string, options: Partial<TargetOptions> = {}) {
  writeFileSync(FEDERATION_FILE, text);
  return resolveTarget({ stateDir: ".mpreg", ...options }, "operator");
}

test.each<[string, string, Partial<TargetOptions>]>([
  ["in the shipped file", SHIPPED, {}],
  ["with --token", SHIPPED, { token: "a.b.c" }],
  ["with --region", SHIPPED, { region: "eu-west" }],
  ["that --url repeats", SHIPPED, { url: "https://mpreg-eu-west.example.workers.dev" }],
  ["between spaces", SHIPPED.replace(": example", ': " example "'), {}],
  ["in a region's url", withUrl(OWN, "https://eu.example.com"), { region: "eu-west" }],
  ["in capitals with a final dot", withUrl(OWN, "https://A.EXAMPLE.workers.dev.:8443/edge"), { region: "eu-west" }],
])("a placeholder %s is refused before any request", async (_, text, options) => {
  await expect(target(text, options)).rejects.toMatchObject({
    exitCode: EXIT.usage,
    message: expect.stringMatching(/^mpreg-federation\.yaml: .* placeholder.*workers_subdomain.*--url wrangler/s),
  });
  expect([...called]).toEqual([]);
});

test("a command uses only the regions that have a real address", async () => {
  const url = "https://eu.acme.test";
  expect(await target(withUrl(SHIPPED, url))).toMatchObject({ url, token: expect.any(String), edges: [url] });
  expect([...called]).toEqual([url]);
});

test("beside wrangler dev, the deployment gets no request unless --url names it", async () => {
  const url = "https://mpreg-eu-west.acme.workers.dev";
  mkdirSync(".wrangler/tmp", { recursive: true });
  writeFileSync(".wrangler/tmp/dev-a.pid", String(process.pid));
  for (const options of [{}, { token: "a.b.c" }, { region: "eu-west" }])
    await expect(target(OWN, options)).rejects.toMatchObject({
      exitCode: EXIT.usage,
      message: expect.stringMatching(/--url wrangler\n.*--url https:\/\/mpreg-[\w-]+\.acme\.workers\.dev$/),
    });
  expect([...called]).toEqual([]);
  expect(await target(OWN, { url })).toMatchObject({ url, token: expect.any(String) });
});

test("a subdomain that only contains the placeholder is accepted", async () => {
  expect((await target(SHIPPED.replace(": example", ": my-example"))).edges).toHaveLength(3);
});

test("another --url works beside the placeholder, and does not get the project's token", async () => {
  const url = "http://127.0.0.1:8080";
  expect(await target(SHIPPED, { url })).toMatchObject({ url, token: null });
});

describe("the advice for a refused token", () => {
  const KEY = "cd34".repeat(16);

  async function advice(options: Partial<TargetOptions> = {}): Promise<string> {
    const found = await target(OWN, options);
    const detail =
      found.token === null
        ? "send a token with the role viewer as Authorization: Bearer … (mpreg token --role viewer prints one)"
        : "the token is not signed by this federation or its issuer";
    return problemError({ status: 401, body: { code: "unauthenticated", detail }, target: found }).message;
  }

  test.each([
    ["is missing", null, "", /no token was sent.*mpreg-secrets\.env is missing.*copy mpreg-secrets\.env/s],
    ["lacks the key", "MPREG_PEER_KEY=x", "", /mpreg-secrets\.env has no JWT_SECRET_KEY/],
    ["has a wrong key", `JWT_SECRET_KEY=${KEY}`, KEY, /with JWT_SECRET_KEY from mpreg-secrets\.env/],
    ["is overridden", "JWT_SECRET_KEY=other", KEY, /unset JWT_SECRET_KEY to use the key in mpreg-secrets\.env/],
    ["is replaced by a variable", null, KEY, /with the environment variable JWT_SECRET_KEY/],
  ])("names the secrets file if that %s, and does not suggest mpreg token", async (_, file, variable, expected) => {
    if (file !== null) writeFileSync(SECRETS_FILE, file);
    vi.stubEnv("JWT_SECRET_KEY", variable);
    const said = await advice();
    expect(said).toMatch(expected);
    expect(said).toContain(SECRETS_FILE);
    expect(said).not.toContain("mpreg token");
  });

  test("names the flag or variable that supplied it, and the role that the command needs", async () => {
    vi.stubEnv("MPREG_TOKEN", "");
    expect(await advice({ token: "a.b.c" })).toMatch(/came from --token.*--role operator.*without --token/s);
    vi.stubEnv("MPREG_TOKEN", "a.b.c");
    expect(await advice({ token: "a.b.c" })).toMatch(/came from MPREG_TOKEN.*without MPREG_TOKEN/s);
  });

  test("says that the project signs no token for another URL", async () => {
    expect(await advice({ url: "http://127.0.0.1:8080" })).toMatch(/has no region with this URL.*--role viewer/s);
  });
});
