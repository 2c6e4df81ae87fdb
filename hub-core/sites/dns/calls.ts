/** The contract between a hub and the code that calls a DNS provider. A provider neither waits nor retries. */
import type { DurationMs } from "../../base/types.ts";
import type { DnsSettings } from "../../services/declaration/declaration.ts";

export interface DnsRecord {
  readonly type: "A" | "AAAA" | "CNAME";
  /** An address without brackets, or a name. The hub accepts any spelling. */
  readonly value: string;
  /** In seconds, as resolvers get it. */
  readonly ttl: number;
  /** Returned to the provider untouched, such as the record's id and `proxied`. */
  readonly attributes?: Readonly<Record<string, unknown>>;
}

/**
 * One transaction, after which all of `keep` and `add` must exist. If another writer has deleted a record of `keep`,
 * the provider restores it or changes nothing, so that two writers cannot empty the set between them. A change that
 * only keeps records is sent too, because it proves the right to write.
 */
export interface DnsChange {
  /** `keep` and `remove` together are the result of the read just before. */
  readonly keep: readonly DnsRecord[];
  readonly remove: readonly DnsRecord[];
  /** They inherit the attributes of the present records. */
  readonly add: readonly DnsRecord[];
  readonly reason: string;
}

/** It contains secrets, and must not be logged. */
export interface DnsCall {
  readonly id: string;
  readonly settings: DnsSettings;
  /** It may begin with `*.`. */
  readonly host: string;
  /** Null reads the host's A, AAAA and CNAME records. */
  readonly change: DnsChange | null;
  readonly timeoutMs: DurationMs;
}

export type DnsOutcome =
  /** Null if the provider cannot list records. The hub then assumes that its last change stands. */
  | { readonly kind: "read"; readonly records: readonly DnsRecord[] | null }
  | { readonly kind: "changed" }
  /** Viewers read `detail`. `retryAfterMs` is set at a rate limit, and holds back all calls of the namespace. */
  | {
      readonly kind: "failed";
      readonly detail: string;
      readonly retryAfterMs?: DurationMs;
      /** Set if a local federation has not made the call. */
      readonly isWithheld?: true;
    };
