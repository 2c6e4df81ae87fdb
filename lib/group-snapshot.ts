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

interface KeyPage {
  readonly updates: readonly KeyUpdate[];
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

export class GroupSnapshot {
  readonly #keys = new Map<string, KeyUpdate>();
  #revision = 0;

  /** Returns the position of the next page, or null after the last. */
  add({ updates, revision, next_cursor }: KeyPage): PagePosition | null {
    for (const update of updates) {
      if (update.value === undefined && !update.is_leased) this.#keys.delete(update.key);
      else this.#keys.set(update.key, update);
    }
    this.#revision = revision;
    return next_cursor === null ? null : { cursor: next_cursor, since: revision };
  }

  /** Returns the fields of the group's backup that depend on its keys. */
  saved<Proposal extends Conditional>(
    proposals: readonly Proposal[],
  ): { revision: number; keys: { key: string; value: unknown }[]; leased_keys: number; proposals: Judged<Proposal>[] } {
    const kept = [...this.#keys.values()].filter(({ is_leased }) => !is_leased).sort(byKey);
    return {
      revision: this.#revision,
      keys: kept.map(({ key, value }) => ({ key, value })),
      leased_keys: this.#keys.size - kept.length,
      proposals: proposals.map(({ expect, ...proposal }) => {
        if (!expect) return proposal;
        const is_met = expect.version === (this.#keys.get((proposal as Conditional).key)?.version ?? 0);
        return { ...proposal, expect: { version: expect.version, is_met } };
      }),
    };
  }
}

/** The order in which hubs list keys. */
export function byKey(a: { readonly key: string }, b: { readonly key: string }): number {
  return a.key < b.key ? -1 : 1;
}
