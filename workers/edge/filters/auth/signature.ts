/**
 * Verifies token signatures. Each kind of key accepts only its own algorithms (RFC 8725 §3.1, §3.2). A refusal names
 * its cause, but only from facts that the sender can read in the token or that the issuer publishes.
 */
import {
  decodeJwt,
  decodeProtectedHeader,
  errors,
  type JWTPayload,
  type JWTVerifyGetKey,
  jwtVerify,
  type ProtectedHeaderParameters,
} from "jose";
import { PUBLIC_KEY_ALGORITHMS } from "../../../../hub-core/base/config/index.ts";
import { isIssuer } from "../../../../hub-core/base/network/oidc.ts";
import type { TokenKeys } from "./token-keys.ts";

/** Accepted `typ` headers. This keeps out tokens for other purposes, such as peer tokens (RFC 8725 §3.11). */
const TYPES = ["jwt", "at+jwt"];
/** Disables jose's time checks. user-token.ts applies its own. */
const SKIP_TIME_CHECKS = { clockTolerance: Number.MAX_SAFE_INTEGER };
const NOT_SIGNED = "the token is not signed by this federation or its issuer";

export type Signer = "secret" | "issuer" | "provider";

export interface Signed {
  readonly claims: JWTPayload;
  readonly signer: Signer;
}

/** Returns the token's claims, or the reason why no key verifies it. */
export async function verifySignature(token: string, keys: TokenKeys): Promise<Signed | string> {
  if (token.split(".").length === 5) return "the token is encrypted (JWE). Have its issuer only sign it";
  try {
    const header = decodeProtectedHeader(token);
    const { iss } = decodeJwt(token);
    const fault = headerFault(header);
    if (fault !== null) return fault;
    if (header.alg === "HS256") return await bySecret(token, keys.secrets);
    const { issuer, provider } = keys;
    if (provider && isIssuer(iss, provider.config))
      return await byPublicKey(token, (await provider.discover()).keys, "provider");
    if (issuer) return await byPublicKey(token, issuer, "issuer");
    if (provider) return `the token is from another issuer (iss) than ${provider.config.issuer}`;
    return `${NOT_SIGNED}: it needs a public key, and none of oidc, jwks_url and jwks is configured`;
  } catch (error) {
    // The jose library throws TypeError for a malformed token.
    if (!(error instanceof errors.JOSEError || error instanceof TypeError)) throw error;
    return "the token is not a well-formed JWT. It may be incomplete, or an opaque access token";
  }
}

function headerFault({ alg, typ = "JWT", crit, nonce }: ProtectedHeaderParameters): string | null {
  if (alg !== "HS256" && !PUBLIC_KEY_ALGORITHMS.includes(String(alg)))
    return `the token's algorithm ${quoted(alg)} is not supported. Use HS256, ${PUBLIC_KEY_ALGORITHMS.join(", ")}`;
  if (!TYPES.includes(typ.toLowerCase().replace(/^application\//, "")))
    return `the token's type ${quoted(typ)} is for another purpose. Expected JWT or at+jwt`;
  if (crit !== undefined) return "the token requires an extension (crit) that is not supported";
  if (nonce !== undefined)
    return "the token is for Microsoft Graph, which alone can verify it. Request a scope of your own application";
  return null;
}

/** Messages reach terminals and logs, so they repeat only a short and plain value. */
function quoted(value: unknown): string {
  return typeof value === "string" && /^[\w+/.-]{1,64}$/.test(value) ? `"${value}"` : "(unreadable)";
}

async function bySecret(token: string, secrets: readonly Uint8Array[]): Promise<Signed | string> {
  for (const secret of secrets) {
    const claims = await unless(jwtVerify(token, secret, { algorithms: ["HS256"], ...SKIP_TIME_CHECKS }));
    if (claims) return { claims, signer: "secret" };
  }
  return NOT_SIGNED;
}

/** Verifies with the key named by `kid`, or tries every matching key if there is no `kid`. */
async function byPublicKey(token: string, keys: JWTVerifyGetKey, signer: Signer): Promise<Signed | string> {
  const options = { algorithms: [...PUBLIC_KEY_ALGORITHMS], ...SKIP_TIME_CHECKS };
  try {
    const claims = await unless(jwtVerify(token, keys, options));
    return claims ? { claims, signer } : NOT_SIGNED;
  } catch (error) {
    if (error instanceof errors.JWKSNoMatchingKey)
      return `${NOT_SIGNED}: the issuer has published no key with its id (kid) and algorithm`;
    // The jose library throws TypeError for a key that it does not accept, such as an RSA key of 1,024 bits.
    if (error instanceof TypeError) return `the issuer's key cannot be used: ${error.message}`;
    if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error;
    for await (const key of error) {
      const claims = await unless(jwtVerify(token, key, options));
      if (claims) return { claims, signer };
    }
    return NOT_SIGNED;
  }
}

/** Returns the claims, or null if the signature does not match this key. */
async function unless(verified: ReturnType<typeof jwtVerify>): Promise<JWTPayload | null> {
  try {
    return (await verified).payload;
  } catch (error) {
    if (error instanceof errors.JWSSignatureVerificationFailed) return null;
    throw error;
  }
}
