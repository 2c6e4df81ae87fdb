import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { decodeJwt } from "jose";
import { afterAll, beforeAll, expect, test } from "vitest";

const MAIN = join(import.meta.dirname, "../../main.ts");
const NODE = "node: { id: a, region: r, hub_tier: global, coordinates: { latitude: 1, longitude: 2 } }";
const FEDERATION = `federation: { name: mine }
regions: [{ id: r, coordinates: { latitude: 1, longitude: 2 } }]
hubs:
  - { id: a, region: r, hub_tier: global }
  - { id: b, region: r, hub_tier: regional, parent_hub: a }
  - { id: c, region: r, hub_tier: local, parent_hub: b }`;
const SECURITY = "security: { authentication: { issuer: mine, token_expiry: 600, service_token_expiry: 7776000 } }";

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "mpreg-token-"));
  await writeFile(join(directory, "node"), `${NODE}\n${SECURITY}`);
  await writeFile(join(directory, "federation"), `${FEDERATION}\n${SECURITY}`);
});
afterAll(() => rm(directory, { recursive: true }));

function token(args: readonly string[], key = "a key that was deployed, 0123456789abcdef") {
  return new Promise<{ code: unknown; stdout: string; stderr: string }>((resolve) => {
    const env = { ...process.env, JWT_SECRET_KEY: key };
    execFile(process.execPath, [MAIN, "token", ...args], { cwd: directory, env }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, stdout, stderr }),
    );
  });
}

test.each(["node", "federation"])("a %s file sets the token's audience and maximum lifetime", async (file) => {
  const { code, stdout, stderr } = await token(["--config", file, "--role", "viewer", "--expires", "90d"]);
  expect([code, stderr]).toEqual([0, ""]);
  const { iss, iat = 0, exp = 0 } = decodeJwt(stdout.trim());
  expect([iss, exp - iat]).toEqual(["mine", 90 * 86_400]);
});

test("without a key the command says where to take it from", async () => {
  const { code, stderr } = await token(["--config", "federation"], "");
  expect(code).toBe(2);
  expect(stderr).toContain("set JWT_SECRET_KEY to the one that was deployed");
});

test("an agent's token names its clusters, and lasts as long as the file allows", async () => {
  const { stdout } = await token(["--config", "node", "--role", "Agent", "--cluster", "web-1, *@node-1"]);
  const { iat = 0, exp = 0, ...claims } = decodeJwt(stdout.trim());
  expect(claims).toMatchObject({
    sub: "web-1",
    roles: ["agent"],
    clusters: ["web-1", "*@node-1"],
    namespaces: ["default"],
  });
  expect(exp - iat).toBe(90 * 86_400);
  const limited = await token(["--config", "node", "--role", "agent", "--cluster", "a", "--service", "web, db"]);
  expect([claims.services, decodeJwt(limited.stdout.trim()).services]).toEqual([undefined, ["web", "db"]]);
  expect((await token(["--service", "web"])).stderr).toContain("--service needs --role agent");
  expect((await token(["--role", "agent"])).stderr).toContain("needs --cluster");
  expect((await token(["--cluster", "web-1"])).stderr).toContain("needs --role agent");
});
