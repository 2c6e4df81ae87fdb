import { exportJWK, generateKeyPair, SignJWT } from "jose";
import { afterEach, expect, test, vi } from "vitest";
import type { Jwks } from "../../../../hub-core/base/config/index.ts";
import { highestRole, includes } from "./roles.ts";
import { type TokenKeys, tokenKeysOf } from "./token-keys.ts";
import { identify, type TokenRules } from "./user-token.ts";

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

const KEY = "a secret that is at least as long as it should be";
const rules: TokenRules = {
  issuer: "mpreg-federation",
  audience: null,
  oidc: null,
  rolesClaim: "roles",
  roleMapping: { admin: [], operator: [], viewer: [] },
  clockToleranceMs: 30_000,
  rbacEnabled: true,
  adminRoles: ["federation_admin"],
  operatorRoles: ["federation_operator"],
  tokenExpiryMs: 3_600_000,
  serviceTokenExpiryMs: null,
};

const keysWith = (more: Partial<Parameters<typeof tokenKeysOf>[0]> = {}): TokenKeys =>
  tokenKeysOf({ secretKey: KEY, previousSecretKeys: [], jwks: null, jwksUrl: null, oidc: null, ...more }, {});
const keys = keysWith();

type Header = { alg: string; kid?: string; typ?: string; crit?: string[] };

function token(
  claims: Record<string, unknown>,
  key: CryptoKey | string = KEY,
  header: Header = { alg: "HS256" },
): Promise<string> {
  const now = Math.floor(Date.now() / 1_000);
  return new SignJWT({ iss: "mpreg-federation", sub: "ada", roles: ["operator"], exp: now + 3_600, ...claims })
    .setProtectedHeader(header)
    .sign(typeof key === "string" ? new TextEncoder().encode(key) : key);
}

const reasonFor = async (jwt: string, by = keys, to = rules): Promise<string> => {
  const who = await identify(jwt, by, to);
  return who.ok ? "good" : who.reason;
};

test("each role includes the ones before it", () => {
  expect(includes("admin", "operator")).toBe(true);
  expect(includes("operator", "viewer")).toBe(true);
  expect(includes("viewer", "operator")).toBe(false);
});

test.each([
  [["viewer"], "viewer"],
  [["viewer", "operator"], "operator"],
  [["federation_operator"], "operator"],
  [["federation_admin"], "admin"],
  ["viewer admin", "admin"],
  [["root"], null],
  [[], null],
  [undefined, null],
  [{ admin: true }, null],
] as const)("roles %j give %s", (claim, role) => {
  expect(highestRole(claim, rules)).toBe(role);
});

test("a token of this federation says who it is, what they may do, and which token it is", async () => {
  const iat = Math.floor(Date.now() / 1_000);
  const jwt = await token({ jti: "t1", iat, namespaces: ["payments", "web-*"], verbs: "read write" });
  expect(await identify(jwt, keys, rules)).toEqual({
    ok: true,
    subject: "ada",
    role: "operator",
    verbs: ["read", "write"],
    namespaces: ["payments", "web-*"],
    tokenId: "t1",
    issuedAt: iat * 1_000,
    expiresAt: expect.closeTo((iat + 3_600) * 1_000, -4),
  });
});

test("time claims are validated, with clock tolerance", async () => {
  const now = Math.floor(Date.now() / 1_000);
  const judged = async (claims: Record<string, unknown>) => reasonFor(await token(claims));
  expect(await judged({ exp: now - 1 })).toBe("the token has expired");
  expect(await judged({ exp: undefined })).toContain("needs an exp");
  expect(await judged({ nbf: now + 300 })).toContain("nbf");
  expect(await judged({ nbf: now + 10 })).toBe("good");
  expect(await judged({ iat: now + 600, exp: now + 700 })).toContain("future");
  expect(await judged({ iat: now + 10, exp: now + 3_610 })).toBe("good");
  expect(await judged({ iat: now, exp: now + 365 * 86_400 })).toContain("token_expiry allows 3600 s at most");
  expect(await judged({ exp: now + 7_200 })).toContain("token_expiry");
  expect(await judged({ iat: now - 3_000, exp: now + 3_000 })).toContain("token_expiry");
});

