/**
 * Keeps a former owner's withdrawal from the catalog until the record that has caused it is here too (REG-98). Routes
 * would otherwise lack a healthy cluster. To the catalog, this is the same as a withdrawal that travels slowly.
 */
import type { ClusterId, HubId, Millis } from "../../../base/types.ts";
import { type RecordBody, recordKeys, type Withdrawal } from "../../../base/wire/catalog.ts";
import type { Catalog } from "./catalog.ts";
import { ARRIVES_WITHIN_MS } from "./owner-change.ts";

interface Waiting {
  readonly origin: HubId;
  readonly body: Withdrawal;
  readonly until: Millis;
}

const CLUSTER_PREFIX = recordKeys.cluster("");

export class EarlyWithdrawals {
  readonly #self: HubId;
  readonly #catalog: Catalog;
  /** At most one for each cluster, in the order of their deadlines. */
  readonly #waiting = new Map<ClusterId, Waiting>();
  #seenPresence = -1;

  constructor(self: HubId, catalog: Catalog) {
    this.#self = self;
    this.#catalog = catalog;
  }

  /** Passes a change of a cluster's key on to the catalog, unless it is an early withdrawal that `mayWait`. */
  changed(origin: HubId, key: string, body: RecordBody | null, now: Millis, mayWait: boolean): void {
    const id = key.slice(CLUSTER_PREFIX.length);
    if (this.#waiting.get(id)?.origin === origin) this.#waiting.delete(id);
    if (mayWait && body?.kind === "withdrawn" && this.#isEarly(id, origin)) {
      this.#waiting.set(id, { origin, body, until: now + ARRIVES_WITHIN_MS });
      return;
    }
    this.#catalog.changed(origin, key, body, now);
    const waiting = this.#waiting.get(id);
    if (waiting && !this.#isEarly(id, waiting.origin)) this.#apply(id, waiting, now);
  }

  nextDeadline(): Millis {
    return this.#waiting.values().next().value?.until ?? Number.POSITIVE_INFINITY;
  }

  /** Call after every change of the catalog, and at the deadline. */
  review(now: Millis): void {
    const { presence } = this.#catalog.changes;
    const hasSameHubs = presence === this.#seenPresence;
    this.#seenPresence = presence;
    for (const [id, waiting] of this.#waiting) {
      if (now >= waiting.until || !this.#isEarly(id, waiting.origin)) this.#apply(id, waiting, now);
      else if (hasSameHubs) return;
    }
  }

  /** True if the origin's record still wins. No hub may adopt a withdrawn record, or give up its own for one. */
  #isEarly(id: ClusterId, origin: HubId): boolean {
    const claims = this.#catalog.claims.of(id);
    if (claims[0]?.origin !== origin || claims[0].body.kind !== "cluster") return false;
    const hasOwn = claims.some((claim) => claim.origin === this.#self && claim.body.kind !== "withdrawn");
    return !hasOwn && !this.#catalog.directory.isGone(origin);
  }

  #apply(id: ClusterId, { origin, body }: Waiting, now: Millis): void {
    this.#waiting.delete(id);
    this.#catalog.changed(origin, recordKeys.cluster(id), body, now);
  }
}
