/**
 * A grant is an edge's signed statement that an agent may carry one cluster's traffic. With it, an agent can reconnect
 * while no hub runs.
 */
import { errors, SignJWT } from "jose";
import type { ClusterId, DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { FederationKeys } from "../../../lib/http/federation-keys.ts";

export interface Grant {
  readonly namespace: string;
  readonly clusterId: ClusterId;
  /** The edges that know whether the agent's token is still valid. Empty if authentication is off. */
  readonly edges: readonly string[];
  readonly pingMs: DurationMs;
  readonly grantedAt: Millis;
}

/** Ids of hubs have no space, so a peer token is never a grant. */
const AUDIENCE = "tunnel gateway";

export function signGrant(grant: Grant, expiresAt: Millis, peerKeys: readonly string[]): Promise<string> {
  const token = new SignJWT({ grant }).setProtectedHeader({ alg: "HS256" }).setAudience(AUDIENCE);
  return new FederationKeys(peerKeys).sign(token.setExpirationTime(Math.ceil(expiresAt / 1_000)));
}

/** Returns null if the grant is forged or has expired. */
export async function readGrant(text: string, peerKeys: readonly string[]): Promise<Grant | null> {
  try {
    return (await new FederationKeys(peerKeys).verify(text, { audience: AUDIENCE })).grant as Grant;
  } catch (error) {
    if (error instanceof errors.JOSEError) return null;
    throw error;
  }
}
