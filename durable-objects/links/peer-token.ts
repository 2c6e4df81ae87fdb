/**
 * Mutual authentication of hubs with short-lived tokens, signed with the federation's key and bound to one sender and
 * one receiver. The dialler sends its token in `Authorization`. The token in the 101 response refers to the dialler's
 * token, so neither can be reused for another dial.
 */
import { errors, type JWTPayload, SignJWT } from "jose";
import type { PeerRefusal } from "../../hub-core/base/telemetry/peer-refusal.ts";
import { type HubId, type Millis, type RegionId, TIERS, type Tier } from "../../hub-core/base/types.ts";
import type { PeerProof } from "../../hub-core/hub/contract.ts";
import { FederationKeys } from "../../lib/http/federation-keys.ts";

export const PEER_TOKEN_HEADER = "x-mpreg-peer-token";
const LIFETIME_SECONDS = 60;
/** Clocks of different regions may differ by this much. */
const CLOCK_TOLERANCE_SECONDS = 10;
const MAX_PEER_TOKEN_BYTES = 4_096;

export interface PeerClaims extends PeerProof {
  readonly from: HubId;
  readonly to: HubId;
  readonly jti: string;
  /** Expiry plus clock tolerance. The replay guard must remember the token until then. */
  readonly acceptableUntil: Millis;
  /** The `jti` of the token that this one answers. */
  readonly answers: string | null;
}

export type Verified =
  { readonly ok: true; readonly claims: PeerClaims } | { readonly ok: false; readonly reason: PeerRefusal };

export interface PeerTokensOptions {
  readonly federation: string;
  /** Signing keys, newest first. See `FederationKeys`. */
  readonly keys: readonly string[];
  readonly self: HubId;
  readonly region: RegionId;
  readonly tier: Tier;
  /** Looks up a hub's region and tier in the federation file. */
  readonly named?: (hub: HubId) => { readonly region: RegionId; readonly tier: Tier } | undefined;
}

export interface IssuedToken {
  readonly token: string;
  readonly jti: string;
}

export class PeerTokens {
  readonly #options: PeerTokensOptions;
  readonly #keys: FederationKeys;

  constructor(options: PeerTokensOptions) {
    this.#options = options;
    this.#keys = new FederationKeys(options.keys);
  }

  /** Signs a peer token for the hub `to`. The accepting side passes the `jti` of the dialler's token as `answers`. */
  async issue(to: HubId, jti: string, now: Millis, answers?: string): Promise<IssuedToken> {
    const issuedAt = Math.floor(now / 1_000);
    const { self, region, tier, federation } = this.#options;
    const token = await this.#keys.sign(
      new SignJWT(answers === undefined ? { region, tier } : { region, tier, answers })
        .setProtectedHeader({ alg: "HS256", typ: "JWT" })
        .setIssuer(federation)
        .setSubject(self)
        .setAudience(to)
        .setJti(jti)
        .setIssuedAt(issuedAt)
        .setExpirationTime(issuedAt + LIFETIME_SECONDS),
    );
    return { token, jti };
  }

  /** Checks the signature, issuer, audience and age, and that the peer's region and tier match the federation file. */
  async verify(token: string, now: Millis): Promise<Verified> {
    if (token.length > MAX_PEER_TOKEN_BYTES) return refused("unauthenticated");
    try {
      const payload = await this.#keys.verify(token, {
        issuer: this.#options.federation,
        audience: this.#options.self,
        requiredClaims: ["sub", "jti", "iat", "exp", "region"],
        maxTokenAge: LIFETIME_SECONDS,
        clockTolerance: CLOCK_TOLERANCE_SECONDS,
        currentDate: new Date(now),
      });
      return this.#checkClaims(payload);
    } catch (error) {
      if (error instanceof errors.JOSEError) return refused(reasonOf(error));
      throw error;
    }
  }

  #checkClaims({ sub, jti, exp, region, tier, answers }: JWTPayload): Verified {
    const { self, named } = this.#options;
    if (!sub || !jti || exp === undefined || typeof region !== "string") return refused("unauthenticated");
    if (sub === self) return refused("wrong_hub");
    if (!isTier(tier)) return refused("unknown_tier");
    const known = named?.(sub);
    if (known && known.region !== region) return refused("wrong_region");
    if (known && known.tier !== tier) return refused("wrong_tier");
    const acceptableUntil = (exp + CLOCK_TOLERANCE_SECONDS) * 1_000;
    const answeredJti = typeof answers === "string" ? answers : null;
    return { ok: true, claims: { from: sub, to: self, region, tier, jti, acceptableUntil, answers: answeredJti } };
  }
}

function refused(reason: PeerRefusal): Verified {
  return { ok: false, reason };
}

function isTier(claim: unknown): claim is Tier {
  return TIERS.some((tier) => tier === claim);
}

/** Only tokens with a valid signature get a specific refusal reason. */
function reasonOf(error: errors.JOSEError): PeerRefusal {
  if (error instanceof errors.JWTExpired) return "expired";
  if (!(error instanceof errors.JWTClaimValidationFailed)) return "unauthenticated";
  if (error.claim === "iss") return "wrong_federation";
  return error.claim === "aud" ? "wrong_hub" : "unauthenticated";
}
