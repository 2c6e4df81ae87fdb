/** Decides whether the token of a registration or a heartbeat is noted in the cluster's record (NOTIFY-10). */
import { isTunnelled } from "../common/endpoint-address.ts";
import { hash32 } from "../common/random.ts";
import { expiringFrom } from "../common/token-expiry.ts";
import type { Millis } from "../common/types.ts";
import type { ClusterRecord } from "../wire/catalog.ts";

export interface UsedToken {
  readonly subject: string;
  readonly role: string | null;
  readonly tokenId: string | null;
  readonly issuedAt: Millis | null;
  readonly expiresAt?: Millis;
}

export function expiringTokenOf(record: ClusterRecord, used: UsedToken, now: Millis): ClusterRecord["expiringToken"] {
  const { subject, role, tokenId, issuedAt, expiresAt } = used;
  if (expiresAt === undefined || now < expiringFrom(issuedAt, expiresAt)) return null;
  // A cluster that a person has registered once outlives that person's token.
  if (role !== "agent" && record.ttlMs === null && !isTunnelled(record)) return null;
  return { fingerprint: hash32(tokenId ?? subject) >>> 0, expiresAt: Math.floor(expiresAt) };
}
