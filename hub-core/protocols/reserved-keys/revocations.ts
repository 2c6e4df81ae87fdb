/** Revoked tokens, identified either by token id or by subject and issue time. */
import type { Caller } from "../../base/caller.ts";
import { type Reply, refused } from "../../base/problem.ts";
import { hash32 } from "../../base/random.ts";
import type { Millis } from "../../base/types.ts";
import type { Decided } from "./decided-keys.ts";
import { REVOKED_SUBJECTS, REVOKED_TOKENS, type Revocation, revocation } from "./keys.ts";

/** Further revocations are refused. At that scale, rotate the signing key instead. */
export const MAX_REVOCATIONS = 1_000;

/** The keys of all revocations. An edge can accept a token that none of them names without asking a hub. */
export interface RevokedKeys {
  readonly digest: number;
  readonly keys: readonly string[];
}

export class Revocations {
  readonly #tokens = new Map<string, Millis>();
  readonly #subjects = new Map<string, { readonly issuedUntil: Millis; readonly until: Millis }>();
  readonly #keys = new Map<string, Millis>();
  #nextExpiry: Millis = Number.POSITIVE_INFINITY;
  #listed: { readonly revoked: RevokedKeys; readonly until: Millis } | null = null;
  #fingerprint = 0;

  /** Unlike the digest of the keys, this also changes when a subject is revoked again. It is 0 without revocations. */
  get fingerprint(): number {
    return this.#fingerprint;
  }

  /** Omits expired revocations, so that their subjects need no request to a hub. */
  listed(now: Millis): RevokedKeys {
    if (this.#listed === null || now >= this.#listed.until) {
      const inForce = [...this.#keys].filter(([, until]) => until > now);
      const keys = inForce.map(([key]) => key);
      const until = Math.min(...inForce.map(([, at]) => at));
      this.#listed = { revoked: { digest: hash32(JSON.stringify(keys)), keys }, until };
    }
    return this.#listed.revoked;
  }

  get size(): number {
    return this.#keys.size;
  }

  has(key: string): boolean {
    return this.#keys.has(key);
  }

  follow(decided: readonly Decided[]): void {
    for (const known of [this.#tokens, this.#subjects, this.#keys]) known.clear();
    for (const { key, value } of decided) {
      const parsed = isRevocation(key) ? revocation.safeParse(value) : null;
      if (parsed?.success) this.#add(key, parsed.data);
    }
    this.#listed = null;
    this.#fingerprint = this.size === 0 ? 0 : hash32(JSON.stringify([...this.#tokens, ...this.#subjects]));
    this.#nextExpiry = Math.min(...this.#keys.values());
  }

  #add(key: string, { expires_at, issued_before_at }: Revocation): void {
    const until = Date.parse(expires_at);
    this.#keys.set(key, until);
    if (key.startsWith(REVOKED_TOKENS)) this.#tokens.set(key.slice(REVOKED_TOKENS.length), until);
    else {
      const issuedUntil = issued_before_at === undefined ? until : Date.parse(issued_before_at);
      this.#subjects.set(key.slice(REVOKED_SUBJECTS.length), { issuedUntil, until });
    }
  }

  /** Returns 401 `token_revoked` or null. A token without `iat` counts as issued before the revocation. */
  refusal({ subject, tokenId, issuedAt }: Caller, now: Millis): Reply<never> | null {
    if (this.#keys.size === 0) return null;
    const ofSubject = this.#subjects.get(subject);
    const bySubject = ofSubject && ofSubject.until > now && (issuedAt ?? 0) <= ofSubject.issuedUntil;
    const byId = tokenId !== null && (this.#tokens.get(tokenId) ?? 0) > now;
    if (!bySubject && !byId) return null;
    return refused(401, "token_revoked", "this token was revoked: ask for another one");
  }

  /**
   * Returns the keys of expired revocations, but only when their space is needed. The clock may be ahead, and the tokens
   * would be valid again after its correction.
   */
  expired(now: Millis): readonly string[] {
    if (this.#nextExpiry > now || this.size <= MAX_REVOCATIONS / 2) return [];
    return [...this.#keys].filter(([, until]) => until <= now).map(([key]) => key);
  }
}

export function isRevocation(key: string): boolean {
  return key.startsWith(REVOKED_TOKENS) || key.startsWith(REVOKED_SUBJECTS);
}
