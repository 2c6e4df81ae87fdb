/** Invalid tokens are rejected with a reason, except that forged tokens reveal nothing. */
import { expect, test } from "vitest";
import { type Edge, signed, startEdge } from "./edge-in-process.ts";

const SECURITY = "{ authentication: { audience: mpreg, token_expiry: 3600 } }";
const edge = await startEdge(undefined, SECURITY);
const now = Math.floor(Date.now() / 1_000);
const good = { sub: "ada", roles: ["operator"], aud: "mpreg", iat: now, exp: now + 600 };

async function status(token: string, at: Edge = edge, path = "/api/status") {
  const response = await at.send(path, { headers: { authorization: `Bearer ${token}` } });
  const challenge = response.headers.get("www-authenticate");
  return { status: response.status, challenge, body: (await response.json()) as { code?: string; detail?: string } };
}

const unsigned = (header: object): string =>
  `${[header, good].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".")}.`;

test("a valid token is accepted", async () => {
  expect(await status(await signed(good))).toMatchObject({ status: 200 });
});

test.each([
  ["expired", { exp: now - 1 }, "has expired"],
  ["for another audience", { aud: "bank" }, "another audience"],
  ["for no audience", { aud: undefined }, "another audience"],
  ["from another issuer", { iss: "https://elsewhere.example" }, "another issuer"],
  ["not valid yet", { nbf: now + 300 }, "not valid yet"],
  ["without an end", { exp: undefined }, "needs an exp"],
  ["for longer than any may be", { exp: now + 86_400 }, "token_expiry allows 3600 s"],
])("a token that is %s is 401 with the reason", async (_, claims, why) => {
  const refused = await status(await signed({ ...good, ...claims }));
  expect(refused).toMatchObject({ status: 401, body: { code: "unauthenticated" } });
  expect(refused.body.detail).toContain(why);
  expect(refused.challenge).toContain('error="invalid_token"');
  expect(JSON.stringify(refused)).not.toContain("https://elsewhere");
});

test("a forged token gets 401, and the response does not reveal the expected claims", async () => {
  const forged = [
    await signed(good, { alg: "HS256" }, "a key that somebody made up, long enough"),
    await signed(good, { alg: "HS512" }, "a key that somebody made up, long enough for a hash of 512 bits".padEnd(64)),
    unsigned({ alg: "none" }),
    unsigned({ alg: "None", typ: "JWT" }),
    `${unsigned({ alg: "HS256" })}AAAA`,
    (await signed(good)).replace(/\.[^.]+\./, `.${btoa(JSON.stringify({ ...good, roles: ["admin"] }))}.`),
    "not.a.token",
  ];
  for (const token of forged) {
    const detail = expect.stringMatching(/not signed by this federation|algorithm .* is not supported|well-formed/);
    expect(await status(token)).toMatchObject({ status: 401, body: { code: "unauthenticated", detail } });
  }
});

test("a verb that a token leaves out is 403, whatever its role", async () => {
  const reader = await signed({ ...good, verbs: ["read"] });
  expect(await status(reader)).toMatchObject({ status: 200 });
  const headers = { authorization: `Bearer ${reader}` };
  const refused = await edge.send("/api/gossip/test-message", { method: "POST", headers });
  expect(refused.status).toBe(403);
  expect(await refused.json()).toMatchObject({ code: "forbidden", detail: expect.stringContaining("verb write") });
  expect(await (await edge.send("/api/session", { headers })).json()).toMatchObject({ role: "viewer" });
});

test.each([
  ["GET", "/api/route?service=x&namespace=internal", "/api/route"],
  ["GET", "/api/dns?name=x.service.mpreg", "/api/route"],
  ["GET", "/dns-query?name=x.service.mpreg&type=A", "/api/route"],
  ["DELETE", "/proxy/x/salaries", "/proxy"],
  ["HEAD", "/proxy/x", null],
])("by default, %s %s needs a token, and the refusal says how to open it", async (method, path, entry) => {
  const plain = await startEdge(undefined, "{}");
  const refused = await plain.send(path, { method });
  expect(refused.status).toBe(401);
  if (entry) expect(await refused.text()).toContain(`list ${entry} in security.authorization.open`);
  expect((await plain.send(path, { method, role: "viewer" })).status).not.toBe(401);
  const opened = await startEdge(undefined, `{ authorization: { open: [${entry ?? "/proxy"}] } }`);
  expect((await opened.send(path, { method })).status).not.toBe(401);
});

test("/health and /openapi.json need no token, unless the configuration closes them", async () => {
  const closed = await startEdge(undefined, "{ authorization: { open: [] } }");
  for (const path of ["/health", "/openapi.json"]) {
    expect((await closed.send(path)).status, path).toBe(401);
    expect((await closed.send(path, { role: "viewer" })).status, path).not.toBe(401);
    expect((await edge.send(path)).status, path).not.toBe(401);
  }
});

test("without authentication only local clients are served, and every response says that it is off", async () => {
  const off = await startEdge(undefined, "{ authentication: { method: none } }");
  const response = await off.send("/api/status");
  expect([response.status, response.headers.get("x-mpreg-authentication")]).toEqual([200, "none"]);
  // Simulates DNS rebinding.
  const rebound = await off.send("http://attacker.example/api/status");
  expect(rebound.status).toBe(403);
  expect(await rebound.json()).toMatchObject({ code: "loopback_only" });
  expect((await edge.send("/health")).headers.has("x-mpreg-authentication")).toBe(false);
});
