/** Decides whether the token of a registration or a heartbeat is noted in the cluster's record (NOTIFY-10). */
import { isTunnelled } from "../../../base/network/endpoint-address.ts";
import { hash32 } from "../../../base/random.ts";
import { expiringFrom } from "../../../base/time/token-expiry.ts";
import type { Millis } from "../../../base/types.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";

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
