/**
 * Keeps a former owner's withdrawal from the catalog until the record that has caused it is here too (REG-98). Routes
 * would otherwise lack a healthy cluster. To the catalog, this is the same as a withdrawal that travels slowly.
 */
import type { ClusterId, HubId, Millis } from "../../../base/types.ts";
import { type RecordBody, recordKeys } from "../../../base/wire/catalog.ts";
import { hasDecisions } from "../conversion/records.ts";
import type { Catalog } from "./catalog.ts";
import { ARRIVES_WITHIN_MS } from "./owner-change.ts";

interface Waiting {
  readonly origin: HubId;
  readonly body: RecordBody;
  readonly until: Millis;
}

const CLUSTER_PREFIX = recordKeys.cluster("");

export class EarlyWithdrawals {
  readonly #self: HubId;
  readonly #catalog: Catalog;
  readonly #applied: (origin: HubId, key: string) => void;
  /** At most one for each cluster, in the order of their deadlines. */
  readonly #waiting = new Map<ClusterId, Waiting>();
  #seenPresence = -1;

  constructor(self: HubId, catalog: Catalog, applied: (origin: HubId, key: string) => void) {
    this.#applied = applied;
    this.#self = self;
    this.#catalog = catalog;
  }

  /** Passes a change of a cluster's key on to the catalog, unless it is an early withdrawal that `mayWait`. */
  changed(origin: HubId, key: string, body: RecordBody | null, now: Millis, mayWait: boolean): void {
    const id = key.slice(CLUSTER_PREFIX.length);
    const waiting = this.#waiting.get(id);
    if (mayWait && body && this.#onlyYields(id, body) && this.#isEarly(id, origin)) {
      this.#waiting.set(id, { origin, body, until: waiting?.until ?? now + ARRIVES_WITHIN_MS });
      return;
    }
    this.#catalog.changed(origin, key, body, now);
    if (waiting?.origin === origin) this.#waiting.delete(id);
    else if (waiting && !this.#isEarly(id, waiting.origin)) this.apply(id, now);
  }

  has(key: string): boolean {
    return key.startsWith(CLUSTER_PREFIX) && this.#waiting.has(key.slice(CLUSTER_PREFIX.length));
  }

  /** Ends the wait of the cluster's withdrawal, if there is one. */
  apply(id: ClusterId, now: Millis): void {
    const waiting = this.#waiting.get(id);
    if (!waiting) return;
    this.#waiting.delete(id);
    this.#catalog.changed(waiting.origin, recordKeys.cluster(id), waiting.body, now);
    this.#applied(waiting.origin, recordKeys.cluster(id));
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
      if (now >= waiting.until || !this.#isEarly(id, waiting.origin)) this.apply(id, now);
      else if (hasSameHubs) return;
    }
  }

  /** An owner also yields by publishing its record's decisions alone, if the next owner lacks them (REG-17). */
  #onlyYields(id: ClusterId, body: RecordBody): boolean {
    if (body.kind !== "decision") return body.kind === "withdrawn";
    const record = this.#catalog.claims.winner(id)?.body;
    return record?.kind === "cluster" && record.namespace === body.namespace && hasDecisions(record, body.decisions);
  }

  /** True if the origin's record still wins, unless this hub might adopt that record or give up its own for it. */
  #isEarly(id: ClusterId, origin: HubId): boolean {
    const claims = this.#catalog.claims.of(id);
    if (claims[0]?.origin !== origin || claims[0].body.kind !== "cluster") return false;
    const hasOwn = claims.some((claim) => claim.origin === this.#self && "decisions" in claim.body);
    return !hasOwn && !this.#catalog.directory.isGone(origin);
  }
}
