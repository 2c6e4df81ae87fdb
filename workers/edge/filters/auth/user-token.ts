/** Validates user tokens (JWT, RFC 7519) as RFC 8725 recommends. */
import type { JWTPayload } from "jose";
import { BoundedMap } from "../../../../hub-core/base/bounded-map.ts";
import type { SecurityConfig } from "../../../../hub-core/base/config/index.ts";
import { namesFault } from "../../../../hub-core/base/namespaces.ts";
import { DEFAULT_AUDIENCE, isForAudience } from "../../../../hub-core/base/network/audience.ts";
import { isForFederation } from "../../../../hub-core/base/network/oidc.ts";
import { DEFAULT_NAMESPACE, type DurationMs, type Millis } from "../../../../hub-core/base/types.ts";
import type { Awaitable } from "../../../base/awaitable.ts";
import { IssuerUnreachable } from "./published-keys.ts";
import { type HeldRole, VERBS, type Verb } from "./roles.ts";
import { type RoleRules, roleOf, whyNoRole } from "./roles-claim.ts";
import { type Signed, verifySignature } from "./signature.ts";
import type { TokenKeys } from "./token-keys.ts";

export interface User {
  readonly ok: true;
  readonly subject: string;
  readonly role: HeldRole | null;
  /** Present if `role` is null. */
  readonly whyNoRole?: string;
  /** Verbs that the token is limited to. Null means all that the role allows. */
  readonly verbs: readonly Verb[] | null;
  /** Namespaces that the token is limited to, each optionally ending in `*`. Null means all. */
  readonly namespaces: readonly string[] | null;
  /** Present if `role` is `agent`. */
  readonly clusters?: readonly string[];
  readonly services?: readonly string[];
  readonly tokenId: string | null;
  readonly issuedAt: Millis | null;
  /** Earlier than the claim `exp` if the configuration allows no such lifetime. A binding has none. */
  readonly expiresAt?: Millis;
}

export type Identified =
  | User
  /** `isAway` means that the issuer is unreachable, so the token could not be checked. */
  | { readonly ok: false; readonly reason: string; readonly isAway?: true };

export type TokenRules = RoleRules &
  Pick<
    SecurityConfig,
    "issuer" | "audience" | "oidc" | "clockToleranceMs" | "rbacEnabled" | "tokenExpiryMs" | "serviceTokenExpiryMs"
  >;

/** Entra ID's tokens reach 12 KiB with 200 groups. All headers of a request together may have 32 KiB. */
const MAX_TOKEN_BYTES = 24_576;
const MAX_NAMESPACES = 64;

/** Size of the verified-token cache. Verifying a signature doubles the cost of a small request. */
const MAX_REMEMBERED = 1_024;
/** A full cache of the largest tokens would take 24 MB, so those may fill only a part of it. */
const LARGE_TOKEN_BYTES = 8_192;
const MAX_REMEMBERED_WITH_LARGE = 256;
/** Cache entries expire so that tokens stop working when the issuer withdraws their key. */
const REMEMBERED_MS: DurationMs = 60_000;

interface Judged {
  readonly who: Identified;
  readonly goodUntil: Millis;
}

/** Verified tokens per key set, oldest first. Every request is still checked for a revocation. */
const remembered = new WeakMap<TokenKeys, BoundedMap<string, Judged>>();

/** Returns no promise for a remembered token, so that a route from the mirror runs in one go. */
export function identify(token: string, keys: TokenKeys, rules: TokenRules): Awaitable<Identified> {
  const before = remembered.get(keys)?.get(token);
  return before && before.goodUntil > Date.now() ? before.who : verify(token, keys, rules);
}

async function verify(token: string, keys: TokenKeys, rules: TokenRules): Promise<Identified> {
  if (keys.secrets.length === 0 && keys.issuer === null && keys.provider === null)
    return { ok: false, reason: "this deployment has no key to check tokens with" };
  if (token.length > MAX_TOKEN_BYTES)
    return {
      ok: false,
      reason: `the token is too long: it has ${token.length} bytes, and the limit is ${MAX_TOKEN_BYTES}`,
    };
  const good = remembered.get(keys) ?? new BoundedMap<string, Judged>(MAX_REMEMBERED);
  remembered.set(keys, good);
  good.delete(token);
  const judged = await judge(token, keys, rules);
  if (judged.who.ok) good.set(token, judged);
  if (judged.who.ok && token.length > LARGE_TOKEN_BYTES) good.trim(MAX_REMEMBERED_WITH_LARGE);
  return judged.who;
}