test("a restricted token may be valid for the lifetime that is configured for service tokens", async () => {
  const to = { ...rules, serviceTokenExpiryMs: 90 * 86_400_000 };
  const iat = Math.floor(Date.now() / 1_000);
  const judged = async (claims: object, days = 90) =>
    reasonFor(await token({ iat, exp: iat + days * 86_400, ...claims }), keys, to);
  expect(await judged({ roles: ["viewer"] })).toBe("good");
  expect(await judged({ namespaces: ["payments"] })).toBe("good");
  expect(await judged({ verbs: "read" })).toBe("good");
  expect(await judged({ roles: ["viewer"] }, 91)).toContain("; service_token_expiry allows 7776000 s at most");
  for (const claims of [{}, { namespaces: ["*"] }, { namespaces: [] }, { roles: ["admin"], namespaces: ["payments"] }])
    expect(await judged(claims), JSON.stringify(claims)).toContain("; token_expiry allows 3600 s at most");
});

test("without RBAC every token is an admin token, so none may have the longer lifetime of service tokens", async () => {
  const to = { ...rules, rbacEnabled: false, serviceTokenExpiryMs: 90 * 86_400_000 };
  const iat = Math.floor(Date.now() / 1_000);
  for (const claims of [{ roles: ["viewer"] }, { namespaces: ["payments"] }, { verbs: "read" }]) {
    const lasting = await token({ iat, exp: iat + 86_400, ...claims });
    expect(await reasonFor(lasting, keys, to), JSON.stringify(claims)).toContain(
      "; token_expiry allows 3600 s at most",
    );
  }
  expect(await reasonFor(await token({ iat, exp: iat + 3_600, roles: ["viewer"] }), keys, to)).toBe("good");
});

test("a token is for its issuer's federation, and for its audience where there is one", async () => {
  expect(await reasonFor(await token({ iss: "elsewhere" }))).toContain("another issuer");
  const strict = { ...rules, audience: "mpreg" };
  expect(await reasonFor(await token({}), keysWith(), strict)).toContain("audience");
  expect(await reasonFor(await token({ aud: ["shop", "bank"] }), keysWith(), strict)).toContain("audience");
  expect(await reasonFor(await token({ aud: ["shop", "mpreg"] }), keysWith(), strict)).toBe("good");
});

test.each([
  [{}, true],
  [{ aud: "mpreg" }, true],
  [{ aud: ["shop", "mpreg"], azp: "ci" }, true],
  [{ client_id: "mpreg" }, true],
  [{ aud: "https://wiki.example" }, false],
  [{ aud: ["shop", "bank"] }, false],
  [{ aud: "wiki", azp: "mpreg" }, false],
  [{ aud: "" }, false],
  [{ aud: [], azp: "wiki" }, false],
  [{ azp: "wiki" }, false],
  [{ client_id: "wiki" }, false],
])("without an audience in the file, the issuer's token with %j is accepted: %s", async (claims, isAccepted) => {
  const reason = await reasonFor(await token(claims));
  expect(reason).toMatch(isAccepted ? /^good$/ : /another audience.*set security.authentication.audience/);
});

test("a malformed restriction is rejected instead of ignored", async () => {
  for (const namespaces of [{ all: true }, ["a/b"], ["*a"], ["a b"], Array(65).fill("a")])
    expect(await reasonFor(await token({ namespaces })), JSON.stringify(namespaces)).toContain("namespaces");
  for (const verbs of [7, ["read", "own"]]) expect(await reasonFor(await token({ verbs }))).toContain("verbs");
});

