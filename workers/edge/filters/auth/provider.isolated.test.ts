/** The tokens have the claims that each provider documents. test/console signs in at a running provider. */
import { exportJWK, generateKeyPair, SignJWT } from "jose";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { parseNodeFile } from "../../../../hub-core/base/config/index.ts";
import { tokenKeysOf } from "./token-keys.ts";
import { type Identified, identify } from "./user-token.ts";

const ISSUER = "https://login.example/main";
const SECRET = "a secret that is at least as long as it should be";
const { publicKey, privateKey } = await generateKeyPair("RS256");
const KEYS = { keys: [{ ...(await exportJWK(publicKey)), kid: "one" }] };
const METADATA = {
  issuer: `${ISSUER}/`,
  authorization_endpoint: `${ISSUER}/authorize`,
  token_endpoint: `${ISSUER}/token`,
  jwks_uri: `${ISSUER}/keys`,
};

let metadata: object | null;
let fetches: number;

beforeEach(() => {
  [metadata, fetches] = [METADATA, 0];
  vi.useFakeTimers({ toFake: ["Date"] });
  vi.spyOn(console, "warn").mockReturnValue();
  vi.spyOn(globalThis, "fetch").mockImplementation(async (url) => {
    fetches += 1;
    if (metadata === null) return new Response(null, { status: 502 });
    return Response.json(String(url) === METADATA.jwks_uri ? KEYS : metadata);
  });
});

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

function parse(authorization: object, issuer = ISSUER): ReturnType<typeof parseNodeFile> {
  const node = { id: "a", region: "a", hub_tier: "global", coordinates: { latitude: 0, longitude: 0 } };
  const authentication = { secret_key: SECRET, oidc: { issuer, client_id: "console", audience: "api://mpreg" } };
  return parseNodeFile(JSON.stringify({ node, security: { authentication, authorization } }), {});
}

function edgeWith(authorization: object = {}): (token: Promise<string>) => Promise<Identified> {
  const parsed = parse(authorization);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  const { security } = parsed.value.settings;
  return async (token) => identify(await token, tokenKeysOf(security, {}), security);
}

function issued(claims: object, header: object = {}, seconds = 300): Promise<string> {
  const iat = Math.floor(Date.now() / 1_000);
  return new SignJWT({ iss: METADATA.issuer, sub: "ada", aud: "console", iat, exp: iat + seconds, ...claims })
    .setProtectedHeader({ alg: "RS256", kid: "one", ...header })
    .sign(privateKey);
}

const guids = Array.from({ length: 200 }, (_, i) => `${String(i).padStart(8, "0")}-1c2d-4e5f-8a9b-0c1d2e3f4a5b`);
const refusedFor = (cause: string): object => ({ ok: false, reason: expect.stringContaining(cause) });

test.each<[string, object, object, number]>([
  [
    "Keycloak's realm",
    { roles_claim: "realm_access.roles", role_mapping: { operator: ["operator"] } },
    { aud: "account", azp: "console", typ: "Bearer", realm_access: { roles: ["offline_access", "operator"] } },
    300,
  ],
  [
    "a Keycloak client with dots in its id",
    { roles_claim: "resource_access.mpreg.example.roles", role_mapping: { admin: ["admin"], operator: ["operator"] } },
    { resource_access: { mpreg: { roles: ["admin"] }, "mpreg.example": { roles: ["operator"] } } },
    300,
  ],
  [
    "Entra ID, with 200 groups",
    { roles_claim: "groups", role_mapping: { operator: [guids[199]] } },
    { groups: guids },
    5_400,
  ],
  [
    "Okta",
    { roles_claim: "groups", role_mapping: { operator: ["Site Reliability"], viewer: ["Everyone"] } },
    { aud: "api://mpreg", cid: "ci", groups: ["Everyone", "Site Reliability"] },
    3_600,
  ],
  [
    "Auth0",
    { roles_claim: "https://shop.example/roles", role_mapping: { operator: ["operator"] } },
    { aud: ["api://mpreg", `${ISSUER}/userinfo`], "https://shop.example/roles": ["operator"] },
    86_400,
  ],
  [
    "a client with scopes",
    { roles_claim: "scope", role_mapping: { operator: ["write"] } },
    { scope: "read write" },
    60,
  ],
])("a token of %s grants its role", async (_, authorization, claims, seconds) => {
  expect(await edgeWith(authorization)(issued(claims, {}, seconds))).toMatchObject({ role: "operator" });
});

