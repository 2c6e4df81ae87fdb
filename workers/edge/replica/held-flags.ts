/** The keys that clients read as flags, here or at the isolates whose copies this one has read. */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { RequestOf } from "../../../hub-core/hub/index.ts";
import type { SyncAnswer } from "./json-answer.ts";

/** Every sync names all flags. Hubs answer the reads of further ones. */
export const MAX_FLAGS = 128;
/** The rest of a minute is for the client's own copy of a flag. */
export const MAX_FLAG_AGE_MS: DurationMs = 45_000;
/** A flag gives its place to another once nobody has read it for this long. */
const UNUSED_MS: DurationMs = 3_600_000;

export interface FlagValue {
  /** Null if the key is absent. */
  readonly json: string | null;
  /** The start of the sync that last confirmed the value. */
  readonly heardAt: Millis;
}

export interface Flag {
  readonly key: string;
  readonly usedAt: Millis;
  /** The start of the last answered sync that named the key, even if its hub could not send the value. */
  readonly askedAt: Millis;
  /** True if that hub was local, older or starting, or lacked records that may have the key. */
  readonly isUnconfirmed?: boolean;
  readonly version: string | null;
  readonly value: FlagValue | null;
}

interface FlagsUpdate {
  readonly asked: NonNullable<RequestOf<"edge-sync">["flags"]>;
  /** A hub that `isBehind` an earlier one only fills in missing values. */
  apply(answer: SyncAnswer, isBehind: boolean): void;
}

export class HeldFlags {
  readonly #flags = new Map<string, Flag>();
  readonly #usedHere = new Set<string>();

  get all(): Flag[] {
    return [...this.#flags.values()];
  }

  /** In a full table, absent keys come and go, which is not worth a write. */
  get essence(): string[] {
    const lasting = this.all.filter(({ value }) => this.#flags.size < MAX_FLAGS || value?.json);
    return lasting.map(({ key, version }) => `${key} ${version}`).sort();
  }

  get(key: string): Flag | undefined {
    return this.#flags.get(key);
  }

  /** Makes all later syncs include the key, if there is room. */
  need(key: string, now: Millis): void {
    this.#set({ key, askedAt: 0, version: null, value: null, ...this.#flags.get(key), usedAt: now }, true);
    if (this.#flags.has(key)) this.#usedHere.add(key);
  }

  /** Whether a sync since `at` has named every flag that this isolate's clients read. */
  areAskedSince(at: Millis): boolean {
    return [...this.#usedHere].every((key) => (this.#flags.get(key)?.askedAt ?? at) >= at);
  }

  beginUpdate(askedAt: Millis): FlagsUpdate {
    const before = this.all;
    return {
      asked: before.map(({ key, version }) => [key, version]),
      apply: ({ flags: changed }, isBehind) => {
        const updated = before.map((flag): Flag => {
          const sent = changed?.find(({ key }) => key === flag.key);
          if (!changed || sent?.version === flag.version) return { ...flag, askedAt, isUnconfirmed: true };
          const { version, json } = sent ?? { ...flag, json: flag.value?.json };
          return {
            ...flag,
            askedAt,
            isUnconfirmed: sent?.isUnconfirmed ?? false,
            version,
            value: json === undefined ? null : { json, heardAt: askedAt },
          };
        });
        this.take(updated, isBehind);
      },
    };
  }

  take(flags: readonly Flag[], isBehind: boolean): void {
    for (const flag of flags) {
      const held = this.#flags.get(flag.key) ?? flag;
      // A time in the future is from before a step of the clock.
      const isNewer = flag.askedAt >= held.askedAt || held.askedAt > Date.now();
      const goesBack = isBehind && held.value !== null && held.version !== flag.version;
      const kept = !isNewer ? held : goesBack ? { ...held, askedAt: flag.askedAt } : flag;
      this.#set({ ...kept, usedAt: Math.max(held.usedAt, flag.usedAt) });
    }
  }

  #set(flag: Flag, isNeeded = false): void {
    if (this.#flags.size >= MAX_FLAGS && !this.#flags.has(flag.key)) {
      const evicted = this.#evictedBy(flag, isNeeded);
      if (!evicted) return;
      this.#flags.delete(evicted.key);
      this.#usedHere.delete(evicted.key);
    }
    this.#flags.set(flag.key, flag);
  }

  /** A program with a flag for each user must not crowd out its other flags, or those of another namespace. */
  #evictedBy({ key, usedAt, value }: Flag, isNeeded: boolean): Flag | undefined {
    const { all } = this;
    const isSpare = (flag: Flag): boolean => !flag.value?.json && !this.#usedHere.has(flag.key);
    return (
      all.find((flag) => usedAt - flag.usedAt >= UNUSED_MS) ??
      overShare(all, key, "") ??
      (isNeeded || value?.json ? all.find(isSpare) : undefined)
    );
  }
}

/** Returns a flag from a folder under `prefix` that has clearly more of them than the folder of `key`. */
function overShare(flags: readonly Flag[], key: string, prefix: string): Flag | undefined {
  const folderOf = (name: string): string => name.slice(0, name.indexOf("/", prefix.length) + 1);
  const folders = Map.groupBy(flags, (flag) => folderOf(flag.key));
  const own = folders.get(folderOf(key)) ?? [];
  const [largest = []] = [...folders.values()].sort((a, b) => b.length - a.length);
  if (largest.length > own.length + 1) return largest.at(-1);
  return folderOf(key) === "" ? undefined : overShare(own, key, folderOf(key));
}
