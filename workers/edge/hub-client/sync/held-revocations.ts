/** The isolate's copy of the token revocations, and the lease under which it may rely on that copy (ROUTE-82). */
import { REVOCATION_LEASE_MS } from "../../../../hub-core/base/time/edge-pace.ts";
import type { Millis } from "../../../../hub-core/base/types.ts";
import { type AnswerTo, type Caller, Revocations } from "../../../../hub-core/hub/index.ts";

/**
 * - `valid`, `revoked`: the edge may answer alone.
 * - `unnamed`: no revocation names the token, but the hub has granted no lease.
 * - `named`: a revocation names the token, but the hub has granted no lease. It is refused unless a hub accepts it.
 * - `unknown`: only a hub can tell.
 */
export type Verdict = "valid" | "revoked" | "unnamed" | "named" | "unknown";

interface List {
  readonly digest: number;
  readonly revocations: Revocations;
  /** False for the list of an older hub, which also names the tokens that a subject has got since its revocation. */
  readonly isExact: boolean;
}

/** One call to a hub. */
export interface ListUpdate {
  readonly revokedDigest: number | null;
  apply(answer: Pick<AnswerTo<"edge-sync">, "revoked" | "leased">): void;
}

export class HeldRevocations {
  #list: List | null = null;
  #isLeased = false;
  /** The start of the call that last confirmed the list. Its answer may have taken any time to arrive. */
  #askedAt: Millis = -Infinity;
  /** Counts the steps of the clock. The start of an earlier call cannot be compared with today's times. */
  #epoch = 0;

  /** Whether the latest answer of a hub granted a lease, even if that has ended since. */
  get isLeased(): boolean {
    return this.#isLeased;
  }

  /** Whether a call to a hub is needed, and could bring a lease. */
  isDue(now: Millis): boolean {
    return this.#list === null || (this.#isLeased && now >= this.#askedAt + REVOCATION_LEASE_MS);
  }

  endLease(): void {
    this.#epoch += 1;
    this.#askedAt = -Infinity;
  }

  /** Ignores the age of the list, because an edge that has tried in vain to renew it goes on answering. */
  verdict(caller: Caller, now: Millis): Verdict {
    if (!isRevocable(caller)) return "valid";
    if (this.#list === null) return "unknown";
    const isNamed = this.#list.revocations.refusal(caller, now) !== null;
    if (this.#isLeased) return isNamed ? "revoked" : "valid";
    return isNamed ? (this.#list.isExact ? "named" : "unknown") : "unnamed";
  }

  /** Answers can arrive in any order. One without a list confirms the list that the isolate had when it asked. */
  beginUpdate(askedAt: Millis): ListUpdate {
    const [before, epoch] = [this.#list, this.#epoch];
    return {
      revokedDigest: before?.digest ?? null,
      apply: ({ revoked, leased = false }) => {
        if (epoch !== this.#epoch || askedAt < this.#askedAt) return;
        this.#list = revoked
          ? { digest: revoked.digest, revocations: Revocations.from(revoked), isExact: revoked.times !== undefined }
          : before;
        this.#isLeased = leased;
        this.#askedAt = askedAt;
      },
    };
  }
}

/** A revocation names a subject or a token's id, so it cannot concern a caller who has neither. */
export function isRevocable({ subject, tokenId }: Caller): boolean {
  return subject !== "" || tokenId !== null;
}
