/**
 * Weighs the owner's failed checks of one cluster against the opinion of a hub in another region (REG-141). The owner
 * asks at the first failure, so that the answer usually arrives before its own checks reach their threshold.
 */
import { type Backoff, delayOf } from "../../../base/time/backoff.ts";
import type { DurationMs, HubId, HubIdentity, Millis } from "../../../base/types.ts";
import type { CheckView } from "../../../base/wire/catalog.ts";
import type { HealthVerdict } from "./cluster-health.ts";

/** How long after its first failed check a cluster may stay in use for want of an opinion. */
const HOLD_MS: DurationMs = 1_000;
/** A disagreement survives one lost answer, so that a restart of the other hub does not take the cluster out of use. */
const MAX_UNANSWERED = 2;
/** Pauses between requests while both hubs see the failure. */
const WHILE_AGREED: Backoff = { firstMs: 5_000, longestMs: 300_000 };

export interface AskedHub {
  readonly request: number;
  readonly hub: Pick<HubIdentity, "hubId" | "region">;
  readonly giveUpAt: Millis;
}

/** Exists from a failed check until the owner's checks pass again. */
export class SecondOpinion {
  /** The verdict before the first failure, while the cluster is still held in use. */
  #before: HealthVerdict | null;
  readonly #holdUntil: Millis;
  #wantedSince: Millis | null = null;
  #asked: AskedHub | null = null;
  #view: CheckView | null = null;
  #unanswered = 0;
  #agreements = 0;
  #agreedAt: Millis = 0;
  #silentHub: HubId | null = null;

  constructor(before: HealthVerdict, now: Millis) {
    this.#before = before.state === "critical" ? null : before;
    this.#holdUntil = now + HOLD_MS;
  }

  /** The other hub's latest result. */
  get view(): CheckView | null {
    return this.#view;
  }

  /** Null unless a request should be sent. */
  get wantedSince(): Millis | null {
    return this.#wantedSince;
  }

  get isAsking(): boolean {
    return this.#asked !== null;
  }

  /** True while the cluster's state waits for an opinion. */
  get isHolding(): boolean {
    return this.#before !== null;
  }

  /** The hub that last left a request unanswered. Others are preferred. */
  get silentHub(): HubId | null {
    return this.#silentHub;
  }

  /** Call after each failed check. */
  failed(now: Millis): void {
    const pauseMs = this.#agreements === 0 ? 0 : delayOf(WHILE_AGREED, this.#agreements - 1);
    // The distance also ends the pause if the clock was set back.
    if (!this.#asked && Math.abs(now - this.#agreedAt) >= pauseMs) this.#wantedSince ??= now;
  }

  /** Null means that no hub could be asked. */
  asked(asked: AskedHub | null): void {
    this.#wantedSince = null;
    this.#asked = asked;
    if (!asked) this.#giveUp();
  }

  /** Returns false if the answer is not the awaited one. */
  answered(request: number, from: HubId, result: Pick<CheckView, "passes" | "detail">, now: Millis): boolean {
    if (this.#asked?.request !== request || this.#asked.hub.hubId !== from) return false;
    this.#view = { hubId: from, region: this.#asked.hub.region, passes: result.passes, detail: result.detail };
    this.#asked = null;
    this.#before = null;
    this.#unanswered = 0;
    this.#agreements = result.passes ? 0 : this.#agreements + 1;
    this.#agreedAt = now;
    return true;
  }

  passTime(now: Millis): void {
    if (now >= this.#holdUntil) this.#before = null;
    if (!this.#asked || now < this.#asked.giveUpAt) return;
    this.#silentHub = this.#asked.hub.hubId;
    this.#asked = null;
    this.#giveUp();
  }

  wakeAt(): Millis {
    const never = Number.POSITIVE_INFINITY;
    return Math.min(this.#before ? this.#holdUntil : never, this.#asked?.giveUpAt ?? never);
  }

  /** Returns the verdict that applies in place of `own`, which comes from the checks of `owner`. */
  weigh(own: HealthVerdict, owner: HubId): HealthVerdict {
    if (own.state !== "critical") return own;
    if (!this.#view?.passes) return this.#before ?? own;
    // Ids are ASCII, so characters are bytes.
    const reason = `check: fails from ${owner}, but passes from ${this.#view.hubId}`.slice(0, 256);
    return { state: "warning", reason, cause: "check" };
  }

  #giveUp(): void {
    this.#before = null;
    this.#unanswered += 1;
    if (this.#unanswered >= MAX_UNANSWERED) this.#view = null;
  }
}
