/**
 * Gives every secret a recognizable value, then searches all responses and logs for secrets and tokens. Covers every
 * route, invalid input, a crash and misconfiguration.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { SignJWT } from "jose";
import { afterAll, beforeAll, expect, test } from "vitest";
import { PeerTokens } from "../../durable-objects/links/index.ts";
import { apiDocument } from "../../workers/edge/app.test-helper.ts";
import { until } from "../planet/local-planet.ts";
import { FEDERATION, Planet, type Region, SOON } from "./region.ts";

const ENV = ["lib/env.ts", "durable-objects/deployment/env.ts"]
  .map((path) => readFileSync(join(import.meta.dirname, "../..", path), "utf8"))
  .join("");
/** Read from the source, so that a new secret is covered automatically. */
const NAMES = [...ENV.matchAll(/readonly (\w*(?:KEY|SECRET|TOKEN|PASSWORD)\w*)\??:/g)].map(([, name]) => name ?? "");
const marked = (name: string): string => `marked-${name.toLowerCase().replaceAll("_", "-")}-0123456789abcdef`;
const SECRETS = Object.fromEntries(NAMES.map((name) => [name, marked(name)]));
const IN_FILE = marked("in-the-file");
const SECURITY = `security: { authentication: { secret_key: "\${JWT_SECRET_KEY}", previous_secret_keys: ["${IN_FILE}"] } }`;

const hidden = new Set([...Object.values(SECRETS), IN_FILE]);
const seen: string[] = [];
let variables: Readonly<Record<string, string>> = { ...SECRETS, MPREG_LOG_LEVEL: "debug" };
let planet: Planet;
let us: Region;

beforeAll(async () => {
  planet = await Planet.start(["us-east", "eu-west"], {
    federation: FEDERATION.replace(/^security:.*/m, () => SECURITY),
    variables: () => variables,
    written: (line) => seen.push(line),
  });
  us = planet.region("us-east");
}, 60_000);

afterAll(() => planet?.stop());

/** Returns each secret found in the output, with some context. */
function leaks(): string[] {
  const found = seen.flatMap((text) =>
    [...hidden].flatMap((secret) => {
      const at = text.indexOf(secret);
      return at < 0 ? [] : [text.slice(Math.max(0, at - 120), at + 40)];
    }),
  );
  return [...new Set(found)];
}

async function userToken(key: string): Promise<string> {
  const token = await new SignJWT({ roles: ["admin"] })
    .setProtectedHeader({ alg: "HS256" })
    .setIssuer("mpreg-federation")
    .setSubject("somebody")
    .setExpirationTime("10m")
    .sign(new TextEncoder().encode(key));
  hidden.add(token).add(token.slice(token.lastIndexOf(".") + 1));
  return token;
}

async function send(path: string, method = "GET", authorization?: string, body?: string): Promise<number> {
  const headers = { ...(authorization && { authorization }), ...(body && { "content-type": "application/json" }) };
  const response = await fetch(new URL(path, us.url), { method, headers, ...(body && { body }) });
  const isStream = response.headers.get("content-type")?.includes("event-stream") === true;
  if (isStream) await response.body?.cancel();
  seen.push(JSON.stringify([...response.headers]), isStream ? "" : await response.text());
  return response.status;
}

test("the secrets of a deployment are known by their names", () => {
  expect(NAMES).toEqual(expect.arrayContaining(["MPREG_PEER_KEY", "MPREG_PEER_KEY_PREVIOUS", "JWT_SECRET_KEY"]));
  // Verify that the search would detect a leak.
  seen.push(`told: ${SECRETS.JWT_SECRET_KEY}`);
  expect(leaks()).toHaveLength(1);
  seen.pop();
});

test("no response or log line contains a secret or a token", async () => {
  const good = await userToken(SECRETS.JWT_SECRET_KEY ?? "");
  const forged = await userToken("a key that is nobody's, and long enough");
  const tokens = [undefined, `Bearer ${forged}`, `Basic ${good}`, `Bearer ${good}, ${good}`, `Bearer ${good}`];
  const statuses = new Set<number>();
  for (const [path, item] of Object.entries(apiDocument().paths ?? {})) {
    if (path === "/admin/shutdown") continue;
    for (const method of ["get", "post", "put", "delete"] as const) {
      if (!item[method]) continue;
      const bodies = method === "get" ? [undefined] : ["{}", '{"cluster_id":', '{"value":1,"type":"lww"}'];
      for (const authorization of tokens) {
        for (const body of bodies) {
          statuses.add(await send(path.replace(/\{\w+\}/g, "global-hub"), method.toUpperCase(), authorization, body));
        }
      }
    }
  }
  expect([...statuses]).toEqual(expect.arrayContaining([200, 400, 401, 404]));
  expect(leaks()).toEqual([]);
});

test("a peer that is refused is logged with the reason, and without its token", async () => {
  const stranger = { federation: "test-planet", self: "regional-eu", region: "eu-west", tier: "regional" } as const;
  for (const key of ["a key that is nobody's, and long enough", SECRETS.MPREG_PEER_KEY ?? ""]) {
    const tokens = new PeerTokens({ ...stranger, region: "elsewhere", keys: [key] });
    const { token } = await tokens.issue("global-hub", crypto.randomUUID(), Date.now());
    hidden.add(token);
    expect(await send("/peer/global-hub", "GET", `Bearer ${token}`)).toBe(401);
  }
  await until("the refusals in the log", SOON, async () => {
    const reasons = seen.flatMap((line) => /"event":"peer_refused".*"reason":"(\w+)"/.exec(line)?.[1] ?? []);
    return reasons.includes("unauthenticated") && reasons.includes("wrong_region");
  });
  expect(leaks()).toEqual([]);
});

test("a crash is logged with its cause and without secrets", async () => {
  const good = await userToken(SECRETS.JWT_SECRET_KEY ?? "");
  const full = "BEGIN SELECT RAISE(ABORT, 'the disk is full'); END";
  await us.sql("global-hub", `CREATE TRIGGER full BEFORE INSERT ON records ${full}`);
  // The addressed hub itself stores an eventual key. A registration could be redirected to another hub.
  const write = JSON.stringify({ type: "counter", op: "increment" });
  await send("/hubs/global-hub/api/state/hits?consistency=eventual", "PUT", `Bearer ${good}`, write);
  await until("the crash in the log", SOON, async () => /hub_crashed/.test(seen.join()));
  expect(leaks()).toEqual([]);
});

test.each([
  ["a secret too short", `security: { authentication: { secret_key: "short-marked" } }`, "short-marked"],
  [
    "a secret of the wrong kind",
    "security: { authentication: { secret_key: [marked-as-a-list] } }",
    "marked-as-a-list",
  ],
  [
    "a secret under a name that is none",
    "security: { authentication: { secret_kay: marked-elsewhere-0123 } }",
    "marked-else",
  ],
  [
    "text that is no YAML near a secret",
    `security: { authentication: { secret_key: "marked-unclosed } }`,
    "marked-unclosed",
  ],
])("%s: the edge reports a misconfiguration and logs the cause without the secret", async (_, section, secret) => {
  hidden.add(secret);
  const before = seen.length;
  variables = { ...SECRETS, MPREG_FEDERATION: `${FEDERATION}${section}\n` };
  await us.stop();
  await us.start();
  expect(await send("/health")).toBe(500);
  await until("the reason in the log", SOON, async () => /deployment_misconfigured/.test(seen.slice(before).join()));
  expect(leaks()).toEqual([]);
});
