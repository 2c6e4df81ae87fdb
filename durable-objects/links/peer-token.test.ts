import { SignJWT } from "jose";
import { describe, expect, test } from "vitest";
import type { PeerRefusal } from "../../hub-core/base/telemetry/peer-refusal.ts";
import { bearerToken } from "../../lib/http/bearer-token.ts";
import { PeerTokens, type Verified } from "./peer-token.ts";

const KEY = "a key that only the hubs of one federation know";
const NOW = Date.UTC(2026, 0, 1);

const OHIO = { federation: "planet", self: "hub-ohio", region: "us-east", tier: "regional" } as const;
const PARIS = { federation: "planet", self: "hub-paris", region: "eu-west", tier: "regional" } as const;
const ohio = new PeerTokens({ ...OHIO, keys: [KEY] });
const paris = new PeerTokens({ ...PARIS, keys: [KEY] });

test("a peer token proves id, region and tier for one minute", async () => {
  const { token, jti } = await ohio.issue("hub-paris", "jti-1", NOW);
  expect(await paris.verify(token, NOW + 59_000)).toMatchObject({
    ok: true,
    claims: { from: "hub-ohio", region: "us-east", tier: "regional", jti, answers: null },
  });
  expect(await paris.verify(token, NOW + 71_000)).toEqual({ ok: false, reason: "expired" });
});

test("a token is good for the hub it names and for no other", async () => {
  const { token } = await ohio.issue("hub-paris", "jti-1", NOW);
  const tokyo = new PeerTokens({ ...PARIS, keys: [KEY], self: "hub-tokyo" });
  expect(await tokyo.verify(token, NOW)).toEqual({ ok: false, reason: "wrong_hub" });
  expect(await ohio.verify(token, NOW)).toEqual({ ok: false, reason: "wrong_hub" });
});

test("the acceptor's proof names the token that it answers", async () => {
  const { jti } = await ohio.issue("hub-paris", "jti-1", NOW);
  const proof = await paris.issue("hub-ohio", "jti-2", NOW, jti);
  expect(await ohio.verify(proof.token, NOW)).toMatchObject({ claims: { from: "hub-paris", answers: "jti-1" } });
});

test("clocks may differ by ten seconds either way", async () => {
  const { token } = await ohio.issue("hub-paris", "jti-1", NOW + 9_000);
  expect((await paris.verify(token, NOW)).ok).toBe(true);
  const early = await ohio.issue("hub-paris", "jti-1", NOW + 15_000);
  expect((await paris.verify(early.token, NOW)).ok).toBe(false);
});

describe("refused", () => {
  const claims = { region: "us-east", tier: "regional" };
  const signed = (change: (jwt: SignJWT) => SignJWT, key = KEY, alg = "HS256") => {
    const seconds = NOW / 1_000;
    const jwt = new SignJWT(claims)
      .setProtectedHeader({ alg })
      .setIssuer("planet")
      .setSubject("hub-ohio")
      .setAudience("hub-paris")
      .setJti("jti-1")
      .setIssuedAt(seconds)
      .setExpirationTime(seconds + 60);
    return change(jwt).sign(new TextEncoder().encode(key));
  };

  test("nothing, when all is well: the cases below differ in one thing each", async () => {
    expect((await paris.verify(await signed((jwt) => jwt), NOW)).ok).toBe(true);
  });

  test.each<[string, PeerRefusal, (jwt: SignJWT) => SignJWT, string?, string?]>([
    ["another federation", "wrong_federation", (jwt) => jwt.setIssuer("elsewhere")],
    ["another key", "unauthenticated", (jwt) => jwt, "another key that nobody here has ever seen"],
    ["another algorithm", "unauthenticated", (jwt) => jwt, KEY.padEnd(64, "x"), "HS512"],
    [
      "a life of an hour",
      "expired",
      (jwt) => jwt.setIssuedAt(NOW / 1_000 - 1_800).setExpirationTime(NOW / 1_000 + 1_800),
    ],
    ["oneself", "wrong_hub", (jwt) => jwt.setSubject("hub-paris")],
    ["an empty subject", "unauthenticated", (jwt) => jwt.setSubject("")],
  ])("%s: %s", async (_, reason, change, key, alg) => {
    expect(await paris.verify(await signed(change, key, alg), NOW)).toEqual({ ok: false, reason });
  });

  test("a token without a signature (alg: none) is refused, whatever its claims are", async () => {
    const [, payload] = (await signed((jwt) => jwt)).split(".");
    for (const alg of ["none", "None", "HS256"]) {
      const header = btoa(JSON.stringify({ alg })).replace(/=+$/, "");
      const verified = await paris.verify(`${header}.${payload}.`, NOW);
      expect(verified).toEqual({ ok: false, reason: "unauthenticated" });
    }
  });

  test("a token with the wrong region, the wrong tier or an unknown tier", async () => {
    const named = (hub: string) =>
      hub === "hub-ohio" ? ({ region: "us-east", tier: "regional" } as const) : undefined;
    const informed = new PeerTokens({ ...PARIS, keys: [KEY], named });
    const said = async (change: object): Promise<Verified> => {
      const liar = new PeerTokens({ ...OHIO, keys: [KEY], ...change });
      return informed.verify((await liar.issue("hub-paris", "jti-1", NOW)).token, NOW);
    };
    expect((await said({})).ok).toBe(true);
    expect(await said({ region: "ap-south" })).toEqual({ ok: false, reason: "wrong_region" });
    expect(await said({ tier: "global" })).toEqual({ ok: false, reason: "wrong_tier" });
    expect(await said({ tier: "galactic" })).toEqual({ ok: false, reason: "unknown_tier" });
    expect((await said({ self: "hub-of-no-file", region: "ap-south" })).ok).toBe(true);
  });

  test.each(["", "~", "garbage", "a.b.c", "~".repeat(4_000), "x".repeat(100_000)])(
    "text that is not a token",
    async (token) => {
      expect(await paris.verify(token, NOW)).toEqual({ ok: false, reason: "unauthenticated" });
    },
  );

  test("every token, if the hub has no key", async () => {
    const keyless = new PeerTokens({ ...PARIS, keys: [] });
    for (const token of [await signed((jwt) => jwt), (await keyless.issue("hub-paris", "jti-1", NOW)).token]) {
      expect(await keyless.verify(token, NOW)).toEqual({ ok: false, reason: "unauthenticated" });
    }
  });
});

test("during a key rotation, hubs with a key in common accept each other's tokens", async () => {
  const NEXT = "the key that takes its place, known to nobody else";
  const steps = { before: [KEY], during: [NEXT, KEY], after: [NEXT] };
  const good = async (by: readonly string[], to: readonly string[]): Promise<boolean> => {
    const { token } = await new PeerTokens({ ...OHIO, keys: by }).issue("hub-paris", "jti-1", NOW);
    return (await new PeerTokens({ ...PARIS, keys: to }).verify(token, NOW)).ok;
  };
  const { before, during, after } = steps;
  for (const [one, other] of [
    [before, during],
    [during, during],
    [during, after],
  ] as const) {
    expect([await good(one, other), await good(other, one)]).toEqual([true, true]);
  }
  expect([await good(before, after), await good(after, before)]).toEqual([false, false]);
});

test("a bearer token is read from its header, whatever the case of the scheme", () => {
  expect(bearerToken("bearer abc.def")).toBe("abc.def");
  expect(bearerToken("Basic abc")).toBeNull();
  expect(bearerToken("Bearer")).toBeNull();
  expect(bearerToken(null)).toBeNull();
});
