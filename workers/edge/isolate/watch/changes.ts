/** A bounded history of catalog changes in one isolate, which continues across failovers between hubs. */
import { MAX_LEAD, type MirrorPosition } from "../../../../hub-core/catalog/mirror/index.ts";
import type { CatalogEntry } from "../../../../lib/catalog-events.ts";

export interface CatalogEntryChange {
  readonly kind: CatalogEntry["kind"];
  readonly name: string;
  readonly before: CatalogEntry | null | "unknown";
  readonly after: CatalogEntry | null;
  readonly standing: MirrorPosition;
}

/** A section of the history during which one hub was followed. */
interface Stretch {
  readonly from: MirrorPosition;
  /** Index of the section's first change. */
  readonly begins: number;
}

export const MAX_CHANGES = 4_096;
const MAX_STRETCHES = 16;
const BURST_KEPT_MS = 15_000;

export class Changes {
  #kept: CatalogEntryChange[] = [];
  /** Number of changes dropped from the start of the history. */
  #forgotten = 0;
  #burst = { size: 0, at: 0 };
  #stretches: Stretch[];
  /** The catalog position after the latest change. */
  standing: MirrorPosition;

  constructor(from: MirrorPosition) {
    this.standing = from;
    this.#stretches = [{ from, begins: 0 }];
  }

  add(changes: readonly Omit<CatalogEntryChange, "standing">[], standing: MirrorPosition): void {
    if (standing.hubId !== this.standing.hubId) {
      // After a failover, `changes` is the difference between the old and the new hub's catalog.
      this.#stretches.push({ from: standing, begins: this.#end });
      if (this.#stretches.length > MAX_STRETCHES) this.#stretches.shift();
    }
    this.standing = standing;
    for (const change of changes) this.#kept.push({ ...change, standing });
    if (changes.length > MAX_CHANGES / 2) this.#burst = { size: changes.length, at: Date.now() };
    // One update can exceed the history. Its readers have not fallen behind, so they get time to take it (WATCH-2).
    const room = MAX_CHANGES + (Date.now() - this.#burst.at < BURST_KEPT_MS ? this.#burst.size : 0);
    if (this.#kept.length <= room + MAX_CHANGES) return;
    const tooMany = this.#kept.length - room;
    this.#kept = this.#kept.slice(tooMany);
    this.#forgotten += tooMany;
  }

  /** The changes after the given position, or null if the history does not cover it. */
  since({ hubId, version }: MirrorPosition): readonly CatalogEntryChange[] | null {
    const at = this.#stretches.findLastIndex(({ from }) => from.hubId === hubId && from.version <= version);
    const stretch = this.#stretches[at];
    if (!stretch || (hubId === this.standing.hubId && version > this.standing.version + MAX_LEAD)) return null;
    const ends = this.#stretches[at + 1]?.begins ?? this.#end;
    if (ends < this.#forgotten) return null;
    let heard = ends;
    while (heard > Math.max(stretch.begins, this.#forgotten) && this.#versionAt(heard - 1) > version) heard -= 1;
    // The client may also have missed changes that were already dropped.
    if (heard === this.#forgotten && heard > stretch.begins) return null;
    return this.#kept.slice(heard - this.#forgotten);
  }

  get #end(): number {
    return this.#forgotten + this.#kept.length;
  }

  #versionAt(n: number): number {
    return (this.#kept[n - this.#forgotten] as CatalogEntryChange).standing.version;
  }
}
