/** Remembers what hubs have said about the keys near a new flag. It is never shared or stored. */
import { BoundedMap } from "../../../hub-core/base/bounded-map.ts";
import { ABSENT, folderOf } from "../../../hub-core/base/flags.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { Neighbours } from "../../../hub-core/base/wire/key-values.ts";
import type { SyncAnswer } from "./json-answer.ts";

export type SentFlag = NonNullable<SyncAnswer["flags"]>[number];

const MAX_FOLDERS = 16;
const MAX_GAPS = 128;
/** A gap may span many folders. It only has to stop a flood of made-up names, and should not hide a new key for long. */
const GAP_LASTS_MS: DurationMs = 1_000;

export class Surroundings {
  readonly #folders = new BoundedMap<string, { askedAt: Millis; flags: readonly SentFlag[] }>(MAX_FOLDERS);
  /** By the key before the gap. */
  readonly #gaps = new BoundedMap<string | null, { askedAt: Millis; answeredAt: Millis; gap: Neighbours }>(MAX_GAPS);

  add({ folders, gaps }: NonNullable<SyncAnswer["surroundings"]>, askedAt: Millis): void {
    for (const { folder, flags } of folders) this.#folders.renew(folder, { askedAt, flags });
    for (const gap of gaps) this.#gaps.renew(gap[0], { askedAt, answeredAt: Date.now(), gap });
  }

  clear(): void {
    this.#folders.clear();
    this.#gaps.clear();
  }

  /** Returns what a call that began between `since` and `now` would have answered for the key, or null if that is unknown. */
  lookUp(key: string, since: Millis, now: Millis): { readonly askedAt: Millis; readonly sent: SentFlag } | null {
    const isRecent = ({ askedAt }: { readonly askedAt: Millis }): boolean => since <= askedAt && askedAt <= now;
    const absent = { key, version: ABSENT, json: null };
    const folder = this.#folders.get(folderOf(key));
    if (folder && isRecent(folder))
      return { askedAt: folder.askedAt, sent: folder.flags.find((flag) => flag.key === key) ?? absent };
    for (const entry of this.#gaps.values())
      if (isRecent(entry) && now - entry.answeredAt < GAP_LASTS_MS && liesIn(entry.gap, key))
        return { askedAt: entry.askedAt, sent: absent };
    return null;
  }
}

function liesIn([before, after]: Neighbours, key: string): boolean {
  return (before === null || before < key) && (after === null || key < after);
}