test("a forged token is refused with its cause, before its claims are judged", async () => {
  const { publicKey, privateKey } = await generateKeyPair("RS256", { extractable: true });
  const { n = "" } = await exportJWK(publicKey);
  const withPublic = keysWith({ jwks: await published(publicKey, "RS256", "r") });
  const admin = { roles: ["admin"], exp: undefined, iss: "elsewhere" };
  const bare = (header: object): string =>
    `${[header, { ...admin, iss: rules.issuer }].map((part) => btoa(JSON.stringify(part)).replace(/=+$/, "")).join(".")}.`;
  const [, ...rest] = (await token({})).split(".");
  const withExtension = [btoa('{"alg":"HS256","crit":["exp"],"exp":1}').replace(/=+$/, ""), ...rest].join(".");
  const forged: [token: string, cause: string][] = [
    [await token(admin, `${KEY}!`), "not signed by this federation"],
    [await token(admin, KEY.padEnd(64, "x"), { alg: "HS512" }), 'algorithm "HS512" is not supported'],
    [bare({ alg: "none" }), 'algorithm "none" is not supported'],
    [bare({ alg: "nOnE" }), 'algorithm "nOnE" is not supported'],
    [bare({ alg: "\u001b[2J" }), "algorithm (unreadable)"],
    [bare({ alg: "HS256", typ: 7 }), "not a well-formed JWT"],
    // The public key as the secret.
    [await token(admin, n, { alg: "HS256", kid: "r" }), "not signed by this federation"],
    [await token({}, KEY, { alg: "HS256", typ: "mpreg-handover+jwt" }), "is for another purpose"],
    [withExtension, "extension (crit)"],
    [await token(admin, privateKey, { alg: "RS256", kid: "other" }), "no key with its id"],
    ["garbage", "not a well-formed JWT"],
    ["...", "not a well-formed JWT"],
    ["a.b.c.d.e", "encrypted"],
    ["x".repeat(30_000), "it has 30000 bytes"],
  ];
  for (const [jwt, cause] of forged) expect(await reasonFor(jwt, withPublic)).toContain(cause);
  expect(await reasonFor(await token({}), keysWith({ secretKey: null }))).toContain("no key");
});

async function published(key: CryptoKey, alg: string, kid?: string): Promise<Jwks> {
  return { keys: [{ ...(await exportJWK(key)), alg, ...(kid && { kid }) }] } as unknown as Jwks;
}

test.each(["RS256", "PS512", "ES256", "ES384", "ES512", "EdDSA"])(
  "%s: by the issuer's published key, with or without its id",
  async (alg) => {
    const pair = await generateKeyPair(alg);
    const other = await generateKeyPair(alg);
    const named = await published(pair.publicKey, alg, "now");
    const issuer = keysWith({
      secretKey: null,
      jwks: { keys: [...named.keys, ...(await published(other.publicKey, alg, "next")).keys] },
    });
    expect(await reasonFor(await token({}, pair.privateKey, { alg, kid: "now" }), issuer)).toBe("good");
    expect(await reasonFor(await token({}, other.privateKey, { alg }), issuer)).toBe("good");
    expect(await reasonFor(await token({}, other.privateKey, { alg, kid: "now" }), issuer)).toContain("not signed");
  },
);

test("the previous secret stays valid until it is removed", async () => {
  const old = await token({}, KEY);
  const next = "the secret that takes the place of the first";
  expect(await reasonFor(old, keysWith({ secretKey: next }))).toContain("not signed");
  expect(await reasonFor(old, keysWith({ secretKey: next, previousSecretKeys: [KEY] }))).toBe("good");
  const security = { secretKey: null, previousSecretKeys: [], jwks: null, jwksUrl: null, oidc: null };
  const bound = tokenKeysOf(security, { JWT_SECRET_KEY: next, JWT_SECRET_KEY_PREVIOUS: `${KEY}\n` });
  expect(await reasonFor(old, bound)).toBe("good");
  expect(await reasonFor(await token({}, next), bound)).toBe("good");
  expect(bound.secrets.map(({ length }) => length)).not.toContain(0);
});

