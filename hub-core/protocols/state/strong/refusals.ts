/**
 * Error replies for strong keys and leases. Replicas store replies for retries, and evict them by size. A new wording
 * must therefore keep its length, or hubs of two versions could remember different writes.
 */
import { type Reply, refused } from "../../../base/problem.ts";
import type { Fence, KeyValueUsage } from "../../../base/wire/key-values.ts";
import { MAX_LEASE_MS, MIN_LEASE_MS } from "./limits.ts";
import type { StoredKey } from "./stored-key.ts";

export function keyUnknown(key: string): Reply<never> {
  const detail = `There is no key "${key}" in this scope. If it was written in another scope, specify that scope, for example scope=region:{id}.`;
  return refused(404, "key_unknown", detail);
}

export function leaseUnknown(lease: string): Reply<never> {
  return refused(
    404,
    "lease_unknown",
    `There is no lease "${lease}": it has ended, or is in another scope. Create a new one.`,
  );
}

export function leaseExists(lease: string): Reply<never> {
  return refused(409, "lease_exists", `Lease "${lease}" already exists. Renew it, or create another lease.`);
}

export function leaseTtl(ttlMs: number): Reply<never> {
  const detail = `A lease lasts between ${MIN_LEASE_MS} and ${MAX_LEASE_MS} ms, not ${ttlMs}.`;
  return refused(400, "lease_ttl", detail, { min_ms: MIN_LEASE_MS, max_ms: MAX_LEASE_MS });
}

export function versionMismatch(key: string, expected: number, present: StoredKey | undefined): Reply<never> {
  const version = present?.version ?? null;
  const wanted = expected === 0 ? "absent" : `at version ${expected}`;
  const is = version === null ? "is absent" : `has version ${version}`;
  const detail = `"${key}" ${is}, but was expected to be ${wanted}. Read it again before you retry.`;
  return refused(412, "version_mismatch", detail, { key, version });
}

export function fencedOff({ key, token }: Fence, present: StoredKey | undefined): Reply<never> {
  const held = present?.heldSince ?? null;
  const is = held === null ? "is held by nobody" : `is held with fencing token ${held}`;
  const detail = `"${key}" ${is}, but this write has token ${token}. The lock was lost. Acquire it again before you write.`;
  return refused(412, "fenced_off", detail, { key, fencing_token: held });
}

export function prefixChanged(prefix: string, since: number): Reply<never> {
  const detail = `A key under "${prefix}" has changed since revision ${since}, or that revision is not in the history. List the keys again.`;
  return refused(412, "prefix_changed", detail, { prefix });
}

export function keyLocked(key: string): Reply<never> {
  return refused(412, "key_locked", `"${key}" has a lease or a session, but was expected to have none.`, { key });
}

export function notJson(key: string): Reply<never> {
  return refused(400, "invalid_value", `The value for "${key}" is not JSON.`);
}

export function noRoom(what: "key" | "value" | "lease", usage: KeyValueUsage): Reply<never> {
  const otherwise = what === "value" ? "raise limits.max_strong_bytes" : "use eventual keys";
  const detail = `This group's strong state has no room for another ${what}. Delete what is not needed, or ${otherwise}.`;
  return refused(507, "capacity_exhausted", detail, { limits: usage });
}