async function judge(token: string, keys: TokenKeys, rules: TokenRules): Promise<Judged> {
  const refused = (reason: string): Judged => ({ who: { ok: false, reason }, goodUntil: 0 });
  try {
    // Check the signature first, so that a forger learns nothing about the expected claims.
    const signed = await verifySignature(token, keys);
    if (typeof signed === "string") return refused(signed);
    const { claims } = signed;
    const fault = addressFault(signed, rules) ?? timeFault(claims, rules, Date.now()) ?? limitFault(claims);
    if (fault !== null) return refused(fault);
    const role = roleOf(signed, rules);
    const clusters = role === "agent" ? listClaim(claims.clusters) : null;
    const services = clusters && listClaim(claims.services);
    const expected = clusters && namesFault(clusters.concat(services ?? []));
    if (expected) return refused(`the token's clusters and services must be ${expected}`);
    const expiresAt = expiryOf(signed, role, rules, Date.now());
    if (typeof expiresAt === "string") return refused(expiresAt);
    const { sub, jti, iat } = claims;
    const who: User = {
      ok: true,
      subject: sub === undefined ? "" : String(sub),
      role,
      ...(role === null && { whyNoRole: whyNoRole(signed, rules) }),
      verbs: listClaim(claims.verbs) as readonly Verb[] | null,
      namespaces: listClaim(claims.namespaces) ?? (clusters && [DEFAULT_NAMESPACE]),
      ...(clusters && { clusters }),
      ...(services && { services }),
      tokenId: jti === undefined ? null : String(jti),
      issuedAt: iat === undefined ? null : iat * 1_000,
      expiresAt,
    };
    return { who, goodUntil: Math.min(expiresAt, Date.now() + REMEMBERED_MS) };
  } catch (error) {
    if (!(error instanceof IssuerUnreachable)) throw error;
    const reason = `the keys of the token's issuer cannot be fetched now, because ${error.message}`;
    return { who: { ok: false, reason, isAway: true }, goodUntil: 0 };
  }
}

/** Checks that the token is from a trusted issuer, and for this federation. */
function addressFault({ claims, signer }: Signed, { issuer, audience, oidc }: TokenRules): string | null {
  const isOurs = claims.iss === issuer && isForAudience(claims, audience);
  if (signer === "provider" && oidc) {
    // `issuer` and `audience` may name the same provider, for the tokens of programs.
    if (isForFederation(claims, oidc) || (isOurs && audience !== null)) return null;
    return `the token is for another audience (aud) than ${oidc.audience ?? oidc.clientId}`;
  }
  if (claims.iss !== issuer) return `the token is from another issuer (iss) than ${issuer}`;
  if (isOurs) return null;
  if (audience !== null) return `the token is for another audience (aud) than ${audience}`;
  return `the token is for another audience (aud) than ${DEFAULT_AUDIENCE}. If its audience is your name for this federation, set security.authentication.audience to that name`;
}

function timeFault({ exp, nbf, iat }: JWTPayload, { clockToleranceMs }: TokenRules, now: Millis): string | null {
  const isFuture = (time?: number): boolean => time !== undefined && !(Number(time) * 1_000 <= now + clockToleranceMs);
  if (typeof exp !== "number") return "the token never expires: it needs an exp";
  if (exp * 1_000 <= now) return "the token has expired";
  if (isFuture(nbf)) return "the token is not valid yet (nbf)";
  return isFuture(iat) ? "the token was issued in the future (iat)" : null;
}

/**
 * Applies the maximum lifetime, and returns the token's end or the reason to refuse it. A token without `iat` is
 * treated as issued now.
 */
function expiryOf({ claims, signer }: Signed, role: HeldRole | null, rules: TokenRules, now: Millis): Millis | string {
  const { iat, exp = 0 } = claims;
  const longestMs = (isServiceToken(claims, role, rules) ? rules.serviceTokenExpiryMs : null) ?? rules.tokenExpiryMs;
  const lifetimeMs = exp * 1_000 - (iat === undefined ? now : iat * 1_000);
  if (lifetimeMs <= longestMs + (iat === undefined ? rules.clockToleranceMs : 0)) return exp * 1_000;
  const [lifetime, most] = [lifetimeMs, longestMs].map((ms) => Math.ceil(ms / 1_000));
  const allowed = `${longestMs > rules.tokenExpiryMs ? "service_token_expiry" : "token_expiry"} allows ${most} s at most`;
  if (signer === "secret" || iat === undefined) return `the token is valid for ${lifetime} s; ${allowed}`;
  // Providers choose their own lifetimes, up to a day. Their tokens end early instead of being refused.
  const end = iat * 1_000 + longestMs;
  return end > now ? end : `the token was issued ${Math.floor(now / 1_000 - iat)} s ago; ${allowed}`;
}

/** Whether the token may have the longer service lifetime: it must be an agent's, read-only or limited to namespaces. */
function isServiceToken({ namespaces, verbs }: JWTPayload, role: HeldRole | null, rules: TokenRules): boolean {
  if (role === "admin" || !rules.rbacEnabled) return false;
  const spaces = listClaim(namespaces);
  const isLimited = spaces !== null && spaces.length > 0 && !spaces.includes("*");
  return (
    isLimited || role === "agent" || role === "viewer" || listClaim(verbs)?.every((verb) => verb === "read") === true
  );
}

/** Rejects malformed `namespaces` and `verbs` claims, because ignoring them would grant more access. */
function limitFault({ namespaces, verbs }: JWTPayload): string | null {
  const spaces = listClaim(namespaces);
  if (spaces && (spaces.length > MAX_NAMESPACES || !spaces.every((name) => /^[A-Za-z0-9._:@-]{0,128}\*?$/.test(name))))
    return `the token's namespaces must be at most ${MAX_NAMESPACES} names, each optionally ending in *`;
  const known: readonly unknown[] = VERBS;
  if (listClaim(verbs)?.every((verb) => known.includes(verb)) === false)
    return `the token's verbs are not among ${VERBS.join(", ")}`;
  return null;
}

/** Parses a claim that is an array or a separated string, like OAuth's `scope`. Null if the claim is absent. */
function listClaim(claim: unknown): readonly string[] | null {
  if (claim === undefined) return null;
  if (typeof claim === "string") return claim.split(/[\s,]+/).filter((word) => word !== "");
  return Array.isArray(claim) ? claim.map(String) : [String(claim)];
}