test("a provider's token for another application is refused", async () => {
  const judge = edgeWith();
  expect(await judge(issued({ aud: "wiki", azp: "wiki", roles: ["admin"] }))).toMatchObject(refusedFor("(aud)"));
  expect(await judge(issued({ iss: "mpreg-federation" }))).toMatchObject(refusedFor(`(iss) than ${ISSUER}`));
  expect(await judge(issued({}, { nonce: "n" }))).toMatchObject(refusedFor("Microsoft Graph"));
});

test("a provider's token that lasts a day works until token_expiry has passed", async () => {
  const judge = edgeWith();
  const token = issued({ roles: ["federation_admin"] }, {}, 86_400);
  const end = Math.floor(Date.now() / 1_000) * 1_000 + 3_600_000;
  vi.setSystemTime(end - 1);
  expect(await judge(token)).toMatchObject({ role: "admin", expiresAt: end });
  vi.setSystemTime(end);
  expect(await judge(token)).toMatchObject(refusedFor("issued 3600 s ago; token_expiry allows 3600 s"));
});

test.each(["admin", "operator", "viewer"])("a provider's role %s counts only through role_mapping", async (role) => {
  const token = issued({ roles: [role] });
  expect(await edgeWith()(token)).toMatchObject({ role: null, whyNoRole: expect.stringContaining("role_mapping") });
  expect(await edgeWith({ role_mapping: { [role]: [role] } })(token)).toMatchObject({ role });
});

test("with a role mapping, only its groups grant roles, and the federation's own tokens keep their roles", async () => {
  const judge = edgeWith({ roles_claim: "groups", role_mapping: { admin: ["platform"], viewer: ["staff"] } });
  expect(await judge(issued({ groups: ["staff", "platform"] }))).toMatchObject({ role: "admin" });
  expect(await judge(issued({ groups: "staff" }))).toMatchObject({ role: "viewer" });
  for (const claims of [{ groups: ["admin"] }, { groups: "former platform" }, { roles: ["admin"] }])
    expect(await judge(issued(claims))).toMatchObject({ role: null });
  const own = new SignJWT({ iss: "mpreg-federation", roles: ["federation_operator"] })
    .setProtectedHeader({ alg: "HS256" })
    .setExpirationTime("1h")
    .sign(new TextEncoder().encode(SECRET));
  expect(await judge(own)).toMatchObject({ role: "operator" });
});

test.each<[object, string]>([
  [{ groups: ["sales"] }, "no value of its claim groups is in role_mapping"],
  [{ realm_access: { roles: ["admin"] } }, "Set roles_claim to one that it has: realm_access.roles"],
  [{ _claim_names: { groups: "src1" } }, "too many groups"],
])("a token with %j has no role, and the reason is given", async (claims, why) => {
  const who = await edgeWith({ roles_claim: "groups" })(issued(claims));
  expect(who).toMatchObject({ role: null, whyNoRole: expect.stringContaining(why) });
});

test("the provider is discovered once, and its tokens stay valid while it is down", async () => {
  const judge = edgeWith();
  for (const jti of ["a", "b"]) expect(await judge(issued({ jti }))).toMatchObject({ ok: true });
  expect(fetches).toBe(2);
  metadata = null;
  vi.setSystemTime(Date.now() + 30 * 86_400_000);
  for (const jti of ["c", "d"]) expect(await judge(issued({ jti }))).toMatchObject({ ok: true });
  expect(fetches).toBe(4);
});

test.each<[object | null, string]>([
  [null, "answers with HTTP 502"],
  [{ ...METADATA, issuer: "https://other.example" }, "names the issuer https://other.example"],
  [{ ...METADATA, jwks_uri: "http://login.example/keys" }, "https endpoints"],
])("a failed discovery names its cause, and is tried again", async (published, cause) => {
  const judge = edgeWith();
  metadata = published;
  expect(await judge(issued({}))).toMatchObject({ ...refusedFor(cause), isAway: true });
  metadata = METADATA;
  vi.setSystemTime(Date.now() + 1_000);
  expect(await judge(issued({}))).toMatchObject({ ok: true });
});

test.each<[object, string, string]>([
  [{}, "http://login.example", "plain http"],
  [{}, `${ISSUER}/.well-known/openid-configuration`, `write ${ISSUER}`],
  [{ rbac_enabled: false }, ISSUER, "would be an admin"],
])("the settings %j with the issuer %s are refused", (authorization, issuer, why) => {
  expect(parse(authorization, issuer)).toMatchObject({ errors: [{ message: expect.stringContaining(why) }] });
});
