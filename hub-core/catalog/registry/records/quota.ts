/** A quota for one kind of record, so that catalog, eventual-key and audit records cannot crowd each other out. */
import { type Rumor, rumor as rumorCodec } from "../../../base/wire/catalog.ts";
import type { OwnQuota } from "../../../base/wire/record-kind.ts";
import { NEWEST_VERSION } from "../../../base/wire/versions.ts";

export class Quota {
  readonly #max: OwnQuota;
  #records = 0;
  #bytes = 0;

  constructor(max: OwnQuota) {
    this.#max = max;
  }

  get name(): string {
    return this.#max.name;
  }

  get records(): number {
    return this.#records;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get usage(): Record<"records" | "bytes", { readonly used: number; readonly max: number }> {
    const { records, bytes } = this.#max;
    return { records: { used: this.#records, max: records }, bytes: { used: this.#bytes, max: bytes } };
  }

  /** The used fraction of the nearer limit. */
  get fullness(): number {
    return Math.max(this.#records / this.#max.records, this.#bytes / this.#max.bytes);
  }

  /**
   * True if `rumor` fits in place of `known`. An update that is no larger always fits, so that deletions work at the
   * limit.
   */
  hasRoom(rumor: Rumor, known: Rumor | undefined): boolean {
    const grown = sizeOf(rumor) - (known ? sizeOf(known) : 0);
    if (known && grown <= 0) return true;
    return this.#bytes + grown <= this.#max.bytes && this.#records + (known ? 0 : 1) <= this.#max.records;
  }

  put(rumor: Rumor): void {
    this.#records += 1;
    this.#bytes += sizeOf(rumor);
  }

  dropped(rumor: Rumor): void {
    this.#records -= 1;
    this.#bytes -= sizeOf(rumor);
  }
}

function sizeOf(rumor: Rumor): number {
  return rumorCodec.size(rumor, NEWEST_VERSION);
}
