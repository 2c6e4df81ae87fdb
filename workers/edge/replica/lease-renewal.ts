/** Renews the lease on the revocations for the requests that have a token to check (ROUTE-82). */
import { REVOCATION_LEASE_MS } from "../../../hub-core/base/time/edge-pace.ts";
import type { DurationMs, HubId, Millis } from "../../../hub-core/base/types.ts";
import { within } from "../../../lib/waits.ts";
import type { Hubs } from "../hub-client/index.ts";
import type { SyncPolicy } from "./policy.ts";
import { EMPTY_SYNC, type HubClient } from "./sources.ts";
import { PATIENCE_MS, type Syncer, type SyncerParts } from "./syncer.ts";

/** How long a request waits for the sync alone. Another hub can then still answer within `PATIENCE_MS`. */
const ASK_ALL_AFTER_MS: DurationMs = 400;

/** All waiting requests share one attempt. */
interface Attempt {
  readonly at: Millis;
  readonly ended: PromiseWithResolvers<unknown>;
}

export class LeaseRenewal {
  readonly #syncer: Syncer;
  readonly #parts: SyncerParts;
  readonly #policy: Pick<SyncPolicy, "isRenewalDue">;
  #attempt: Attempt | null = null;

  constructor(syncer: Syncer, parts: SyncerParts, policy: Pick<SyncPolicy, "isRenewalDue">) {
    this.#syncer = syncer;
    this.#parts = parts;
    this.#policy = policy;
  }

  /** If the lease has ended, it syncs, and returns a promise that waits at most `PATIENCE_MS` for the result. */
  renew(client: HubClient): Promise<unknown> | null {
    const now = this.#syncer.now();
    if (!this.#policy.isRenewalDue(now)) return null;
    // The slot that a sync from before a pause has planned comes too late.
    if (this.#mayAskAll ? this.#syncer.mayStartEarly(now) : this.#syncer.mayStart(now)) this.#syncer.start(client, now);
    // The hubs have failed a moment ago.
    if (!this.#syncer.isRunning) return null;
    // While the hubs are silent, most requests should not wait.
    if (!this.#attempt || now >= this.#attempt.at + REVOCATION_LEASE_MS) this.#attempt = this.#begin(client, now);
    const patienceMs = this.#attempt.at + PATIENCE_MS - now;
    return patienceMs > 0 ? within(patienceMs, this.#attempt.ended.promise) : null;
  }

  /** Lets the waiting requests go on if the lease is renewed, or if the sync has ended and no further call will help. */
  noteProgress(hasSyncEnded: boolean): void {
    const now = this.#syncer.now();
    // A sync from before a pause brings a lease that has expired already.
    const wasTooEarly = this.#parts.contact.unansweredAt === null && now >= (this.#attempt?.at ?? Infinity);
    if (this.#policy.isRenewalDue(now) && (!hasSyncEnded || (wasTooEarly && this.#mayAskAll))) return;
    this.#attempt?.ended.resolve(null);
    this.#attempt = null;
  }

  get #mayAskAll(): boolean {
    return this.#parts.replica.revoked.isLeased && !this.#parts.contact.isCrowded;
  }

  #begin(client: HubClient, now: Millis): Attempt {
    const attempt: Attempt = { at: now, ended: Promise.withResolvers() };
    // A promise cannot be resolved after the request that made it has ended, so that request stays until it is.
    client.keep(within(PATIENCE_MS, attempt.ended.promise).then(attempt.ended.resolve));
    if (this.#mayAskAll) client.keep(this.#askAllIfLate(client.hubs, attempt));
    return attempt;
  }

  /** The sync may be waiting for a silent hub, or the platform may have cancelled it, while other calls would succeed. */
  async #askAllIfLate(hubs: Hubs, attempt: Attempt): Promise<void> {
    await within(ASK_ALL_AFTER_MS, attempt.ended.promise);
    if (this.#attempt !== attempt) return;
    const { replica, sources } = this.#parts;
    const ask = async (hub: HubId): Promise<void> => {
      const { revokedDigest, apply } = replica.revoked.beginUpdate(Date.now(), hub);
      const reply = await sources.sender(hub, hubs)({ ...EMPTY_SYNC, revokedDigest });
      if (!reply.ok || !reply.value.leased) return;
      apply(reply.value);
      this.noteProgress(false);
    };
    await Promise.all([...sources.own.candidates, ...sources.substitutes].map(ask));
  }
}
