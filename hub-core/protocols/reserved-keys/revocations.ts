/** Revoked tokens, identified either by token id or by subject and issue time. */
import type { Caller } from "../../base/caller.ts";
import { comparedName } from "../../base/input/token-name.ts";
import { type Reply, refused } from "../../base/problem.ts";
import { hash32 } from "../../base/random.ts";
import type { Millis } from "../../base/types.ts";
import { REVOKED_SUBJECTS, REVOKED_TOKENS } from "./keys.ts";
import type { Revocation } from "./values.ts";

/** Further revocations are refused. At that scale, rotate the signing key instead. */
export const MAX_REVOCATIONS = 1_000;

export const TOKEN_REVOKED = refused(401, "token_revoked", "this token was revoked: ask for another one");

/** When a revocation ends, and the latest issue time that it covers. */
type Times = readonly [until: Millis, issuedUntil: Millis];

/** All revocations in force, with which an edge checks tokens itself. */
export interface RevokedKeys {
  readonly digest: number;
  readonly keys: readonly string[];
  /** In the order of `keys`. */
  readonly times: readonly Times[];
}

export class Revocations {
  readonly #tokens = new Map<string, Millis>();
  readonly #subjects = new Map<string, { readonly issuedUntil: Millis; readonly until: Millis }>();
  readonly #keys = new Map<string, Times>();
  /** By the key with its `comparedName`. Several spellings of one name can be revoked. */
  readonly #compared = new Map<string, Times[]>();
  #nextExpiry: Millis = Number.POSITIVE_INFINITY;
  #listed: { readonly revoked: RevokedKeys; readonly until: Millis } | null = null;
  #fingerprint = 0;

  /** An edge's copy. */
  static from({ keys, times }: RevokedKeys): Revocations {
    const copy = new Revocations();
    for (const [at, key] of keys.entries()) copy.#add(key, times[at] as Times);
    return copy;
  }

  /** Unlike the digest of the list, this does not change when a revocation expires. It is 0 without revocations. */
  get fingerprint(): number {
    return this.#fingerprint;
  }

  /** Omits expired revocations. */
  listed(now: Millis): RevokedKeys {
    if (this.#listed === null || now >= this.#listed.until) {
      const inForce = [...this.#keys].filter(([, [until]]) => until > now);
      const keys = inForce.map(([key]) => key);
      const times = inForce.map(([, each]) => each);
      const until = Math.min(...times.map(([at]) => at));
      this.#listed = { revoked: { digest: hash32(JSON.stringify(inForce)), keys, times }, until };
    }
    return this.#listed.revoked;
  }

  get size(): number {
    return this.#keys.size;
  }

  has(key: string): boolean {
    return this.#keys.has(key);
  }

  follow(decided: readonly (readonly [key: string, revocation: Revocation])[]): void {
    for (const known of [this.#tokens, this.#subjects, this.#keys, this.#compared]) known.clear();
    for (const [key, revocation] of decided) this.#add(key, timesOf(revocation));
    this.#listed = null;
    this.#fingerprint = this.size === 0 ? 0 : hash32(JSON.stringify([...this.#tokens, ...this.#subjects]));
    this.#nextExpiry = Math.min(...Array.from(this.#keys.values(), ([until]) => until));
  }

  #add(key: string, times: Times): void {
    const [until, issuedUntil] = times;
    this.#keys.set(key, times);
    const prefix = key.startsWith(REVOKED_TOKENS) ? REVOKED_TOKENS : REVOKED_SUBJECTS;
    const name = key.slice(prefix.length);
    const compared = prefix + comparedName(name);
    this.#compared.getOrInsert(compared, []).push(times);
    if (prefix === REVOKED_TOKENS) this.#tokens.set(name, until);
    else this.#subjects.set(name, { issuedUntil, until });
  }

  /** Returns 401 `token_revoked` or null. A token without `iat` counts as issued before the revocation. */
  refusal({ subject, tokenId, issuedAt }: Caller, now: Millis): Reply<never> | null {
    if (this.#keys.size === 0) return null;
    const inForce = (prefix: string, name: string): Times[] =>
      this.#compared.get(prefix + comparedName(name))?.filter(([until]) => until > now) ?? [];
    const bySubject = inForce(REVOKED_SUBJECTS, subject).some(([, issuedUntil]) => (issuedAt ?? 0) <= issuedUntil);
    const byId = tokenId !== null && inForce(REVOKED_TOKENS, tokenId).length > 0;
    return bySubject || byId ? TOKEN_REVOKED : null;
  }

  /**
   * Returns the keys of expired revocations, but only when their space is needed. The clock may be ahead, and the tokens
   * would be valid again after its correction.
   */
  expired(now: Millis): readonly string[] {
    if (this.#nextExpiry > now || this.size <= MAX_REVOCATIONS / 2) return [];
    return [...this.#keys].filter(([, [until]]) => until <= now).map(([key]) => key);
  }
}

function timesOf({ expires_at, issued_before_at = expires_at }: Revocation): Times {
  return [Date.parse(expires_at), Date.parse(issued_before_at)];
}
