/**
 * Joins the pages of a group's backup into one consistent snapshot. A page has the next keys, and every change since the
 * previous page. After each page, all keys so far therefore have their values of that page's revision.
 */

/** The state of a key. A deleted key has only its name. */
export interface KeyUpdate {
  readonly key: string;
  readonly value?: unknown;
  readonly version?: number | undefined;
  readonly is_leased?: true | undefined;
}

interface KeyPage<Proposal> {
  readonly updates: readonly KeyUpdate[];
  /** Newest first. */
  readonly proposals?: readonly Proposal[] | undefined;
  readonly revision: number;
  readonly next_cursor: string | null;
}

/** Empty for the first page. */
export interface PagePosition {
  readonly cursor?: string | undefined;
  readonly since?: number | undefined;
}

interface Conditional {
  readonly key: string;
  readonly expect?: { readonly version: number } | undefined;
}

type Judged<Proposal> = Omit<Proposal, "expect"> & { expect?: { version: number; is_met: boolean } };

interface Saved<Proposal> {
  group: string;
  revision: number;
  taken_at: string;
  keys: { key: string; value: unknown }[];
  leased_keys: number;
  proposals: Judged<Proposal>[];
}

export class GroupSnapshot<Proposal extends Conditional> {
  readonly #proposals: Proposal[] = [];
  readonly #keys = new Map<string, KeyUpdate>();
  #revision = 0;

  /** Returns the position of the next page, or null after the last. */
  add({ updates, proposals = [], revision, next_cursor }: KeyPage<Proposal>): PagePosition | null {
    this.#proposals.push(...proposals);
    for (const update of updates) {
      if (update.value === undefined && !update.is_leased) this.#keys.delete(update.key);
      else this.#keys.set(update.key, update);
    }
    this.#revision = revision;
    return next_cursor === null ? null : { cursor: next_cursor, since: revision };
  }

  /** Returns the group's backup. Its checksum depends on the order of the fields, which is that of the API's schema. */
  saved<Rest extends { readonly taken_at: string }>(
    group: string,
    { taken_at, ...others }: Rest,
  ): Saved<Proposal> & Omit<Rest, "taken_at"> {
    const kept = [...this.#keys.values()].filter(({ is_leased }) => !is_leased).sort(byKey);
    const judged = this.#proposals.toReversed().map((proposal) => {
      const { key, expect } = proposal;
      const is_met = expect?.version === (this.#keys.get(key)?.version ?? 0);
      return (expect ? { ...proposal, expect: { ...expect, is_met } } : proposal) as unknown as Judged<Proposal>;
    });
    return {
      group,
      revision: this.#revision,
      taken_at,
      keys: kept.map(({ key, value }) => ({ key, value })),
      leased_keys: this.#keys.size - kept.length,
      proposals: judged,
      ...others,
    };
  }
}

/** The order in which hubs list keys. */
export function byKey(a: { readonly key: string }, b: { readonly key: string }): number {
  return a.key < b.key ? -1 : 1;
}
