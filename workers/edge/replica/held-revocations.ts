/** The isolate's copy of the token revocations, and the lease under which it may rely on that copy (ROUTE-82). */
import { REVOCATION_LEASE_MS } from "../../../hub-core/base/time/edge-pace.ts";
import type { DurationMs, HubId, Millis } from "../../../hub-core/base/types.ts";
import { type AnswerTo, type Caller, Revocations } from "../../../hub-core/hub/index.ts";
import { type AnswerStamp, LAG_MS, leadOf, outlasts, timeBetween } from "../../base/following/order.ts";

/**
 * - `valid`, `revoked`: the edge may answer alone.
 * - `unnamed`: no revocation names the token, but the hub has granted no lease.
 * - `named`: a revocation names the token, but the hub has granted no lease. It is refused unless a hub accepts it.
 * - `unknown`: only a hub can tell.
 */
export type RevocationVerdict = "valid" | "revoked" | "unnamed" | "named" | "unknown";

type Answer = Pick<AnswerTo<"edge-sync">, "revoked" | "leased" | "progress">;
type Keys = NonNullable<Answer["revoked"]>;

interface List {
  readonly keys: Keys;
  readonly revocations: Revocations;
}

/** The answer that knew the most. */
export interface Origin extends AnswerStamp {
  readonly hub: HubId;
}

/** One call to a hub. */
interface ListUpdate {
  readonly revokedDigest: number | null;
  apply(answer: Answer): void;
}

/** No hub has this digest, so each sends its list. */
const MERGED = -1;

export class HeldRevocations {
  #list: List | null = null;
  #origin: Origin | null = null;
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
  verdict(caller: Caller, now: Millis): RevocationVerdict {
    if (!isRevocable(caller)) return "valid";
    if (this.#list === null) return "unknown";
    const isNamed = this.#list.revocations.refusal(caller, now) !== null;
    // A hub that lags would accept a token that only an earlier list names.
    if (isNamed && this.#list.keys.digest === MERGED) return "revoked";
    if (this.#isLeased) return isNamed ? "revoked" : "valid";
    return isNamed ? "named" : "unnamed";
  }

  get askedAt(): Millis {
    return this.#askedAt;
  }

  get origin(): Origin | null {
    return this.#origin;
  }

  /** The fields of an answer that would give this list to a new isolate. */
  get received(): Answer {
    const progress = this.#origin?.progress;
    return {
      revoked: this.#list?.keys ?? null,
      ...(this.#isLeased && { leased: true }),
      ...(progress && { progress }),
    };
  }

  /** Whether an earlier answer provably had later global keys, and a hub's own answer has not outlasted it by `lagMs`. */
  isAheadOf(next: AnswerStamp, lagMs: DurationMs): boolean {
    return (this.#leadOf(next) ?? 0) < 0 && !this.#isOutlastedBy(next, lagMs);
  }

  isAheadOfCopy(next: AnswerStamp, lagMs: DurationMs): boolean {
    return (this.#leadOf(next) ?? 0) < 0 && !this.#isOutlastedByCopy(next, lagMs);
  }

  /** Answers can arrive in any order. One without a list confirms the list that the isolate had when it asked. */
  beginUpdate(askedAt: Millis, hub: HubId = ""): ListUpdate {
    const before = this.#list;
    const epoch = this.#epoch;
    return {
      revokedDigest: before?.keys.digest ?? null,
      apply: (answer) => {
        const keys = answer.revoked ?? before?.keys;
        const isLatest = askedAt >= this.#askedAt;
        const isAhead = (this.#leadOf(answer) ?? 0) > 0 && this.#askedAt - askedAt < LAG_MS;
        if (epoch !== this.#epoch || !keys || !(isLatest || isAhead)) return;
        const origin = { hub, askedAt, progress: answer.progress };
        this.#take(keys, origin, { isLatest, overrules: this.#isOutlastedBy(origin) });
        if (isLatest) this.#renewLease(answer, askedAt);
      },
    };
  }

  takeCopy(answer: Answer, origin: Origin, listedAt: Millis): void {
    const held = this.#origin;
    const now = Date.now();
    const isLater = !held || timeBetween(held, origin, now) >= 0;
    const isAhead = held && (this.#leadOf(origin) ?? 0) > 0 && timeBetween(origin, held, now) < LAG_MS;
    if (!answer.revoked || !(isLater || isAhead)) return;
    const isFirst = this.#list === null;
    const isLatest = listedAt <= now && listedAt >= this.#askedAt;
    this.#take(answer.revoked, origin, { isLatest, overrules: isFirst || this.#isOutlastedByCopy(origin, LAG_MS) });
    if (isLatest) this.#renewLease(answer, listedAt);
    else if (isFirst) this.#renewLease(answer, 0);
  }

  #renewLease({ leased = false }: { readonly leased?: boolean }, askedAt: Millis): void {
    this.#isLeased = leased;
    this.#askedAt = askedAt;
  }

  /**
   * A hub that may know less than an earlier one can add revocations, but cannot undo any. Neither can a list that is not
   * the latest, because its higher revision may be from before a rewind.
   */
  #take(keys: Keys, origin: Origin, { isLatest, overrules }: { isLatest: boolean; overrules: boolean }): void {
    const held = this.#list?.keys;
    const lead = this.#leadOf(origin);
    const isSameHub = origin.hub === this.#origin?.hub && origin.progress?.is_current !== false;
    const knowsAll = (lead === null ? isSameHub : lead >= 0) || overrules;
    const all = (knowsAll && isLatest) || !held ? keys : merged(keys, held, Math.min(origin.askedAt, Date.now()));
    if (knowsAll || (lead === null && all === keys)) this.#origin = origin;
    if (!held || all.digest !== held.digest || all.digest === MERGED)
      this.#list = { keys: all, revocations: Revocations.from(all) };
  }

  #leadOf({ progress }: Pick<AnswerStamp, "progress">): number | null {
    return leadOf(this.#origin?.progress, progress);
  }

  #isOutlastedBy(answer: AnswerStamp, lagMs?: DurationMs): boolean {
    return outlasts(answer, this.#origin ?? { askedAt: 0 }, lagMs);
  }

  /** A copy may be of any age, so both clocks must show the whole time. Copies of 0.5.0 have only one. */
  #isOutlastedByCopy(copy: AnswerStamp, lagMs: DurationMs): boolean {
    const held = this.#origin;
    if (held?.progress?.at === undefined || copy.progress?.at === undefined) return false;
    return timeBetween(held, copy, Date.now()) >= lagMs && outlasts(copy, held, lagMs);
  }
}

/** Returns `next` itself if it refuses everything that `held` does. */
function merged(next: Keys, held: Keys, now: Millis): Keys {
  const [added = [], earlier = []] = [next, held].map(({ keys, times }) =>
    times.map((each, at) => ({ key: keys[at] as string, times: each })),
  );
  const listed = new Set(added.map((entry) => JSON.stringify(entry)));
  const lost = earlier.filter((entry) => entry.times[0] > now && !listed.has(JSON.stringify(entry)));
  if (lost.length === 0) return next;
  const all = [...added, ...lost];
  return { digest: MERGED, keys: all.map(({ key }) => key), times: all.map(({ times }) => times) };
}

/** A revocation names a subject or a token's id, so it cannot concern a caller who has neither. */
export function isRevocable({ subject, tokenId }: Caller): boolean {
  return subject !== "" || tokenId !== null;
}
