/** Caches a group's reserved keys and reloads them only when one of them changes. */
import type { Json } from "../../base/types.ts";
import type { Consensus } from "../consensus/index.ts";
import { RESERVED } from "./keys.ts";

export interface Decided {
  readonly key: string;
  readonly value: Json;
  readonly version: number;
}

type KeyValues = Consensus["state"]["keyValues"];

export class DecidedKeys {
  #seen = -1;
  #source: KeyValues | null = null;
  #keys: readonly Decided[] = [];

  /** Returns the same array as long as no key under `mpreg/` changes. */
  of({ state: { keyValues } }: Consensus): readonly Decided[] {
    const { revision } = keyValues;
    // The revisions of a replaced log mean nothing in the next one.
    if (keyValues !== this.#source) this.#seen = -1;
    this.#source = keyValues;
    if (revision === this.#seen) return this.#keys;
    if (this.#hasChanged(keyValues)) this.#keys = reservedKeysIn(keyValues);
    this.#seen = revision;
    return this.#keys;
  }

  /**
   * True if a key under `mpreg/` may have changed since the last read. A lower revision than before means that the log
   * was replaced.
   */
  #hasChanged(keyValues: KeyValues): boolean {
    if (this.#seen < 0 || keyValues.revision < this.#seen) return true;
    const changes = keyValues.changes({ prefix: RESERVED, since: this.#seen, limit: 1 });
    return !changes.ok || changes.value.changes.length > 0;
  }
}

export function reservedKeysIn(keyValues: KeyValues): readonly Decided[] {
  const keys: Decided[] = [];
  let cursor: string | undefined;
  do {
    const page = keyValues.list({ prefix: RESERVED, limit: 1_000, cursor });
    if (!page.ok) break;
    const { keys: found, next_cursor } = page.value as { keys: readonly Decided[]; next_cursor: string | null };
    keys.push(...found);
    cursor = next_cursor ?? undefined;
  } while (cursor !== undefined);
  return keys;
}