test("a signing key works with or without a trailing line break, at the signer and at the verifier", async () => {
  const security = { previousSecretKeys: [], jwks: null, jwksUrl: null, oidc: null };
  for (const saved of [KEY, `${KEY}\n`, `${KEY}\r\n`, ` "${KEY}"`]) {
    const bound = tokenKeysOf({ ...security, secretKey: null }, { JWT_SECRET_KEY: saved });
    for (const signed of [KEY, `${KEY}\n`, saved]) expect(await reasonFor(await token({}, signed), bound)).toBe("good");
    expect(await reasonFor(await token({}, `${KEY}x`), bound)).toContain("not signed");
  }
  const twoLines = "a key of two lines\nas openssl prints it";
  const before = tokenKeysOf({ ...security, secretKey: KEY }, { JWT_SECRET_KEY_PREVIOUS: twoLines });
  expect(await reasonFor(await token({}, twoLines), before)).toBe("good");
});

test("an issuer's keys are cached, refetched for a new key, and kept during an outage", async () => {
  vi.useFakeTimers({ toFake: ["Date"] });
  vi.spyOn(console, "warn").mockReturnValue();
  const first = await generateKeyPair("ES256");
  const second = await generateKeyPair("ES256");
  let answer: Jwks | null = await published(first.publicKey, "ES256", "1");
  const fetched = vi.spyOn(globalThis, "fetch").mockImplementation(async () => {
    if (answer === null) throw new Error("connect: Connection refused");
    return Response.json(answer);
  });
  const issuer = keysWith({ secretKey: null, jwksUrl: "https://issuer.example/keys" });
  const judged = async (pair: typeof first, kid: string) =>
    reasonFor(await token({ jti: String(Math.random()) }, pair.privateKey, { alg: "ES256", kid }), issuer);
  const pass = (seconds: number) => vi.setSystemTime(Date.now() + seconds * 1_000);

  for (let i = 0; i < 3; i++) expect(await judged(first, "1")).toBe("good");
  expect(fetched).toHaveBeenCalledTimes(1);
  // Invented key ids must not cause further requests to the issuer.
  for (let i = 0; i < 3; i++) expect(await judged(second, "2")).toContain("not signed");
  expect(fetched).toHaveBeenCalledTimes(1);
  answer = { keys: [...answer.keys, ...(await published(second.publicKey, "ES256", "2")).keys] };
  pass(31);
  expect(await judged(second, "2")).toBe("good");
  expect(fetched).toHaveBeenCalledTimes(2);

  answer = null;
  pass(3_600);
  for (let i = 0; i < 3; i++) expect(await judged(first, "1")).toBe("good");
  expect(fetched).toHaveBeenCalledTimes(3);
  // Once the issuer is back, a withdrawn key stops working.
  answer = await published(second.publicKey, "ES256", "2");
  pass(31);
  expect(await judged(first, "1")).toContain("not signed");
  expect(await judged(second, "2")).toBe("good");
});

test("a token that was already verified stops working soon after its issuer withdraws the signing key", async () => {
  vi.useFakeTimers({ toFake: ["Date"] });
  const before = await generateKeyPair("ES256");
  const after = await generateKeyPair("ES256");
  let answer = await published(before.publicKey, "ES256", "1");
  vi.spyOn(globalThis, "fetch").mockImplementation(async () => Response.json(answer));
  const issuer = keysWith({ secretKey: null, jwksUrl: "https://issuer.example/keys" });
  const jwt = await token({}, before.privateKey, { alg: "ES256", kid: "1" });
  expect(await reasonFor(jwt, issuer)).toBe("good");
  answer = await published(after.publicKey, "ES256", "2");
  vi.setSystemTime(Date.now() + 601_000);
  expect(await reasonFor(jwt, issuer)).toContain("not signed");
});

test("a token cannot be verified until its issuer's keys have been fetched", async () => {
  vi.spyOn(console, "warn").mockReturnValue();
  const fetched = vi.spyOn(globalThis, "fetch").mockResolvedValue(new Response("down", { status: 502 }));
  const { privateKey } = await generateKeyPair("ES256");
  const issuer = keysWith({ jwksUrl: "https://away.example/keys" });
  const jwt = await token({}, privateKey, { alg: "ES256" });
  for (let i = 0; i < 3; i++) expect(await identify(jwt, issuer, rules)).toMatchObject({ ok: false, isAway: true });
  expect(fetched).toHaveBeenCalledTimes(1);
  expect(await reasonFor(await token({}), issuer)).toBe("good");
});
